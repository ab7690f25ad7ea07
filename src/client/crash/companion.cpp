#include "client/crash/companion.hpp"

#include <poll.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include "client/crash/companion_path.hpp"
#include "client/crash/detached_process.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::detail {
namespace {

error companion_error(errc code, const std::string& what) {
  return error(code, "connect", {}, "close_on_crash: " + what);
}

/// Returns `io_error` if the errno `number` means a lack of resources. Any other errno gives `unsupported`, because the
/// companion can never run on this system.
error companion_failure(const std::string& what, int number) {
  const bool is_shortage = number == EMFILE || number == ENFILE || number == ENOMEM || number == EAGAIN;
  return companion_error(is_shortage ? errc::io_error : errc::unsupported,
                         what + ": " + std::generic_category().message(number));
}

/// Returns the environment of the companion process: only the variables that configure its libraries. None holds a secret.
std::vector<std::string> companion_environment() {
  constexpr std::array prefixes{
      "LD_LIBRARY_PATH=", "KRB5",         "GSS_MECH_CONFIG=", "SSL_CERT_FILE=", "SSL_CERT_DIR=", "OPENSSL_",
      "HOSTALIASES=",     "LOCALDOMAIN=", "RES_OPTIONS=",     "ASAN_OPTIONS=",  "LSAN_OPTIONS=", "TSAN_OPTIONS="};
  std::vector<std::string> variables;
  if (::getauxval(AT_SECURE) != 0) return variables;  // a set-user-ID program cannot trust its environment
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    if (std::any_of(prefixes.begin(), prefixes.end(),
                    [&](const char* prefix) { return variable.starts_with(prefix); })) {
      variables.emplace_back(variable);
    }
  }
  return variables;
}

/// Returns the companion's first packet, or an empty string if it exits or hangs instead.
std::string receive_greeting(int socket) {
  const auto deadline = boot_clock::now() + std::chrono::seconds(10);
  pollfd polled{socket, POLLIN, 0};
  while (::poll(&polled, 1, 100) <= 0 && boot_clock::now() < deadline) {
  }
  std::string greeting(100, '\0');
  const auto size = ::recv(socket, greeting.data(), greeting.size(), MSG_DONTWAIT);
  greeting.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  return greeting;
}

result<void> check_greeting(const std::string& greeting, const std::string& program, const client_options& options) {
  const auto unsuitable = [&](const char* why) { return companion_error(errc::unsupported, program + why); };
  if (!(greeting + ' ').starts_with(std::string(companion_greeting) + ' ')) {
    return unsuitable(" did not start, or does not match this library; install the zkr-companion of this release");
  }
  if (options.tls && greeting.find(companion_has_tls) == std::string::npos) {
    return unsuitable(" was built without TLS; rebuild zkrecipes with OpenSSL");
  }
  if (options.kerberos && greeting.find(companion_has_kerberos) == std::string::npos) {
    return unsuitable(" was built without Kerberos; rebuild zkrecipes with GSSAPI");
  }
  return {};
}

}  // namespace

result<std::shared_ptr<companion>> companion::start(const client_options& options, int all_clear) {
  if (::getpid() == 1) return std::shared_ptr<companion>();
  const auto program = find_companion();
  if (!program) return program.error();
  // The companion watches this process through a pidfd. If the companion opened the pidfd itself, this process could
  // have died by then, and another process could have its PID.
  const descriptor self = platform::open_own_pidfd();
  if (!self) return companion_failure("pidfd_open, which requires Linux 5.3, failed", errno);
  std::array ends{-1, -1};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return companion_failure("cannot create a socket", errno);
  }
  descriptor ours(ends[0]);
  descriptor theirs(ends[1]);

  std::vector inherited{theirs.get(), self.get()};
  if (all_clear >= 0) inherited.push_back(all_clear);
  std::vector<std::string> arguments{*program, std::to_string(::getpid())};
  for (const int number : inherited) arguments.push_back(std::to_string(number));
  if (const int number = start_detached(arguments, companion_environment(), inherited); number != 0) {
    return companion_failure("cannot start " + *program, number);
  }
  theirs.reset();
  if (auto suitable = check_greeting(receive_greeting(ours.get()), *program, options); !suitable) {
    return suitable.error();
  }
  return std::make_shared<companion>(std::move(ours), options);
}

companion::companion(descriptor socket, const client_options& options) : socket_(std::move(socket)) {
  auto& copy = instructions_.options;
  copy.close_on_crash_delay = options.close_on_crash_delay;
  copy.auth = options.auth;
  copy.tls = options.tls;
  copy.login = options.login;
  copy.kerberos = options.kerberos;
}

bool companion::set_session(const transport::session_event& connected) {
  const std::scoped_lock lock(mutex_);
  instructions_.session_id = connected.session_id;
  instructions_.password = connected.password;
  instructions_.server = connected.server;
  instructions_.options.session_timeout = connected.session_timeout;
  return send(encode_instructions(instructions_));
}

void companion::set_servers(const std::string& hosts) {
  const std::scoped_lock lock(mutex_);
  instructions_.options.hosts = hosts;
  send(encode_instructions(instructions_));
}

void companion::set_auth(const std::vector<auth_entry>& auth) {
  const std::scoped_lock lock(mutex_);
  instructions_.options.auth = auth;
  send(encode_instructions(instructions_));
}

void companion::disconnect(bool session_has_ended) noexcept {
  const std::scoped_lock lock(mutex_);
  if (session_has_ended) send(companion_dismissal);
  socket_.reset();
}

bool companion::send(std::string_view packet) const noexcept {
  return !socket_ || ::send(socket_.get(), packet.data(), packet.size(), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

}  // namespace zkr::detail
