#include "recipes/work_queue/layout.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>

#include "core/shell_word.hpp"
#include "recipes/common/integer_in.hpp"
#include "recipes/common/znode_use.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {
namespace {

task_ref task_ref_of(std::int64_t id, std::int64_t attempts) {
  return {id,
          static_cast<std::int32_t>(std::min<std::int64_t>(attempts, std::numeric_limits<std::int32_t>::max() - 1))};
}

template <typename Value>
std::optional<Value> if_written_as(std::string_view text, Value value) {
  return value.text() == text ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace

layout::layout(const std::string& root)
    : tasks(root + "/tasks"),
      taken(root + "/taken"),
      later(root + "/later"),
      dead(root + "/dead"),
      workers(root + "/workers"),
      idle(root + "/idle"),
      producers(root + "/producers"),
      offers(root + "/offers") {}

std::vector<std::string> in_waiting_order(std::vector<std::string> names) {
  // Sort by the sequence number. In `workers` and `idle` it follows the first hyphen, where earlier releases look for it too.
  // A name in `offers` begins with a UUID that has hyphens of its own, so the search starts after the name's last dot.
  const auto rank = [](std::string_view name) {
    const auto fields = name.substr(name.rfind('.') + 1);
    return std::pair(fields.substr(worker_key(fields).size()), name);
  };
  std::sort(names.begin(), names.end(), [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  return names;
}

std::vector<std::int64_t> numbers_in(std::string_view text) {
  constexpr std::string_view decimal_digits = "0123456789";
  std::vector<std::int64_t> all;
  for (auto at = text.find_first_of(decimal_digits); at != std::string_view::npos;) {
    const auto end = text.find_first_not_of(decimal_digits, at);
    all.push_back(parse_number(text.substr(at, end - at)).value_or(0));
    at = text.find_first_of(decimal_digits, end);
  }
  return all;
}

std::optional<std::int64_t> parse_number(std::string_view text) {
  return integer_in<std::int64_t>(text, 0, INT64_MAX / 2 - 1);  // The limit leaves room for additions.
}

std::string tail::text() const { return "next=" + std::to_string(next) + " capacity=" + std::to_string(capacity); }

transaction layout::creation(std::size_t capacity, const acl_list& acl) const {
  const create_options persistent{.acl = acl};
  transaction writes;
  writes.create(tasks, tail{1, static_cast<std::int64_t>(capacity)}.text(), persistent);
  writes.create(taken, head{}.text(), persistent);
  for (const auto* directory : {&later, &dead, &workers, &idle, &producers}) writes.create(*directory, {}, persistent);
  return writes;
}

std::optional<tail> tail::parse(std::string_view text) {
  const auto numbers = numbers_in(text);
  return numbers.size() == 2 ? if_written_as(text, tail{numbers[0], numbers[1]}) : std::nullopt;
}

std::string head::text() const {
  auto all = "next=" + std::to_string(next);
  for (const auto& one : retries) all += ' ' + std::to_string(one.id) + ':' + std::to_string(one.attempts);
  return all;
}

std::optional<head> head::parse(std::string_view text) {
  const auto numbers = numbers_in(text);
  if (numbers.size() % 2 == 0) return std::nullopt;
  head found{numbers[0]};
  for (std::size_t i = 1; i < numbers.size(); i += 2) found.retries.push_back(task_ref_of(numbers[i], numbers[i + 1]));
  return if_written_as(text, std::move(found));
}

std::string claim_name::text() const {
  std::array<char, 64> numbers{};
  char* end = numbers.data();
  const auto add = [&](auto number) {
    end = std::to_chars(end, &numbers.back(), number).ptr;
    *end++ = '-';
  };
  add(task.id);
  add(task.attempts);
  add(serial);
  std::string text;
  text.reserve(static_cast<std::size_t>(end - numbers.data()) + worker.size());
  text.append(numbers.data(), end).append(worker);
  return text;
}

std::optional<claim_name> claim_name::parse(std::string_view text) {
  const auto last = text.rfind('-');
  const auto numbers = numbers_in(text.substr(0, last));
  if (numbers.size() != 3) return std::nullopt;
  return if_written_as(text, claim_name{task_ref_of(numbers[0], numbers[1]), std::string(text.substr(last + 1)),
                                        static_cast<std::uint64_t>(numbers[2])});
}

std::string delay_name::text() const {
  return std::to_string(task.id) + '-' + std::to_string(task.attempts) + '-' + std::to_string(due_ms);
}

std::optional<delay_name> delay_name::parse(std::string_view text) {
  const auto numbers = numbers_in(text);
  if (numbers.size() != 3) return std::nullopt;
  return if_written_as(text, delay_name{numbers[2], task_ref_of(numbers[0], numbers[1])});
}

duration delay_after(std::int32_t attempts, const work_queue_options& options) {
  auto delay = attempts == 0 ? duration::zero() : options.retry_delay;
  for (int i = 1; i < std::min(attempts, 64) && delay < options.max_retry_delay; ++i) delay *= 2;
  return std::min(delay, options.max_retry_delay);
}

bool is_final(const task_ref& task, const failure& why, const work_queue_options& options) {
  return why.next == after_failure::dead_letter ||
         (why.next == after_failure::retry && why.has_run && task.attempts >= options.max_attempts);
}

transaction::create_op create_after_failure(const layout& at, const work_queue_options& options, task_ref task,
                                            const failure& why, std::int64_t now_ms) {
  if (is_final(task, why, options)) {
    return {at.dead_letter(task.id), std::to_string(task.attempts) + ' ' + why.reason, {.acl = options.acl}};
  }
  delay_name delayed{0, task};
  std::string data;
  if (why.next == after_failure::put_back) {
    --delayed.task.attempts;
  } else if (const auto delay = delay_after(task.attempts, options); delay > duration::zero()) {
    const auto delay_ms = std::chrono::ceil<std::chrono::milliseconds>(delay).count();
    delayed.due_ms = std::max<std::int64_t>(now_ms, 0) + delay_ms;
    data = std::to_string(delay_ms);
  }
  return {at.later + '/' + delayed.text(), std::move(data), {.acl = options.acl}};
}

void add_failure(transaction& writes, const layout& at, const work_queue_options& options, const claim_name& claim,
                 const failure& why, std::int64_t now_ms) {
  auto next = create_after_failure(at, options, claim.task, why, now_ms);
  writes.remove(at.taken + '/' + claim.text());
  writes.create(std::move(next.path), std::move(next.data), std::move(next.options));
}

void parse_dead_letter(std::string_view text, zkr::dead_letter& into) {
  const auto space = std::min(text.find(' '), text.size());
  into.attempts = task_ref_of(0, parse_number(text.substr(0, space)).value_or(0)).attempts;
  into.reason = text.substr(std::min(space + 1, text.size()));
}

}  // namespace zkr::recipes::tasks

namespace zkr::recipes {
namespace {

/// Whether the znodes at `at` may belong to a work queue. Other applications use the same names, so the function checks the
/// data of `tasks` (the tail) and `taken` (the head). It returns true if both exist but neither is readable.
bool is_queue_at(const tasks::layout& at, const znode_facts& facts) {
  const auto* const tail = facts.get(at.tasks);
  const auto* const head = facts.get(at.taken);
  if (tail != nullptr && head != nullptr && tail->stat.mzxid == 0 && head->stat.mzxid == 0) return true;
  return (tail != nullptr && tasks::tail::parse(tail->data)) || (head != nullptr && tasks::head::parse(head->data));
}

/// A claim is in use for as long as its worker's znode exists.
std::optional<znode_use> task_claim_use(const use_query& asked, const std::string& root) {
  const auto claim = tasks::claim_name::parse(node_name(asked.path));
  if (!claim) return std::nullopt;
  const auto& workers = asked.facts.children(tasks::layout(root).workers, [](auto) { return true; });
  if (std::ranges::none_of(workers, [&](const auto& name) { return tasks::worker_key(name) == claim->worker; }))
    return std::nullopt;
  return znode_use{root, fmt::format("is the claim of a worker that is running task {}, and cannot be asked to stop; "
                                     "stop its process, which zkr who {} shows, and then delete the whole queue",
                                     claim->task.id, zkr::detail::shell_word(root))};
}

/// @param directory  The znode or its parent.
std::optional<znode_use> queue_part_use(const use_query& asked, std::string_view directory) {
  static const tasks::layout names("");
  static const auto directories = names.directories();
  const auto name = directory.substr(directory.rfind('/'));
  if (std::ranges::find(directories, name) == directories.end()) return std::nullopt;
  const bool is_child = directory != asked.path;
  const bool stores_tasks = name == names.tasks || name == names.taken || name == names.later || name == names.dead;
  const std::string root(parent_path(directory));
  const auto at = [&root] { return tasks::layout(root == "/" ? "" : root); };

  if (asked.action == znode_action::copy || asked.action == znode_action::merge) {
    const auto has = [&](const std::string& one) {
      return asked.facts.get(join_path(root, node_name(one))) != nullptr;
    };
    if (!stores_tasks || !has(names.tasks) || !has(names.taken)) return std::nullopt;
    if (asked.action == znode_action::merge && (!has(names.later) || !has(names.dead))) return std::nullopt;
    return znode_use{root, "work queue", is_child && name == names.tasks};
  }
  const bool removes = asked.action == znode_action::remove;
  if (removes && is_child && name == names.taken && root != "/") {
    if (auto running = task_claim_use(asked, root)) return running;
  }
  const bool is_needed = removes ? !is_child || stores_tasks || name == names.workers
                                 : name == names.taken || (name == names.tasks && !is_child);
  if (!is_needed || asked.covers(root) || !is_queue_at(at(), asked.facts)) return std::nullopt;
  return znode_use{root, fmt::format("is a part of a work queue, and changing it could lose or repeat tasks; use zkr "
                                     "queue, or stop the workers and delete the whole queue with zkr rm -r {}",
                                     zkr::detail::shell_word(root))};
}

}  // namespace

std::optional<znode_use> work_queue_use(const use_query& asked) {
  if (auto answer = queue_part_use(asked, asked.path)) return answer;
  const auto parent = parent_path(asked.path);
  return parent.empty() ? std::nullopt : queue_part_use(asked, parent);
}

}  // namespace zkr::recipes
