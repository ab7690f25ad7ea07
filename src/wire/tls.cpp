#include "wire/tls.hpp"

#include <atomic>

namespace zkr::wire {
namespace {

constinit std::atomic<tls_factory> provided{nullptr};  // the component may register during static initialization

}  // namespace

tls_factory find_tls() noexcept { return provided; }
void provide_tls(tls_factory how) noexcept { provided = how; }

}  // namespace zkr::wire
