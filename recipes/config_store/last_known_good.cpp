#include "recipes/config_store/last_known_good.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "core/ascii.hpp"
#include "core/atomic_file.hpp"
#include "core/descriptor.hpp"
#include "core/files/session_file.hpp"

namespace zkr::recipes {
namespace {

// The first line is "zkr-config-file 2 CZXID ENTRY STORE CHECKSUM". CHECKSUM covers the rest of that line, and version 1 has
// no STORE. The configuration's text follows. ENTRY contains the size and the checksum of that text.
constexpr std::string_view file_magic = "zkr-config-file ";
constexpr std::size_t most_header_bytes = 65'536;

struct file_header {
  config_version version;  ///< It has no content.
  std::string store;       ///< It is empty in version 1.
};

error file_error(errc code, const std::string& file, const std::string& what) {
  return error(code, "last_known_good", {}, file + ": " + what);
}

error failed(const char* what, const std::string& file) {
  const int number = errno;
  return file_error(errc::io_error, file, std::string(what) + ": " + std::generic_category().message(number));
}

std::optional<file_header> parse_header(std::string_view bytes) {
  const auto end = bytes.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  const auto line = bytes.substr(0, end);
  const auto last = line.rfind(' ');
  if (!line.starts_with(file_magic) || last < file_magic.size()) return std::nullopt;
  if (parse_hexadecimal(line.substr(last + 1)) != checksum_of(line.substr(0, last))) return std::nullopt;
  auto fields = line.substr(file_magic.size(), last - file_magic.size());
  file_header found;
  const auto before_store = fields.find(" /");
  if (before_store != std::string_view::npos) found.store = fields.substr(before_store + 1);
  if (!fields.starts_with(found.store.empty() ? "1 " : "2 ")) return std::nullopt;
  fields = fields.substr(2, before_store - 2);
  const auto blank = fields.find(' ');
  if (blank == std::string_view::npos) return std::nullopt;
  auto entry = parse_entry(fields.substr(blank + 1));
  if (!zkr::detail::parse_into(fields.substr(0, blank), found.version.czxid) || !entry) return std::nullopt;
  found.version.entry = *std::move(entry);
  return found;
}

/// Reads the file until its end, or until it has more than `enough` bytes. Returns nothing if there is no such file.
result<std::optional<std::string>> read_own_file(const std::string& file, std::size_t enough) {
  const detail::descriptor from(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
  if (!from && errno == ENOENT) return std::optional<std::string>();
  struct stat status {};
  if (!from || ::fstat(from.get(), &status) != 0) return failed("cannot be opened", file);
  if (!S_ISREG(status.st_mode)) return file_error(errc::invalid_argument, file, "must be a regular file");
  std::string bytes;
  std::array<char, 65'536> buffer{};
  while (bytes.size() <= enough) {
    const auto got = ::read(from.get(), buffer.data(), buffer.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return failed("cannot be read", file);
    if (got == 0) break;
    bytes.append(buffer.data(), static_cast<std::size_t>(got));
  }
  if (!detail::has_format(bytes, file_magic)) {
    return file_error(errc::invalid_argument, file,
                      "the file was not written by a configuration store, so it is neither used nor "
                      "replaced; name another file, or delete it");
  }
  return std::optional(std::move(bytes));
}

std::optional<error> why_foreign(const file_header& header, const std::string& file, const std::string& store) {
  if (header.store.empty() || header.store == store) return std::nullopt;
  return file_error(errc::invalid_argument, file,
                    "the file belongs to the store " + header.store + " and not to " + store +
                        ", so it is not used and will be replaced; give each store its own file");
}

}  // namespace

std::optional<error> conflict_with_other_store(const std::string& file, const std::string& store) {
  const auto own = read_own_file(file, most_header_bytes);
  if (!own.has_value() || !own->has_value()) return std::nullopt;
  const auto header = parse_header(**own);
  return header ? why_foreign(*header, file, store) : std::nullopt;
}

result<void> write_last_known_good(const std::string& file, const std::string& store, const config_version& what) {
  if (auto own = read_own_file(file, most_header_bytes); !own.has_value()) return std::move(own).error();
  auto bytes = std::string(file_magic) + "2 " + std::to_string(what.czxid) + ' ' + to_text(what.entry) + ' ' + store;
  bytes += ' ' + hexadecimal(checksum_of(bytes)) + '\n';
  bytes += format_config(*what.content);
  if (const auto failure = detail::replace_file(file, bytes, {.suffix = ".new"})) {
    return error(errc::io_error, "last_known_good", {}, failure->message());
  }
  return {};
}

result<std::optional<config_version>> read_last_known_good(const std::string& file, const std::string& store) {
  auto own = read_own_file(file, config_limits::most_bytes + most_header_bytes);
  if (!own.has_value()) return std::move(own).error();
  if (!own->has_value()) return std::optional<config_version>();
  const std::string& bytes = **own;
  if (auto header = parse_header(bytes)) {
    if (auto conflict = why_foreign(*header, file, store)) return *std::move(conflict);
    if (auto content = assemble({bytes.substr(bytes.find('\n') + 1)}, header->version.entry)) {
      header->version.content = std::make_shared<const config_content>(*std::move(content));
      return std::optional(std::move(header->version));
    }
  }
  return file_error(errc::data_inconsistency, file, "the file is damaged and is ignored");
}

}  // namespace zkr::recipes
