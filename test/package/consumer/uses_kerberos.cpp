#include <zkrecipes/client.hpp>

int main() {
  zkr::client_options options{.hosts = "127.0.0.1:1", .start = zkr::start_mode::background};
  options.kerberos = zkr::kerberos_options{};
  options.default_acl = zkr::creator_all_acl();
  const auto client = zkr::client::connect(options);
  return client ? 0 : 1;  // unsupported, where the component is not in the program
}
