#include "kerberos/ticket_cache.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

#include "core/per_process.hpp"

namespace zkr::kerberos {

std::shared_ptr<ticket_cache> ticket_cache::of(const std::string& keytab, const std::string& principal) {
  struct registry {
    std::mutex mutex;
    std::map<std::pair<std::string, std::string>, std::shared_ptr<ticket_cache>> current;  // guarded by mutex
  };
  static detail::per_process<registry> caches;
  static std::atomic<std::uint64_t> made = 0;  // A forked child keeps counting, and so avoids its parent's names.
  auto& all = caches.get();
  const std::scoped_lock lock(all.mutex);
  auto& cache = all.current[{keytab, principal}];
  if (!cache || cache->discarded_) cache = std::make_shared<ticket_cache>("MEMORY:zkrecipes-" + std::to_string(++made));
  return cache;
}

ticket_cache::ticket_cache(std::string name) : name_(std::move(name)) {
  // If this fails, GSSAPI fails in the same way and reports the reason.
  if (krb5_init_context(&library_) != 0) library_ = nullptr;
}

ticket_cache::~ticket_cache() {
  if (library_ == nullptr) return;
  krb5_ccache cache = nullptr;
  if (krb5_cc_resolve(library_, name_.c_str(), &cache) == 0) krb5_cc_destroy(library_, cache);
  krb5_free_context(library_);
}

}  // namespace zkr::kerberos
