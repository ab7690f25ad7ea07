#pragma once

#include <memory>
#include <string>

#include "wire/stream.hpp"
#include "zkrecipes/scheduler.hpp"
#include "zkrecipes/security_options.hpp"

// The interface to TLS. The implementation needs a large library that few programs use, so it is an optional component
// that is either linked (zkrecipes_tls) or loaded at run time.
namespace zkr::wire {

struct tls_setup {
  enum class role {
    client,
    server,                    ///< Does not request a client certificate.
    server_wants_certificate,  ///< Accepts a client certificate, but does not require one.
    server_needs_certificate   ///< Requires a client certificate.
  };
  role is = role::client;
  tls_options files;
};

/// Wraps streams in TLS, as a client or as a server.
class tls_wrapper {
 public:
  virtual ~tls_wrapper() = default;
  /// On a client, the server's certificate must match `name`, unless `check_names` is off. A server ignores `name`.
  [[nodiscard]] virtual std::shared_ptr<stream> wrap(std::shared_ptr<stream> plain, const std::string& name) = 0;

 protected:
  tls_wrapper() = default;
  tls_wrapper(const tls_wrapper&) = default;
  tls_wrapper& operator=(const tls_wrapper&) = default;
};

using tls_factory = std::shared_ptr<tls_wrapper> (*)(const tls_setup& how, scheduler& clock);

/// Returns null if the TLS component is neither linked nor loaded.
[[nodiscard]] tls_factory find_tls() noexcept;
/// Called by the component, or by the code that has loaded it.
void provide_tls(tls_factory how) noexcept;

}  // namespace zkr::wire
