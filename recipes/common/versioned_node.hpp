#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "recipes/common/moved_from.hpp"
#include "recipes/common/receipts.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

struct versioned_node_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  std::string path;
  /// The data of a node that has to be created.
  std::string initial = {};
  acl_list acl = {};
  acl_list parent_acl = {};
  /// Why nothing can be done with these.
  std::optional<error> refusal = std::nullopt;
};

/// What an update does where it cannot be found out whether its write was applied (the session has ended).
enum class when_unknown {
  fail,
  write_again,  ///< As if it had not been: for those who can do with more than one.
};

class update_loop;

/// The asynchronous updates of one object. They run one at a time, because all but one would be beaten in each round.
struct update_queue {
  std::list<std::weak_ptr<update_loop>> waiting;
  bool is_running = false;
};

/// A node whose data are changed by compare-and-set: what shared_value and counter are made of.
class versioned_node : public std::enable_shared_from_this<versioned_node> {
 public:
  versioned_node(operations client, versioned_node_settings settings);

  /// The next data; nothing: leave them as they are; an error: end with it.
  using change = unique_function<result<std::optional<std::string>>(const node& seen)>;

  /// Reads (creates), changes, writes, until nobody else was faster. `how` runs on the calling thread.
  result<node> update(change how, when_unknown policy, call_options wait);
  /// `how` runs where handlers do, never after `done`.
  void async_update(change how, when_unknown policy, handler<node> done, call_options wait);

  result<std::optional<stat_t>> try_write(std::string data, const stat_t& seen, call_options wait);
  void async_try_write(std::string data, const stat_t& seen, handler<std::optional<stat_t>> done, call_options wait);

  [[nodiscard]] const operations& client() const noexcept { return client_; }
  [[nodiscard]] const versioned_node_settings& settings() const noexcept { return settings_; }
  [[nodiscard]] std::optional<error> why_refused() const;
  /// Only for the strand of the client's handlers.
  [[nodiscard]] update_queue& updates() noexcept { return updates_; }

 private:
  result<node> read_or_create(const call_options& wait);
  void begin_write(std::string data, const stat_t& seen, handler<std::optional<stat_t>> done, call_options wait);

  operations client_;
  const versioned_node_settings settings_;
  const std::shared_ptr<receipts> receipts_;
  update_queue updates_;
};

/// See unless_moved_from().
[[nodiscard]] inline const std::shared_ptr<versioned_node>& node_of(const std::shared_ptr<versioned_node>& own) {
  return unless_moved_from(own, [] {
    return std::make_shared<versioned_node>(operations(), versioned_node_settings{"recipe", moved_from_path});
  });
}

/// Whether a failed create of the node says that it may be there now: read it.
[[nodiscard]] bool may_be_there(const error& of_create) noexcept;
/// Whether an update may go on after this failure of its write.
[[nodiscard]] bool may_write_again(const error& of_write, when_unknown policy) noexcept;

}  // namespace zkr::recipes
