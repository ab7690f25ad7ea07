#include "cli/status/queue_status.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "recipes/work_queue/layout.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Reads the children of a directory, the oldest first.
result<std::vector<read_node>> read_queue_directory(client& with, const std::string& directory) {
  auto children = with.children(directory);
  if (!children) return std::move(children).error();
  for (auto& name : children->names) name = join_path(directory, name);
  auto nodes = read_nodes(with, children->names, {});
  if (!nodes) return nodes;
  std::sort(nodes->begin(), nodes->end(), [](const auto& a, const auto& b) {
    return std::tie(a.node.stat.czxid, a.path) < std::tie(b.node.stat.czxid, b.path);
  });
  return nodes;
}

/// Returns when a task was added to the queue, or nothing if the task does not exist or its stat is hidden.
result<std::optional<std::int64_t>> task_time(client& with, const std::string& path, std::int64_t id) {
  const auto task = with.exists(recipes::tasks::layout(path).task(id));
  if (task) return std::optional(task->ctime);
  if (task.error().code() != errc::no_node && task.error().code() != errc::no_auth) return task.error();
  return std::optional<std::int64_t>();
}

/// Checks that the number of stored tasks agrees with the queue's tail counter, and with the numbers of ready, running,
/// delayed and dead tasks. Clients change these together in transactions, so a mismatch means damage. The reads are not
/// atomic, so a mismatch counts only if the directories still have the stats in `before`.
result<void> check_queue_parts(client& with, const std::string& path, const std::vector<read_node>& before,
                               queue_status& queue) {
  const auto& counts = *queue.counts;
  const auto next_task = task_time(with, path, counts.total_put + 1);
  if (!next_task.has_value()) return next_task.error();
  const bool is_behind = next_task->has_value() || std::cmp_greater(counts.stored, counts.total_put);
  const auto placed = counts.ready + counts.running + counts.delayed + counts.dead;
  if (!is_behind && placed == counts.stored) return {};
  const auto after = read_small_nodes(with, recipes::tasks::layout(path).directories());
  if (!after) return after.error();
  constexpr std::ptrdiff_t with_tasks = 4;  // Only the first four directories concern tasks.
  const auto is_same = [](const read_node& a, const read_node& b) { return a.node.stat == b.node.stat; };
  if (after->size() != before.size() ||
      !std::equal(before.begin(), before.begin() + with_tasks, after->begin(), is_same))
    return {};
  queue.is_tail_behind = is_behind;
  queue.stranded = counts.stored - std::min(placed, counts.stored);
  queue.lacking = placed - std::min(placed, counts.stored);
  return {};
}

void judge_queue_damage(const std::string& path, const queue_status& queue, recipe_findings& found) {
  const auto damaged = [&found](const std::string& znode, std::string what) {
    found.push_back({recipe_level::problem, "queue_damaged", znode, std::move(what),
                     "if a zkr mv, cp or import was interrupted, complete it; otherwise stop the queue's clients, save "
                     "the tasks with zkr export, and recreate the queue"});
  };
  for (const auto& one : queue.missing) damaged(one, "is missing, so its work queue does not work");
  if (!queue.counts && queue.missing.empty()) {
    const auto& why = queue.counts.error();
    if (why.code() == errc::data_inconsistency) return damaged(why.path(), "does not have the data of a work queue");
    found.push_back({recipe_level::unknown, "not_read", path, why.message()});
  }
  if (queue.is_tail_behind) {
    damaged(recipes::tasks::layout(path).tasks,
            "its counter is behind its tasks, so puts can fail, and no worker takes the tasks beyond the counter");
  } else if (queue.stranded > 0) {
    damaged(path, fmt::format("the work queue stores {} that no worker will take", counted(queue.stranded, "task")));
  } else if (queue.lacking > 0) {
    found.push_back({recipe_level::warning, "tasks_missing", path,
                     fmt::format("the work queue lacks the data of {}", counted(queue.lacking, "task")),
                     "if a zkr mv, cp or import was interrupted, complete it before a worker skips these tasks"});
  }
}

}  // namespace

bool is_work_queue(client& with, const std::string& path, const std::vector<std::string>& names) {
  const auto has_child = [&names](const std::string& directory) {
    return std::find(names.begin(), names.end(), node_name(directory)) != names.end();
  };
  const recipes::tasks::layout at(path);
  if (!has_child(at.tasks) && !has_child(at.taken)) return false;
  auto present = at.directories();
  std::erase_if(present, [&](const std::string& one) { return !has_child(one); });
  if (present.size() + 1 >= at.directories().size()) return true;
  // Other applications use these directory names too, so check whether the data is a queue's tail or head counter.
  const auto ends = read_small_nodes(with, {at.tasks, at.taken});
  return ends && std::any_of(ends->begin(), ends->end(), [&at](const read_node& one) {
           return one.path == at.tasks ? recipes::tasks::tail::parse(one.node.data).has_value()
                                       : recipes::tasks::head::parse(one.node.data).has_value();
         });
}

bool queue_status::is_damaged() const {
  if (!counts) return !missing.empty() || counts.error().code() == errc::data_inconsistency;
  return !missing.empty() || is_tail_behind || stranded > 0;
}

std::int64_t queue_status::stalled_ms(std::int64_t now_ms) const {
  return oldest_ready_ms ? std::max<std::int64_t>(now_ms - std::max(*oldest_ready_ms, head_moved_ms), 0) : 0;
}

