#include "zkrecipes/session_ticket.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <string_view>
#include <system_error>

#include "client/session/ticket_text.hpp"
#include "core/ascii.hpp"
#include "core/atomic_file.hpp"
#include "core/descriptor.hpp"
#include "core/files/whole_file.hpp"

namespace zkr {
namespace {

constexpr std::string_view magic = detail::ticket_magic;
constexpr std::size_t id_digits = 16;
constexpr std::size_t secret_digits = 32;
constexpr std::size_t line_bytes = magic.size() + id_digits + 1 + secret_digits + 1;
constexpr std::string_view timeout_key = "timeout ";
constexpr std::size_t most_ticket_bytes = line_bytes + timeout_key.size() + std::string_view("2147483647\n").size();

error failed(const char* what, const std::string& file) {
  return error(errc::io_error, "session_ticket", {},
               file + ": " + what + ": " + std::generic_category().message(errno));
}

error refused(const char* why, const std::string& file) {
  return error(errc::invalid_argument, "session_ticket", {}, file + ": " + why);
}

/// Parses the second line of a file. A file without that line does not tell the timeout.
std::optional<duration> parse_timeout(std::string_view line) {
  if (line.empty()) return duration::max();
  if (!line.starts_with(timeout_key) || !line.ends_with('\n')) return std::nullopt;
  std::int32_t milliseconds = 0;
  line.remove_suffix(1);
  if (!detail::parse_into(line.substr(timeout_key.size()), milliseconds) || milliseconds <= 0) return std::nullopt;
  return std::chrono::milliseconds(milliseconds);
}

}  // namespace

std::string detail::format_ticket(std::int64_t id, const session_ticket::password& secret) {
  std::string text = fmt::format("{}{:016x} ", magic, static_cast<std::uint64_t>(id));
  for (const char byte : secret) text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  text += '\n';
  return text;
}

std::optional<session_ticket> detail::parse_ticket(std::string_view line) {
  std::uint64_t id = 0;
  session_ticket::password secret{};
  bool good = line.size() == line_bytes && line.starts_with(magic) && line.back() == '\n' &&
              line[magic.size() + id_digits] == ' ' && parse_into(line.substr(magic.size(), id_digits), id, 16) &&
              id != 0;
  for (std::size_t i = 0; good && i < secret.size(); ++i) {
    std::uint8_t byte = 0;
    good = parse_into(line.substr(magic.size() + id_digits + 1 + 2 * i, 2), byte, 16);
    secret[i] = static_cast<char>(byte);
  }
  if (!good) return std::nullopt;
  return session_ticket(static_cast<std::int64_t>(id), secret, duration::max());
}

result<void> session_ticket::save(const std::string& file) const {
  auto text = detail::format_ticket(id_, secret_);
  if (timeout_ != duration::max())
    text.append(timeout_key).append(std::to_string(timeout_ / std::chrono::milliseconds(1))).append("\n");
  if (const auto failure = detail::replace_file(file, text, {})) {
    return error(errc::io_error, "session_ticket", {}, failure->message());
  }
  return {};
}

result<session_ticket> session_ticket::load(const std::string& file) {
  const detail::descriptor opened(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!opened) return failed("cannot be opened", file);
  struct stat about {};
  if (::fstat(opened.get(), &about) != 0) return failed("its status cannot be read", file);
  if ((about.st_mode & 077U) != 0) return refused("other users have access to the file; its mode must be 0600", file);
  const auto text = detail::read_to_end(opened.get(), file, most_ticket_bytes);
  if (!text && text.error().code() == errc::io_error)
    return error(errc::io_error, "session_ticket", {}, text.error().detail());
  const auto content = text ? std::string_view(*text) : std::string_view();  // A longer file is not a ticket.
  auto ticket = detail::parse_ticket(content.substr(0, line_bytes));
  const auto timeout = ticket ? parse_timeout(content.substr(line_bytes)) : std::nullopt;
  if (!timeout)
    return refused("the file is not a session ticket, or has a blank line or a line that does not end with LF alone",
                   file);
  ticket->timeout_ = *timeout;
  return *ticket;
}

}  // namespace zkr
