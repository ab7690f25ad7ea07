#include "recipes/broker_registry/session_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <string_view>
#include <system_error>

namespace zkr::recipes {
namespace {

// One line: "zkrecipes-broker 1 SESSION", the last in sixteen hexadecimal digits.
constexpr std::string_view record_magic = "zkrecipes-broker 1 ";
constexpr std::size_t digits = 16;
constexpr std::size_t file_bytes = record_magic.size() + digits + 1;

error file_failed(const char* what, const std::string& file) {
  return error(errc::io_error, "session_file", {}, file + ": " + what + ": " + std::generic_category().message(errno));
}

/// 0 where the file is new, or not whole.
std::int64_t read_session(int descriptor) {
  std::array<char, file_bytes> bytes{};
  if (::pread(descriptor, bytes.data(), bytes.size(), 0) != static_cast<ssize_t>(bytes.size())) return 0;
  const std::string_view line(bytes.data(), bytes.size());
  std::uint64_t session = 0;
  const char* const end = bytes.data() + record_magic.size() + digits;
  const auto [stop, problem] = std::from_chars(bytes.data() + record_magic.size(), end, session, 16);
  const bool whole = line.starts_with(record_magic) && line.back() == '\n' && problem == std::errc() && stop == end;
  return whole ? static_cast<std::int64_t>(session) : 0;
}

}  // namespace

result<std::shared_ptr<session_file>> session_file::lock(const std::string& file) {
  auto opened =
      detail::local_descriptor::from([&] { return ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600); });
  if (!opened) return file_failed("cannot be opened", file);
  if (!zkr::detail::try_lock_file(opened.get())) {
    if (errno != EWOULDBLOCK) return file_failed("cannot be locked", file);
    return error(errc::invalid_state, "session_file", {},
                 file +
                     ": the file is locked by a broker registration or a client, in this or another process; "
                     "give each of them a separate file");
  }
  const auto former = read_session(opened.get());
  return std::make_shared<session_file>(std::move(opened), former);
}

bool session_file::write(std::int64_t session) const noexcept {
  std::array<char, file_bytes> bytes{};
  auto* to = std::copy(record_magic.begin(), record_magic.end(), bytes.begin());
  constexpr std::string_view digit = "0123456789abcdef";
  const auto number = static_cast<std::uint64_t>(session);
  for (int shift = static_cast<int>(digits) * 4 - 4; shift >= 0; shift -= 4) *to++ = digit[number >> shift & 15U];
  *to = '\n';
  const std::scoped_lock lock(mutex_);
  return !file_ || ::pwrite(file_.get(), bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size());
}

void session_file::unlock() noexcept {
  if (origin_.inherited()) return;
  const std::scoped_lock lock(mutex_);
  if (file_) ::flock(file_.get(), LOCK_UN);  // A child that is being spawned may have a copy of the descriptor.
  file_.reset();
}

}  // namespace zkr::recipes
