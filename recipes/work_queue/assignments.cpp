#include "recipes/work_queue/assignments.hpp"

#include <algorithm>
#include <set>

namespace zkr::recipes::tasks {
namespace {

constexpr std::size_t sequence_digits = 10;
constexpr std::size_t most_tasks_in_a_round = 1000;

/// Takes the next task from the head, to assign it to another worker. Returns nothing if that task has only one attempt
/// left. A last attempt is never assigned, because the receiving worker may be broken and could not decline the task.
std::optional<task_ref> next_assignable(head& first, std::int64_t end, const work_queue_options& options) {
  if (first.retries.empty()) return first.next < end ? std::optional(task_ref{first.next++, 0}) : std::nullopt;
  const auto retry = first.retries.front();
  if (needs_last_attempt(retry, options)) return std::nullopt;
  first.retries.erase(first.retries.begin());
  return retry;
}

/// Returns the prefix of a worker's notes (see add_notes()): the sequence number of the worker's znode, and a dot.
std::string note_owner(std::string_view worker) { return std::to_string(numbers_in(worker).back()) + '.'; }

/// Removes the first note, and returns it with the space that ends it.
std::string_view take_note(std::string_view& notes) {
  const auto note = notes.substr(0, std::min(notes.find(' '), notes.size() - 1) + 1);
  notes.remove_prefix(note.size());
  return note;
}

}  // namespace

// If the worker accepts assignments, the name includes `wanted` and the sequence number of the worker's znode. Both are
// omitted if that number is negative after an overflow. in_waiting_order() would mistake the minus sign for the separating
// hyphen.
std::string entry_name::prefix() const {
  const std::string key(worker_key(worker));
  const auto number = worker.substr(key.size() + 1);
  const auto own = key + '.' + std::to_string(serial);
  const bool is_plain = number.size() == sequence_digits && !number.starts_with('-');
  return wanted != 0 && is_plain ? own + '.' + std::to_string(wanted) + '.' + number + '-' : own + '-';
}

std::optional<entry_name> entry_name::parse(std::string_view name) {
  const auto key = name.substr(0, name.find('.'));
  const auto numbers = numbers_in(name.substr(key.size()));
  if (numbers.size() != 4) return std::nullopt;
  entry_name found{std::string(key).append(1, '-').append(name.substr(name.rfind('.') + 1, sequence_digits)),
                   static_cast<std::uint64_t>(numbers[0]), static_cast<std::size_t>(numbers[1])};
  if (!name.starts_with(found.prefix())) return std::nullopt;
  return found;
}

std::vector<assignment> assign_tasks(const queue_setup& setup, const std::vector<std::string>& waiting_list,
                                     std::size_t position, head& first, std::int64_t end, std::size_t claims) {
  std::vector<assignment> all;
  const auto most = most_sharing(setup.create_bytes + 2 * setup.remove_bytes, most_tasks_in_a_round);
  for (std::size_t i = 1, count = claims; i < waiting_list.size(); ++i) {
    const auto entry = entry_name::parse(waiting_list[i]);
    if (i == position || !entry) continue;
    assignment one{setup.at.idle + '/' + waiting_list[i], setup.at.workers + '/' + entry->worker, {}};
    for (; one.tasks.size() < entry->wanted && count < most; ++count) {
      const auto task = next_assignable(first, end, setup.options);
      if (!task) break;
      one.tasks.push_back({*task, std::string(worker_key(entry->worker)), entry->serial});
    }
    if (one.tasks.empty()) break;
    all.push_back(std::move(one));
  }
  return all;
}

// The transaction checks that each assigned worker still exists. The sweeper recovers a worker's tasks only at the moment
// when a worker leaves, so it would miss an assignment that is created for that worker afterwards.
void add_assignments(transaction& writes, const queue_setup& setup, const std::vector<assignment>& all) {
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    writes.check(one->worker);
    writes.remove(one->entry);
    for (const auto& task : one->tasks)
      writes.create(setup.at.taken + '/' + task.text(), {}, {.acl = setup.options.acl});
  }
}

std::string add_notes(const std::vector<assignment>& round, std::string_view earlier) {
  constexpr std::size_t most_earlier_bytes = 2048;
  std::string notes;
  std::set<std::string, std::less<>> owners;
  for (const auto& one : round) {
    notes += *owners.insert(note_owner(one.worker)).first + std::to_string(one.tasks.front().serial);
    for (auto run = one.tasks.begin(), next = run; run != one.tasks.end(); run = next) {
      const auto [id, attempts] = run->task;
      while (next != one.tasks.end() && next->task == task_ref{id + (next - run), attempts}) ++next;
      notes += ',' + std::to_string(id) + ':' + std::to_string(attempts) + ':' + std::to_string(next - run);
    }
    notes += ' ';
  }
  for (const auto most = notes.size() + most_earlier_bytes; !earlier.empty();) {
    const auto note = take_note(earlier);
    if (notes.size() + note.size() <= most && !owners.contains(note.substr(0, note.find('.') + 1))) notes += note;
  }
  return notes;
}

std::vector<claim_name> find_note(std::string_view notes, std::string_view worker, std::uint64_t serial) {
  std::vector<claim_name> tasks;
  for (const auto start = note_owner(worker) + std::to_string(serial) + ','; !notes.empty() && tasks.empty();) {
    const auto note = take_note(notes);
    const auto runs = numbers_in(note.starts_with(start) ? note.substr(start.size()) : "");
    for (std::size_t i = 0; i + 2 < runs.size(); i += 3) {
      const auto attempts = static_cast<std::int32_t>(std::min<std::int64_t>(runs[i + 1], INT32_MAX - 1));
      for (auto id = runs[i]; id < runs[i] + runs[i + 2] && tasks.size() < work_queue::max_take_batch; ++id)
        tasks.push_back({{id, attempts}, std::string(worker_key(worker)), serial});
    }
  }
  return tasks;
}

}  // namespace zkr::recipes::tasks
