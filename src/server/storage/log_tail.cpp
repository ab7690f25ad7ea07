#include "server/storage/log_tail.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "server/storage/checksum.hpp"
#include "server/storage/log_file.hpp"

namespace zkr::backend {

namespace {

constexpr std::size_t sector_bytes = 512;  // the smallest unit that a disk writes atomically
constexpr std::size_t payload_header_bytes = 32;
constexpr std::uint32_t adler_modulus = 65521;

/// The two halves of Adler-32: the sum of the bytes, and the sum of those running sums. Adler-32 itself starts them at 1
/// and 0.
struct adler_sums {
  std::uint32_t plain = 0;
  std::uint32_t of_plain = 0;

  void add(char one) noexcept {
    plain = (plain + static_cast<unsigned char>(one)) % adler_modulus;
    of_plain = (of_plain + plain) % adler_modulus;
  }
};

/// Computes the Adler-32 checksum of any range of a buffer in constant time.
class partial_checksums {
 public:
  explicit partial_checksums(std::string_view bytes) : bytes_(bytes) {
    marks_.reserve(bytes.size() / step + 1);
    adler_sums so_far;
    for (std::size_t i = 0; i <= bytes.size(); ++i) {
      if (i % step == 0) marks_.push_back(so_far);
      if (i < bytes.size()) so_far.add(bytes[i]);
    }
  }

  [[nodiscard]] std::uint32_t of(std::size_t from, std::size_t size) const {
    const adler_sums begin = up_to(from);
    const adler_sums end = up_to(from + size);
    const auto length = static_cast<std::uint64_t>(size % adler_modulus);
    const std::uint64_t low = (1 + end.plain + adler_modulus - begin.plain) % adler_modulus;
    const std::uint64_t high =
        (end.of_plain + adler_modulus - begin.of_plain + length + length * (adler_modulus - begin.plain)) %
        adler_modulus;
    return static_cast<std::uint32_t>(high << 16U | low);
  }

 private:
  static constexpr std::size_t step = 64;

  [[nodiscard]] adler_sums up_to(std::size_t end) const {
    adler_sums sums = marks_[end / step];
    for (std::size_t i = end - end % step; i < end; ++i) sums.add(bytes_[i]);
    return sums;
  }

  std::string_view bytes_;
  std::vector<adler_sums> marks_;
};

/// Searches every offset for a complete entry, because the damage may be in the previous entry's length field.
bool has_entry(std::string_view bytes) {
  std::optional<partial_checksums> sums;
  for (std::size_t at = 0; at + entry_head_bytes < bytes.size(); ++at) {
    const entry_head head = read_entry_head(bytes.substr(at));
    if (head.checksum == 0 || head.checksum >> 32U != 0 || head.length < payload_header_bytes) continue;
    const std::size_t start = at + entry_head_bytes;
    if (start + head.length >= bytes.size() || bytes[start + head.length] != entry_end_byte) continue;
    // Crafted data can contain many plausible entries. Prefix sums make each checksum take constant time, so the search
    // stays linear.
    if (!sums) sums.emplace(bytes);
    if (sums->of(start, head.length) == head.checksum) return true;
  }
  return false;
}

/// The bytes after the last readable entry, up to the last nonzero byte. They may be the start of an entry.
class remainder {
 public:
  /// `offset` is the position of `bytes` in the file, and `left` is the distance from there to the end of the file.
  remainder(std::string_view bytes, std::uint64_t offset, std::uint64_t left)
      : bytes_(bytes), offset_(offset), left_(left) {}

  /// Returns why a crash cannot have left these bytes, or "" if it can. Doubtful cases count as damage.
  [[nodiscard]] std::string_view problem() const {
    std::string first(bytes_.substr(0, entry_head_bytes));
    first.resize(entry_head_bytes);
    const entry_head head = read_entry_head(first);
    if (head.checksum >> 32U != 0) return "these bytes are not part of an entry";
    if (is_whole_but_for_its_length(head.checksum)) return "the entry's length field is wrong";
    if (head.length == 0) return is_empty_from(entry_head_bytes - 1) ? "" : "the entry's length is zero";
    if (head.length > largest_entry_bytes) return "the entry's length exceeds the maximum";
    const std::size_t end = entry_head_bytes + head.length;
    if (end >= left_) return "";
    if (at(end) == entry_end_byte) {
      return is_explained_by_holes(bytes_.substr(entry_head_bytes, head.length),
                                   static_cast<std::uint32_t>(head.checksum))
                 ? ""
                 : "the entry's checksum does not match";
    }
    return is_empty_from(end) ? "" : "the entry's end marker is missing";
  }

 private:
  [[nodiscard]] char at(std::size_t i) const noexcept { return i < bytes_.size() ? bytes_[i] : '\0'; }

