#include "recipes/scheduled_job/zone_file.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>

namespace zkr::recipes {

/// Takes the parts of a rule from the front of its text. After an error, it returns values that must not be used.
class zone_rule::reader {
 public:
  explicit reader(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool is_done() const noexcept { return is_valid_ && rest_.empty(); }
  [[nodiscard]] bool is_at(char next) const noexcept { return rest_.starts_with(next); }

  void name() {
    const bool quoted = take('<');
    const auto length = std::min(quoted ? rest_.find('>') : rest_.find_first_of("+-,0123456789"), rest_.size());
    is_valid_ = is_valid_ && length >= 3;
    rest_.remove_prefix(length);
    if (quoted) expect('>');
  }

  /// Reads [+-]h[:m[:s]], as seconds.
  std::int64_t time(int most_hours) {
    const bool negative = take('-');
    if (!negative) take('+');
    std::int64_t seconds = number(0, most_hours) * std::int64_t{3'600};
    if (take(':')) seconds += number(0, 59) * std::int64_t{60};
    if (take(':')) seconds += number(0, 59);
    return negative ? -seconds : seconds;
  }

  change date() {
    change found;
    expect(',');
    if (take('M')) {
      found.month = number(1, 12);
      expect('.');
      found.week = number(1, 5);
      expect('.');
      found.day = number(0, 6);
    } else {
      found.form = take('J') ? 'J' : 'N';
      found.day = number(found.form == 'J' ? 1 : 0, 365);
    }
    if (take('/')) found.time = time(167);
    return found;
  }

 private:
  bool take(char next) {
    if (!is_at(next)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void expect(char next) { is_valid_ = take(next) && is_valid_; }

  int number(int least, int most) {
    const auto digits = rest_.substr(0, std::min<std::size_t>(rest_.find_first_not_of("0123456789"), 4));
    int value = 0;
    for (const char digit : digits) value = value * 10 + (digit - '0');
    rest_.remove_prefix(digits.size());
    is_valid_ = is_valid_ && !digits.empty() && value >= least && value <= most;
    return value;
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

std::optional<zone_rule> zone_rule::parse(std::string_view text) {
  reader in(text);
  zone_rule rule;
  in.name();
  rule.standard_ = rule.summer_ = -in.time(24);  // POSIX offsets are positive west of UTC.
  if (in.is_done()) return rule;
  in.name();
  rule.summer_ = in.is_at(',') ? rule.standard_ + 3'600 : -in.time(24);
  rule.begin_ = in.date();
  rule.end_ = in.date();
  return in.is_done() ? std::optional(rule) : std::nullopt;
}

std::int64_t zone_rule::change::local_time_in(int year) const {
  const std::chrono::year whole(year);
  std::chrono::sys_days date = whole / 1 / 1;
  if (form == 'M') {
    const auto in_month = whole / std::chrono::month(static_cast<unsigned>(month));
    const std::chrono::weekday weekday(static_cast<unsigned>(day));
    date = week == 5 ? std::chrono::sys_days(in_month / weekday[std::chrono::last])
                     : std::chrono::sys_days(in_month / weekday[static_cast<unsigned>(week)]);
  } else {
    const bool is_shifted = form == 'J' && (day < 60 || !whole.is_leap());  // 'J' never counts 29 February
    date += std::chrono::days(is_shifted ? day - 1 : day);
  }
  return std::chrono::sys_seconds(date).time_since_epoch().count() + time;
}

std::int64_t zone_rule::offset_at(std::int64_t instant) const {
  if (standard_ == summer_) return standard_;
  const auto day = std::chrono::floor<std::chrono::days>(std::chrono::sys_seconds(std::chrono::seconds(instant)));
  const auto year = static_cast<int>(std::chrono::year_month_day(day).year());
  // The latest clock change before `instant` decides, and it may be in a neighbouring year. If one summer time ends at the
  // instant at which the next begins, summer time continues.
  auto began = std::numeric_limits<std::int64_t>::min();
  auto ended = began;
  for (int one = year - 1; one <= year + 1; ++one) {
    if (const auto at = begin_.local_time_in(one) - standard_; at <= instant) began = at;
    if (const auto at = end_.local_time_in(one) - summer_; at <= instant) ended = at;
  }
  return began >= ended ? summer_ : standard_;
}

namespace {

constexpr std::size_t zone_header_size = 44;
/// The files of the database have a few kilobytes.
constexpr std::size_t largest_zone_file = std::size_t{64} * 1024;

std::uint64_t zone_number(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const char byte : bytes) value = value << 8U | static_cast<unsigned char>(byte);
  return value;
}

/// Removes a header and its data from the front of `data`, and returns the instants of the clock changes in it.
std::optional<std::string_view> take_zone_block(std::string_view& data, std::size_t time_size) {
  if (data.size() < zone_header_size || !data.starts_with("TZif")) return std::nullopt;
  const auto count = [&data](std::size_t field) { return zone_number(data.substr(20 + 4 * field, 4)); };
  const auto size = zone_header_size + count(0) + count(1) + count(2) * (time_size + 4) + count(3) * (time_size + 1) +
                    count(4) * 6 + count(5);
  if (data.size() < size) return std::nullopt;
  const auto instants = data.substr(zone_header_size, count(3) * time_size);
  data.remove_prefix(size);
  return instants;
}

}  // namespace

std::string zone_file_path(std::string_view name) {
  const char* const set = std::getenv("TZDIR");
  return std::string(set != nullptr && *set != '\0' ? set : "/usr/share/zoneinfo") + "/" + std::string(name);
}

zone_file read_zone_file(const std::string& path) {
  std::error_code none;
  if (!std::filesystem::is_regular_file(path, none)) return {};
  std::ifstream file(path, std::ios::binary);
  if (!file) return {.exists = true, .problem = path + " cannot be opened; check its permissions"};
  std::string bytes(largest_zone_file, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(file.gcount()));

  zone_file damaged{.exists = true, .problem = path + " is not a valid time zone file; reinstall tzdata"};
  std::string_view data = bytes;
  if (!take_zone_block(data, 4)) return damaged;
  if (bytes[4] == '\0') return {.exists = true};  // Version 1 ends here.
  const auto header = data;
  const auto instants = take_zone_block(data, 8);
  if (instants && zone_number(header.substr(28, 4)) != 0) {
    return {.exists = true, .problem = path + " counts leap seconds; use a zone outside of right/"};
  }
  if (!instants || data.size() < 2 || data.front() != '\n' || data.back() != '\n') return damaged;
  if (data.size() == 2) return {.exists = true};
  const auto rule = zone_rule::parse(data.substr(1, data.size() - 2));
  if (!rule) return damaged;
  return {.exists = true,
          .rule = rule,
          .rule_from = instants->empty()
                           ? std::numeric_limits<std::int64_t>::min()
                           : static_cast<std::int64_t>(zone_number(instants->substr(instants->size() - 8)))};
}

}  // namespace zkr::recipes
