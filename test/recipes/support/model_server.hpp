#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "recipes/support/operation_kinds.hpp"

namespace zkr::backend {
class processor;
}  // namespace zkr::backend

namespace zkr::recipes::testing {

/// The bundled server's processor, without a network and with a clock that stands, and a copy of its tree after each write:
/// what a server that lags shows is an older copy.
class model_server {
 public:
  struct entry {
    std::string data;
    stat_t stat;
    int creator = -1;  ///< Who asked for it: for the tests' books.
  };
  using tree = std::map<std::string, entry>;
  struct change {
    std::string path;
    watch_event_type type;
  };

  model_server();
  ~model_server();

  std::int64_t open_session();
  /// The session's ephemeral nodes go with it.
  void close_session(std::int64_t id);
  [[nodiscard]] bool alive(std::int64_t id) const { return connections_.contains(id); }

  /// Applies one request of a session (0: an administrator's), for `creator`; reads see `view` (an older tree) where it is given.
  result<reply_value> apply(std::int64_t session, int creator, const operation& what, const tree* view = nullptr);
  /// What changed since the last call.
  std::vector<change> take_changes() { return std::exchange(changes_, {}); }

  [[nodiscard]] const tree& nodes() const { return *tree_; }
  [[nodiscard]] static std::vector<std::string> names_of(const tree& nodes, const std::string& parent);
  /// The tree as it is now, for later.
  [[nodiscard]] std::shared_ptr<const tree> snapshot() const { return tree_; }

  /// An administrator's hand.
  void put(const std::string& path, std::string data, std::int64_t owner = 0);
  void erase(const std::string& path);
  void erase_all(const std::string& directory);

 private:
  void copy_tree(int creator);

  const std::unique_ptr<backend::processor> server_;
  std::map<std::int64_t, std::uint64_t> connections_;  // of the sessions that live
  const std::int64_t administrator_ = open_session();
  std::shared_ptr<const tree> tree_ = std::make_shared<tree>();
  std::vector<change> changes_;
};

}  // namespace zkr::recipes::testing