result<queue_status> read_queue_status(client& with, const std::string& path) {
  const recipes::tasks::layout at(path);
  auto all = at.directories();
  all.push_back(at.offers);
  auto directories = read_nodes(with, all, {}, if_private::include);
  all.pop_back();  // Do not report `offers` as missing, because a queue works without it.
  if (!directories) return std::move(directories).error();
  queue_status queue{.counts = work_queue(with, {.path = path}).status(operation_wait(with))};
  std::copy_if(all.begin(), all.end(), std::back_inserter(queue.missing), [&](const std::string& one) {
    return std::none_of(directories->begin(), directories->end(), [&](const auto& found) { return found.path == one; });
  });
  if (!queue.counts || !queue.missing.empty()) return queue;

  for (const auto& one : *directories)
    queue.most_created = std::max(queue.most_created, next_sequence_number(one.node.stat));
  if (directories->back().path == at.offers) directories->pop_back();
  const auto& taken = directories->front().node;
  queue.head_moved_ms = taken.stat.mtime;
  if (const auto head = recipes::tasks::head::parse(taken.data); head && queue.counts->ready > 0) {
    auto oldest = head->next;
    for (const auto& retry : head->retries) oldest = std::min(oldest, retry.id);
    const auto put = task_time(with, path, oldest);
    if (!put.has_value()) return put.error();
    queue.oldest_ready_ms = *put;
  }
  if (const auto checked = check_queue_parts(with, path, *directories, queue); !checked) return checked.error();
  return queue;
}

recipe_findings judge_queue(const std::string& path, const queue_status& queue, std::int64_t now_ms) {
  recipe_findings found;
  judge_queue_damage(path, queue, found);
  if (!queue.counts) return found;
  const auto& now = *queue.counts;
  const auto word = shell_word(path);
  const auto warn = [&](std::string_view code, const std::string& what, std::string advice) {
    found.push_back({recipe_level::warning, code, path, "the work queue " + what, std::move(advice)});
  };
  if (const auto percent = queue.most_created * 100 / INT32_MAX; percent >= 50) {
    found.push_back(
        {percent >= 90 ? recipe_level::problem : recipe_level::warning, "queue_counter", path,
         fmt::format("its sequence counter has used {}% of its range; after the end, the work queue still works "
                     "and loses no data, but Apache ZooKeeper reports a digest mismatch for each new task",
                     percent),
         fmt::format("such a mismatch is harmless, so do not delete any server's data; to reset the counter, stop the "
                     "queue's producers and workers, and run zkr export {0} -o "
                     "saved.jsonl && zkr rm -r {0} && zkr import saved.jsonl --counters skip",
                     word)});
  }
  if (now.stored * 10 >= now.capacity * 9) {
    warn("queue_full", fmt::format("uses {} of its {} places; puts fail when it is full", now.stored, now.capacity),
         "add workers, or retry the dead letters; discarding them frees their places too, but deletes their tasks");
  }
  if (now.dead > 0) {
    warn("dead_letters", "has " + counted(now.dead, "dead letter"),
         fmt::format(
             "see zkr queue status {} --dead, and then zkr queue retry; zkr queue discard deletes the tasks for good",
             word));
  }
  if (const auto open = now.ready + now.running + now.delayed; open > 0 && now.workers == 0) {
    warn("no_worker", fmt::format("has {} and no worker", counted(open, "unfinished task")),
         fmt::format("start a worker, for example zkr queue work {} -- COMMAND", word));
  } else if (const auto stalled = queue.stalled_ms(now_ms); stalled >= stuck_queue_ms) {
    warn("queue_stuck",
         fmt::format("has {}, but no worker has taken one for {}", counted(now.ready, "ready task"),
                     rough_duration(stalled)),
         fmt::format("see zkr who {}; stop the workers that hang and give them a --time-limit, or add workers", word));
  }
  return found;
}

result<lock_status> read_queue_workers(client& with, const std::string& path) {
  const recipes::tasks::layout at(path);
  lock_status found{.recipe = recipes::tasks::recipe, .contenders = {}, .unknown = {}};
  const auto claims = read_queue_directory(with, at.taken);
  if (!claims) return claims.error();
  const auto idle = read_queue_directory(with, at.idle);
  if (!idle) return idle.error();
  const auto workers = read_queue_directory(with, at.workers);
  if (!workers) return workers.error();
  std::map<std::string_view, const node*> by_key;
  for (const auto& one : *workers) by_key[recipes::tasks::worker_key(node_name(one.path))] = &one.node;

  const auto add = [&](read_node one, std::string_view key, contender_status::state now) {
    if (const auto worker = by_key.find(key); worker != by_key.end()) {  // A dead worker has no entry.
      one.node.data = worker->second->data;
      one.node.stat.ephemeral_owner = worker->second->stat.ephemeral_owner;
    }
    found.contenders.push_back({now, contender_status::mode::task, std::move(one.path), std::move(one.node)});
  };
  for (const auto& one : *claims) {
    const auto claim = recipes::tasks::claim_name::parse(node_name(one.path));
    claim ? add(one, claim->worker, contender_status::state::holds) : found.unknown.push_back(one.path);
  }
  for (const auto& one : *idle) {
    const auto name = node_name(one.path);
    add(one, name.substr(0, name.find('.')), contender_status::state::waits);
  }
  return found;
}

}  // namespace zkr::cli
