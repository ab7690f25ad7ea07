#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "recipes/common/cache/member_watch.hpp"
#include "recipes/service_discovery/instance_chooser.hpp"
#include "recipes/service_discovery/instance_reader.hpp"

namespace zkr::recipes {

/// Follows a service's directory. The instance list is built lazily, once for each snapshot.
class service_watch {
 public:
  service_watch(const operations& client, const std::string& directory,
                unique_function<void(const service_change&)> handler);

  /// See member_watch::when_read().
  void when_read(handler<void> done) const { members_.when_read(std::move(done)); }
  /// Never null.
  [[nodiscard]] std::shared_ptr<const service_list> now() const;

 private:
  const std::shared_ptr<instance_reader> reader_;  // shared with the handler
  const member_watch members_;

  struct built_list {
    std::mutex mutex;
    std::shared_ptr<const service_list> list;  // guarded by mutex, as is the snapshot that it was built from
    std::shared_ptr<const tree_snapshot> from;
  };
  mutable zkr::detail::process_local<built_list> built_;
};

struct provider_state {
  provider_state(const operations& on, const std::string& directory, service_provider_options given)
      : client(on), watch(on, directory, {}), options(given) {}

  /// Calls `use` with the chooser, under its lock.
  template <typename Use>
  auto with_chooser(Use use) {
    auto& own = choices.get();
    const std::scoped_lock lock(own.mutex);
    return use(own.chooser ? *own.chooser : own.chooser.emplace(options));
  }

  struct guarded_chooser {
    std::mutex mutex;
    std::optional<instance_chooser> chooser;
  };

  const operations client;
  const service_watch watch;
  const service_provider_options options;
  zkr::detail::process_local<guarded_chooser> choices;
};

}  // namespace zkr::recipes
