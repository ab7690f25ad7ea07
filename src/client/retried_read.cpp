#include "client/retried_read.hpp"

#include "client/multi_step_operation.hpp"

namespace zkr::detail {
namespace {

template <typename Answer>
class single_reader final : public multi_step_operation<Answer> {
 public:
  static constexpr bool reads_data = std::is_same_v<Answer, node>;
  static constexpr std::string_view operation = reads_data ? "get" : "children";

  single_reader(const operations& client, std::string path, call_options wait)
      : multi_step_operation<Answer>(on_step_strand(client), operation, std::move(path), std::move(wait)) {}

 private:
  void begin() override {
    auto send = [this](handler<Answer> done) {
      if constexpr (reads_data) {
        this->steps().async_get(this->path(), std::move(done), {}, this->remaining());
      } else {
        this->steps().async_children(this->path(), std::move(done), {}, this->remaining());
      }
    };
    this->template read<Answer>(send, [this](result<Answer> answer) { this->end(std::move(answer)); });
  }
};

template <typename Answer>
result<Answer> read_and_wait(const operations& client, std::string path, call_options wait) {
  return block_on_multi_step<Answer>(client, single_reader<Answer>::operation, [&] {
    return std::make_shared<single_reader<Answer>>(client, std::move(path), std::move(wait));
  });
}

template <typename Answer>
void start_single_read(const operations& client, std::string path, handler<Answer> done, call_options wait) {
  start_multi_step<Answer>(client, single_reader<Answer>::operation, std::move(done), [&] {
    return std::make_shared<single_reader<Answer>>(client, std::move(path), std::move(wait));
  });
}

}  // namespace

result<node> retried_get(const operations& client, std::string path, call_options wait) {
  return read_and_wait<node>(client, std::move(path), std::move(wait));
}

void async_retried_get(const operations& client, std::string path, handler<node> done, call_options wait) {
  start_single_read<node>(client, std::move(path), std::move(done), std::move(wait));
}

result<child_list> retried_children(const operations& client, std::string path, call_options wait) {
  return read_and_wait<child_list>(client, std::move(path), std::move(wait));
}

void async_retried_children(const operations& client, std::string path, handler<child_list> done, call_options wait) {
  start_single_read<child_list>(client, std::move(path), std::move(done), std::move(wait));
}

}  // namespace zkr::detail
