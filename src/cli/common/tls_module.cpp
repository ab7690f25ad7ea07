// The module zkr_tls.so, which is loaded only by commands that use TLS.

#include <string>

#include "tls/context.hpp"
#include "tls/tls_stream.hpp"

extern "C" zkr::wire::tls_factory zkr_tls();

extern "C" zkr::wire::tls_factory zkr_tls() { return zkr::tls::make_wrapper; }

/// Reads a server's files as its first connection would. Returns false, and sets `problem`, if they cannot be used.
extern "C" bool zkr_check_server_files(const zkr::tls_options& files, std::string& problem);

extern "C" bool zkr_check_server_files(const zkr::tls_options& files, std::string& problem) {
  return zkr::tls::context({.is = zkr::wire::tls_setup::role::server, .files = files}).open(problem) != nullptr;
}