  /// Whether there are only zeros from here to the end of the sector.
  [[nodiscard]] bool is_empty_from(std::size_t i) const noexcept {
    const std::size_t end = i + sector_bytes - (offset_ + i) % sector_bytes;
    while (i < end && at(i) == 0) ++i;
    return i == end;
  }

  [[nodiscard]] bool is_whole_but_for_its_length(std::uint64_t checksum) const {
    adler_sums sums{1, 0};
    for (std::size_t i = entry_head_bytes; i < bytes_.size(); ++i) {
      const bool fits = checksum == (std::uint64_t{sums.of_plain} << 16U | sums.plain);
      if (fits && bytes_[i] == entry_end_byte && i >= entry_head_bytes + payload_header_bytes) return true;
      sums.add(bytes_[i]);
    }
    return false;
  }

  /// Whether a crash can explain that the payload does not have the checksum `wanted`. A crash leaves unwritten bytes as
  /// zeros at the ends of sectors, but most intact payloads have a few zeros there too. The function therefore subtracts the
  /// actual Adler-32 checksum from `wanted`. The difference of the low halves is the sum of the missing bytes, and that of
  /// the high halves shows their position. The sum and the position must both be possible for the zeros that were found.
  [[nodiscard]] bool is_explained_by_holes(std::string_view payload, std::uint32_t wanted) const {
    std::uint64_t zeros = 0;
    std::size_t first = payload.size();
    std::size_t last = 0;
    const std::size_t start = (offset_ + entry_head_bytes) % sector_bytes;
    for (std::size_t end = sector_bytes - start; end <= payload.size(); end += sector_bytes) {
      const std::size_t begin = end > sector_bytes ? end - sector_bytes : 0;
      for (std::size_t i = end; i > begin && payload[i - 1] == 0; --i) {
        ++zeros;
        first = std::min(first, i - 1);
        last = std::max(last, i - 1);
      }
    }
    const std::uint64_t most = 255 * zeros;
    if (most >= adler_modulus) return true;
    const std::uint32_t found = adler32(payload);
    const std::uint64_t plain = ((wanted & 0xFFFFU) + adler_modulus - (found & 0xFFFFU)) % adler_modulus;
    const std::uint64_t weighted = ((wanted >> 16U) + adler_modulus - (found >> 16U)) % adler_modulus;
    if (plain == 0 || plain > most) return false;
    // Adler-32's high half weights each byte by its distance from the end of the payload. The missing bytes lie between
    // `first` and `last`, which gives a lower and an upper bound for `weighted`.
    const std::uint64_t least = plain * (payload.size() - last) % adler_modulus;
    return (weighted + adler_modulus - least) % adler_modulus <= plain * (last - first);
  }

  std::string_view bytes_;
  std::uint64_t offset_;
  std::uint64_t left_;
};

/// Returns the offset after the last nonzero byte, or `offset` if there is none.
result<std::uint64_t> end_of_data(file& of, std::uint64_t offset, std::uint64_t size) {
  constexpr std::size_t most = std::size_t{1} << 20U;
  while (size > offset) {
    const std::uint64_t from = size - std::min<std::uint64_t>(most, size - offset);
    const auto piece = of.read(from, static_cast<std::size_t>(size - from));
    if (!piece) return piece.error();
    const std::size_t last = piece->find_last_not_of('\0');
    if (last != std::string::npos) return from + last + 1;
    size = from;
  }
  return offset;
}

}  // namespace

result<log_tail> examine_tail(file& of, std::uint64_t offset) {
  const auto size = of.size();
  if (!size) return size.error();
  const auto end = end_of_data(of, offset, *size);
  if (!end) return end.error();
  const auto used = static_cast<std::size_t>(*end - offset);
  if (used == 0) return log_tail{log_tail::kind::clean, "", offset};
  // Searches for a complete entry after the unreadable one. The first 4 MiB usually contain such an entry if there is any.
  // If they do not, the whole rest is searched, because the unreadable entry can have any size.
  constexpr std::size_t first_piece = std::size_t{4} << 20U;
  for (std::size_t look = std::min(first_piece, used);; look = used) {
    const auto bytes = of.read(offset, look);
    if (!bytes) return bytes.error();
    if (has_entry(std::string_view(*bytes).substr(1))) {
      return log_tail{log_tail::kind::damaged, "the entry is damaged, and more entries follow it", *end};
    }
    if (look < used) continue;
    const std::string_view problem = remainder(*bytes, offset, *size - offset).problem();
    if (!problem.empty()) return log_tail{log_tail::kind::damaged, std::string(problem), *end};
    return log_tail{log_tail::kind::torn, "the entry is incomplete", *end};
  }
}

}  // namespace zkr::backend
