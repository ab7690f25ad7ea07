#include "transport/zk_log.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "core/per_process.hpp"
#include "transport/c_library.hpp"

namespace zkr::transport {
namespace {

struct registered {
  std::mutex mutex;
  std::shared_ptr<log_queue> queue;  // guarded by mutex
  std::vector<multi_gate*> gates;    // guarded by mutex

  void close_gates() {
    const std::scoped_lock lock(mutex);
    for (auto* const gate : gates) gate->begin_epoch();
  }
};

/// The last channel has no queue, and serves any number of handles.
constexpr std::size_t channels = 129;

// Never destroyed: a thread of the library may log while the process exits.
std::array<registered, channels>& registry() {
  static detail::per_process<std::array<registered, channels>> all;
  return all.get();
}

void receive_on(std::size_t number, const char* line) {
  if (line == nullptr) return;
  auto parsed = parse_log_line(line);
  // Ignores info and debug lines, and "out of memory". zoo_amulti logs such lines while its caller holds the multi_gate's
  // lock, so taking the locks below could deadlock.
  if (parsed.level > severity::warning || parsed.text == "out of memory") return;
  auto& entry = registry()[number];
  if (parsed.level == severity::error) entry.close_gates();
  std::shared_ptr<log_queue> queue;
  {
    const std::scoped_lock lock(entry.mutex);
    queue = entry.queue;
  }
  if (queue) queue->push(std::move(parsed));
}

template <std::size_t Number>
void receive(const char* line) {
  receive_on(Number, line);
}

template <std::size_t... Numbers>
constexpr std::array<log_channel::function, sizeof...(Numbers)> make_callbacks(std::index_sequence<Numbers...>) {
  return {&receive<Numbers>...};
}
constexpr auto callbacks = make_callbacks(std::make_index_sequence<channels>());

int level_of(std::string_view name) noexcept {
  if (name == "ERROR") return severity::error;
  if (name == "WARN") return severity::warning;
  return name == "DEBUG" ? severity::debug : severity::info;
}

}  // namespace

log_line parse_log_line(std::string_view line) {
  constexpr std::string_view mark = ":ZOO_";
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) line.remove_suffix(1);
  const auto level = line.find(mark);
  const auto function = level == std::string_view::npos ? level : line.find('@', level);
  const auto text = function == std::string_view::npos ? function : line.find(": ", function);
  if (text == std::string_view::npos) return {6, std::string(line)};
  const auto from = level + mark.size();
  return {level_of(line.substr(from, function - from)), std::string(line.substr(text + 2))};
}

void keep_errors_logged() {
  static detail::per_process<std::mutex> until_gates_are_closed;
  const std::scoped_lock lock(until_gates_are_closed.get());
  if (logLevel >= ZOO_LOG_LEVEL_ERROR) return;
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  for (auto& entry : registry()) entry.close_gates();
}

void log_queue::on_first(unique_function<void()> notify) {
  const std::scoped_lock lock(mutex_);
  notify_ = std::move(notify);
}

void log_queue::push(std::string_view line) { push(parse_log_line(line)); }

void log_queue::push(log_line line) {
  const std::scoped_lock lock(mutex_);
  const auto now = clock_.now();
  if (now - refilled_ >= refill) {
    const auto more = (now - refilled_) / refill;
    tokens_ = std::min<std::size_t>(burst, tokens_ + static_cast<std::size_t>(std::min<decltype(more)>(more, burst)));
    refilled_ = now;
  }
  if (tokens_ == 0) {
    ++dropped_;
    return;
  }
  --tokens_;
  const bool first = waiting_.empty();
  waiting_.push_back(std::move(line));
  if (first && notify_) notify_();
}

std::vector<log_line> log_queue::take() {
  const std::scoped_lock lock(mutex_);
  if (dropped_ > 0) {
    waiting_.push_back({4, "libzookeeper log lines dropped: " + std::to_string(dropped_)});
    dropped_ = 0;
  }
  return std::exchange(waiting_, {});
}

log_channel::log_channel(std::shared_ptr<log_queue> to)
    : process_(detail::process_number()), gate_(std::make_unique<multi_gate>()) {
  for (std::size_t number = 0; number < channels; ++number) {
    auto& entry = registry()[number];
    const std::scoped_lock lock(entry.mutex);
    if (entry.queue) continue;
    if (number + 1 < channels) entry.queue = std::move(to);
    entry.gates.push_back(gate_.get());
    number_ = number;
    callback_ = callbacks[number];
    return;
  }
}

log_channel::~log_channel() {
  if (!number_ || process_ != detail::process_number()) return;  // in a forked child, the number may be in use again
  std::shared_ptr<log_queue> last;                               // destroyed after the lock is released
  auto& entry = registry()[*number_];
  const std::scoped_lock lock(entry.mutex);
  std::erase(entry.gates, gate_.get());
  last = std::exchange(entry.queue, nullptr);
}

log_channel::log_channel(log_channel&& other) noexcept
    : number_(std::exchange(other.number_, std::nullopt)),
      callback_(other.callback_),
      process_(other.process_),
      gate_(std::move(other.gate_)) {}

log_channel& log_channel::operator=(log_channel&& other) noexcept {
  std::swap(number_, other.number_);
  std::swap(callback_, other.callback_);
  std::swap(process_, other.process_);
  std::swap(gate_, other.gate_);
  return *this;
}

}  // namespace zkr::transport
