#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "recipes/common/contention.hpp"
#include "recipes/common/moved_from.hpp"
#include "recipes/common/receipts.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

struct versioned_node_settings {
  /// The recipe's name for errors. It must be a string literal.
  std::string_view recipe;
  std::string path;
  /// The data with which a missing znode is created.
  std::string initial = {};
  acl_list acl = {};
  acl_list parent_acl = {};
  /// Set if the options are invalid. Every call then fails with this error.
  std::optional<error> refusal = std::nullopt;
  /// Whether waiting updates are combined into one write. Their update functions then run on a library thread. Each caller
  /// receives its own intermediate data, which may never have been stored, with the stat of the combined write. So set this
  /// only if the application neither supplies the update function nor sees the stat.
  bool merges = false;
};

enum class update_kind : std::uint8_t {
  read,           ///< The function changes nothing.
  at_most_once,   ///< The call fails if the outcome of its write stays unknown, as it does when the session ends.
  at_least_once,  ///< The call writes again after an unknown outcome. It needs versioned_node_settings::merges.
};

class update_queue;

/// A znode whose data is changed by compare-and-set. shared_value and counter are built on it.
class versioned_node : public std::enable_shared_from_this<versioned_node> {
 public:
  versioned_node(operations client, versioned_node_settings settings);
  versioned_node(const versioned_node&) = delete;
  versioned_node& operator=(const versioned_node&) = delete;
  ~versioned_node();

  /// The new data, std::nullopt to leave the data unchanged, or an error that ends the update.
  using next_data = result<std::optional<std::string>>;
  using change = unique_function<next_data(const node& seen)>;

  /// Reads or creates the znode, applies `how`, and writes the result, retrying after a conflict. Unless updates are
  /// merged, `how` runs on the calling thread, where it may block or throw.
  result<node> update(change how, update_kind kind, call_options wait);
  /// Unless updates are merged, `how` runs on the handlers' executor. It never runs after `done`.
  void async_update(change how, update_kind kind, handler<node> done, call_options wait);

  result<std::optional<stat_t>> try_write(std::string data, const stat_t& seen, call_options wait);
  void async_try_write(std::string data, const stat_t& seen, handler<std::optional<stat_t>> done, call_options wait);
  /// `done` runs on the client's inner strand, or inside this call.
  void begin_write(std::string data, const stat_t& seen, handler<std::optional<stat_t>> done, call_options wait);

  [[nodiscard]] const operations& client() const noexcept { return client_; }
  [[nodiscard]] const versioned_node_settings& settings() const noexcept { return settings_; }
  [[nodiscard]] std::optional<error> why_refused() const;
  [[nodiscard]] contention& races() noexcept { return races_; }

 private:
  result<node> update_here(change& how, update_kind kind, call_options wait);

  operations client_;
  const versioned_node_settings settings_;
  const std::shared_ptr<receipts> receipts_;
  contention races_;
  std::atomic<std::size_t> async_writes_ = 0;  ///< The unfinished calls of async_update() that may write.
  const std::unique_ptr<update_queue> updates_;
};

/// Returns `own`. For an object that was moved from, it returns a versioned_node whose calls fail.
[[nodiscard]] inline const std::shared_ptr<versioned_node>& node_of(const std::shared_ptr<versioned_node>& own) {
  return unless_moved_from(own, [] {
    return std::make_shared<versioned_node>(operations(), versioned_node_settings{"recipe", moved_from_path});
  });
}

}  // namespace zkr::recipes
