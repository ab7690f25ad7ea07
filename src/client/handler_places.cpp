#include <utility>

#include "client/core/access.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

// The functions through which the templates of the public headers reach the dispatcher.
namespace zkr::detail {
namespace {

/// Keeps a nested strand registered with the dispatcher while any handle from with_own_strand() uses that strand.
class nested_strand_owner {
 public:
  explicit nested_strand_owner(const operations& client)
      : client_(client),
        nested_(recipe_access::core(client)->dispatch().add_nested_strand(recipe_access::handlers(client))) {}
  nested_strand_owner(const nested_strand_owner&) = delete;
  nested_strand_owner& operator=(const nested_strand_owner&) = delete;
  ~nested_strand_owner() {
    if (const auto& core = recipe_access::core(client_)) core->dispatch().remove_nested_strand(nested_);
  }
  [[nodiscard]] executor* nested() const noexcept { return &nested_; }

 private:
  const operations client_;
  executor& nested_;
};

}  // namespace

error completion::closed_early() { return error(errc::closed, "close").set_sent(outcome::unknown); }

void completion::end_with_client(const std::shared_ptr<completion>& self) {
  if (claim()) where->run([self] { self->run(); });
}

void open_completion(const operations& client, const std::shared_ptr<completion>& one) {
  if (const auto& core = recipe_access::core(client)) core->dispatch().open(one, recipe_access::handlers(client));
}

void deliver_completion(const operations& client, std::shared_ptr<completion> one) {
  if (!one->where) return one->run();
  if (!recipe_access::core(client)) return;  // A forked child does not complete the operations of its parent.
  const auto where = one->where;
  where->run([one = std::move(one)] { one->run(); });
}

operations with_own_strand(const operations& client) {
  const auto& core = recipe_access::core(client);
  if (!core) return client;
  const auto owner = std::make_shared<nested_strand_owner>(client);
  return {std::shared_ptr<client_core>(owner, core.get()), owner->nested(), recipe_access::generation(client)};
}

void serve_own_strand(const operations& steps, unique_function<void(unique_function<void()>)> start) {
  recipe_access::core(steps)->dispatch().strand_of(recipe_access::handlers(steps))->serve(std::move(start));
}

}  // namespace zkr::detail
