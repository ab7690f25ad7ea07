#include "client/multi_read.hpp"

#include <cstdint>
#include <variant>

#include "client/core/start_call.hpp"
#include "client/multi_step_operation.hpp"
#include "client/request_rules.hpp"

namespace zkr {
namespace {

using nodes = std::vector<result<node>>;

nodes nodes_of(const std::vector<std::string>& paths, const wire::reply& body) {
  const auto& answers = std::get<wire::multi_reply>(body).results;
  nodes all;
  all.reserve(paths.size());
  for (std::size_t i = 0; i < paths.size(); ++i) {
    if (i >= answers.size()) {  // The server has sent too few results.
      all.emplace_back(error(errc::marshalling_error, "get", paths[i]));
    } else if (const auto* const refused = std::get_if<wire::error_result>(&answers[i])) {
      all.emplace_back(error(refused->code, "get", paths[i]).set_sent(outcome::not_applied));
    } else {
      const auto& one = std::get<wire::get_data_reply>(answers[i]);
      all.emplace_back(node{std::string(one.data.value_or(std::string_view())), one.stat});
    }
  }
  return all;
}

/// Reads all znodes in one request, or with one request each if the server or the transport lacks multiRead.
class all_reader final : public detail::multi_step_operation<nodes> {
 public:
  enum class if_rejected : std::uint8_t { fail, read_one_by_one };

  all_reader(const operations& client, std::vector<std::string> paths, call_options wait,
             if_rejected then = if_rejected::fail)
      : multi_step_operation(detail::on_step_strand(client), "get_all", {}, std::move(wait)),
        paths_(std::move(paths)),
        if_rejected_(then) {}

 private:
  void begin() override {
    if (paths_.empty()) return succeed(nodes());
    for (const auto& one : paths_) {
      if (auto refused = detail::why_refuse_path("get_all", one)) return fail(*refused);
    }
    auto on_read = [this](result<nodes> answer) {
      if (answer) return succeed(std::move(answer));
      const auto code = answer.error().code();
      if (code == errc::bad_arguments && if_rejected_ == if_rejected::fail) return fail(over_limit());
      detail::needs_separate_reads(code) ? read_one_by_one() : fail(answer.error());
    };
    read<nodes>([this](auto done) { detail::async_read_all(steps(), paths_, std::move(done), remaining()); }, on_read);
  }

  [[nodiscard]] error over_limit() const {
    error why(errc::bad_arguments, name(), {},
              "the server does not accept these " + std::to_string(paths_.size()) +
                  " reads in one request; read fewer znodes per call, or raise the server's multiRead.maxOps (default: "
                  "1000) or multiRead.maxResponseBytes");
    why.set_sent(outcome::not_applied);
    return why;
  }

  void read_one_by_one() {
    found_.assign(paths_.size(), error(errc::closed, "get"));
    for (std::size_t i = 0; i < paths_.size(); ++i) {
      auto on_read = [this, i](result<node> answer) {
        const bool refused =
            !answer && (answer.error().code() == errc::no_node || answer.error().code() == errc::no_auth);
        if (!answer && !refused) return fail(answer.error());
        found_[i] = std::move(answer);
        if (++known_ == found_.size()) succeed(std::move(found_));
      };
      read<node>([this, i](auto done) { steps().async_get(paths_[i], std::move(done), {}, remaining()); }, on_read);
    }
  }

  const std::vector<std::string> paths_;
  const if_rejected if_rejected_;
  nodes found_;
  std::size_t known_ = 0;
};

}  // namespace

void detail::async_read_all(const operations& from, std::vector<std::string> paths, handler<nodes> done,
                            call_options wait) {
  handled<nodes>(from, "get_all", std::move(done), [&](const auto& core, handler<nodes> handle, delivery to) {
    std::optional<error> refused;
    if (!core->read(&detail::session_manager::capabilities).multi_read) refused.emplace(errc::unsupported, "get_all");
    const auto shared = std::make_shared<const std::vector<std::string>>(std::move(paths));
    auto one = make_call<nodes>(
        wire::opcode::multi_read, "get_all", {}, std::move(handle),
        [shared](const call&) -> wire::request {
          wire::multi_read_request all;
          all.operations.reserve(shared->size());
          for (const auto& path : *shared) all.operations.emplace_back(wire::get_data_request{.path = path});
          return all;
        },
        [shared](const wire::reply& body) { return nodes_of(*shared, body); });
    if (!shared->empty()) one->groups = groups_of_read(shared->front(), to.internal);
    one->payload.reads = shared->size();
    for (const auto& path : *shared) one->payload.bytes += path.size();
    send(*core, one, std::move(refused), std::move(to), wait);
  });
}

void detail::async_get_batch(const operations& from, std::vector<std::string> paths, handler<nodes> done,
                             call_options wait) {
  start_multi_step<nodes>(from, "get_all", std::move(done), [&] {
    return std::make_shared<all_reader>(from, std::move(paths), std::move(wait),
                                        all_reader::if_rejected::read_one_by_one);
  });
}

result<nodes> detail::get_batch(const operations& from, std::vector<std::string> paths) {
  return block_on_multi_step<nodes>(from, "get_all", [&] {
    return std::make_shared<all_reader>(from, std::move(paths), call_options(),
                                        all_reader::if_rejected::read_one_by_one);
  });
}

void detail::async_get_beyond_chroot(const operations& from, const std::string& path, handler<node> done) {
  handled<node>(from, "get", std::move(done), [&](const auto& core, handler<node> handle, delivery to) {
    auto one = make_call<node>(
        wire::opcode::get_data, "get", path, std::move(handle),
        [](const call& self) -> wire::request {
          return wire::get_data_request{.path = self.path, .beyond_chroot = true};
        },
        [](const wire::reply& body) {
          const auto& reply = std::get<wire::get_data_reply>(body);
          return node{std::string(reply.data.value_or(std::string_view())), reply.stat};
        });
    send(*core, one, why_refuse_path("get", path), std::move(to), {});
  });
}

// NOLINTBEGIN(readability-make-member-function-const): what they change is behind the handle.
result<nodes> operations::get_all(std::vector<std::string> paths, call_options wait) {
  return detail::block_on_multi_step<nodes>(
      *this, "get_all", [&] { return std::make_shared<all_reader>(*this, std::move(paths), std::move(wait)); });
}

void operations::async_get_all(std::vector<std::string> paths, handler<nodes> done, call_options wait) {
  detail::start_multi_step<nodes>(*this, "get_all", std::move(done), [&] {
    return std::make_shared<all_reader>(*this, std::move(paths), std::move(wait));
  });
}
// NOLINTEND(readability-make-member-function-const)

}  // namespace zkr
