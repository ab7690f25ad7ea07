#include "core/files/whole_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "core/descriptor.hpp"
#include "core/saved_text.hpp"

namespace zkr::detail {

error cannot_read(const std::string& name) {
  const std::string reason = std::generic_category().message(errno);
  return error(errc::io_error, {}, {}, "cannot read " + name + ": " + reason);
}

result<std::string> read_to_end(int file, const std::string& name, std::size_t max_bytes) {
  const auto too_large = [&] {
    return error(errc::too_large, {}, {},
                 name + ": the input is larger than the limit of " + std::to_string(max_bytes >> 20U) + " MiB");
  };
  std::string bytes;
  if (struct stat about{}; ::fstat(file, &about) == 0 && S_ISREG(about.st_mode)) {
    if (static_cast<std::size_t>(about.st_size) > max_bytes) return too_large();
    bytes.reserve(static_cast<std::size_t>(about.st_size));
  }
  std::array<char, 65536> piece{};
  for (;;) {
    const ssize_t got = ::read(file, piece.data(), piece.size());
    if (got == 0) return bytes;
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return cannot_read(name);
    if (static_cast<std::size_t>(got) > max_bytes - bytes.size()) return too_large();
    bytes.append(piece.data(), static_cast<std::size_t>(got));
  }
}

result<std::string> read_whole_file(const std::string& path, std::size_t max_bytes) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return cannot_read(path);
  return read_to_end(file.get(), path, max_bytes);
}

bool write_all(int file, std::string_view bytes) noexcept {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

result<std::string> read_settings_file(const std::string& path) {
  auto bytes = read_whole_file(path);
  if (!bytes) return bytes;
  auto text = decode_saved(*bytes);
  if (!text) return error(errc::invalid_argument, {}, {}, path + ": " + text.error().detail());
  return text;
}

}  // namespace zkr::detail
