#include "recipes/work_queue/assignments.hpp"

#include <algorithm>

namespace zkr::recipes::tasks {
namespace {

constexpr std::size_t sequence_digits = 10;
constexpr std::size_t most_tasks_in_a_round = 1000;

/// Takes the next task from the head. Only a worker itself knows whether it should take a last attempt, so that ends the round.
std::optional<entry> next_assignable(head& first, std::int64_t end, std::int32_t max_attempts) {
  if (first.retries.empty()) return first.next < end ? std::optional(entry{first.next++, 0}) : std::nullopt;
  const auto retry = first.retries.front();
  if (retry.attempts != 0 && retry.attempts + 1 >= max_attempts) return std::nullopt;
  first.retries.erase(first.retries.begin());
  return retry;
}

}  // namespace

// After the end of the counter of `workers`, a number can have a minus sign, which would change the order of the line.
std::string place_name::prefix() const {
  const std::string key(worker_key(worker));
  const auto number = worker.substr(key.size() + 1);
  const auto own = key + '.' + std::to_string(serial);
  const bool is_plain = number.size() == sequence_digits && !number.starts_with('-');
  return wanted != 0 && is_plain ? own + '.' + std::to_string(wanted) + '.' + number + '-' : own + '-';
}

std::optional<place_name> place_name::parse(std::string_view name) {
  const auto key = name.substr(0, name.find('.'));
  const auto numbers = numbers_in(name.substr(key.size()));
  if (numbers.size() != 4) return std::nullopt;
  place_name found{std::string(key).append(1, '-').append(name.substr(name.rfind('.') + 1, sequence_digits)),
                   static_cast<std::uint64_t>(numbers[0]), static_cast<std::size_t>(numbers[1])};
  if (!name.starts_with(found.prefix())) return std::nullopt;
  return found;
}

std::vector<assignment> assign_tasks(const queue_setup& setup, const std::vector<std::string>& line,
                                     std::size_t position, head& first, std::int64_t end, std::size_t claims) {
  std::vector<assignment> all;
  const auto most = most_sharing(setup.create_bytes + 2 * setup.remove_bytes, most_tasks_in_a_round);
  for (std::size_t i = 1, count = claims; i < line.size(); ++i) {
    const auto place = place_name::parse(line[i]);
    if (i == position || !place) continue;
    assignment one{setup.at.idle + '/' + line[i], setup.at.workers + '/' + place->worker, {}};
    for (; one.tasks.size() < place->wanted && count < most; ++count) {
      const auto task = next_assignable(first, end, setup.options.max_attempts);
      if (!task) break;
      one.tasks.push_back({*task, std::string(worker_key(place->worker)), place->serial});
    }
    if (one.tasks.empty()) break;
    all.push_back(std::move(one));
  }
  return all;
}

// The sweeper looks only when a worker leaves, so it would miss an assignment for a worker that has left before.
void add_assignments(transaction& writes, const queue_setup& setup, const std::vector<assignment>& all) {
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    writes.check(one->worker);
    writes.remove(one->place);
    for (const auto& task : one->tasks)
      writes.create(setup.at.taken + '/' + task.text(), {}, {.acl = setup.options.acl});
  }
}

}  // namespace zkr::recipes::tasks
