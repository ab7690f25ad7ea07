#include "recipes/work_queue/task_machine.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

void task_machine::create_layout(const std::function<void(std::optional<error>)>& then) {
  make_directory(parent_path(path()), {.acl = options().parent_acl});
  make_directory(path(), {.acl = options().acl});
  const auto persistent = mode(create_mode::persistent);
  transaction writes;
  writes.create(at().tasks, tail{1, static_cast<std::int64_t>(options().capacity)}.text(), persistent);
  writes.create(at().taken, head{}.text(), persistent);
  for (const auto* directory : {&at().later, &at().dead, &at().workers, &at().idle, &at().producers}) {
    writes.create(*directory, {}, persistent);
  }
  ask(commit{std::move(writes)}, [this, then](settled<committed> made) {
    if (made || made.is(errc::node_exists)) return then(std::nullopt);
    if (!made.is(errc::no_node)) return then(made.error());
    if (auto why = why_missing(path())) return then(std::move(why));
    create_layout(then);
  });
}

// Only the number of wake-ups depends on this order, so an exhausted sequence counter does no harm.
void task_machine::await_first(const std::string& own, const std::function<bool()>& wanted,
                               const std::function<void(std::optional<error>)>& then) {
  if (!wanted()) return;
  ask(list_children{std::string(parent_path(own))}, [this, own, wanted, then](settled<child_list> line) {
    if (!wanted()) return;
    if (!line) return then(line.error());
    const auto rank = [](std::string_view name) { return std::pair(name.substr(worker_key(name).size()), name); };
    const auto ours = node_name(own);
    if (std::find(line->names.begin(), line->names.end(), ours) == line->names.end()) {
      return then(error(errc::no_node, recipe, own));
    }
    const std::string* predecessor = nullptr;
    for (const auto& name : line->names) {
      if (rank(name) < rank(ours) && (predecessor == nullptr || rank(*predecessor) < rank(name))) predecessor = &name;
    }
    if (predecessor == nullptr) return then(std::nullopt);
    const auto again = [this, own, wanted, then] { await_first(own, wanted, then); };
    const auto on_read = [again, wanted, then](settled<node> found) {
      if (found.is(errc::no_node)) return again();
      if (!found && wanted()) then(found.error());
    };
    ask(read_node{join_path(parent_path(own), *predecessor), true}, on_read, again);
  });
}

error task_machine::damaged(const std::string& znode) const {
  return error(
      errc::data_inconsistency, recipe, znode,
      "the znode is missing or does not belong to a work queue; if " + path() +
          " has just been deleted, try again, because a producer may have created a new queue there; otherwise "
          "use another path, or stop all clients and save the tasks with zkr export before you delete it");
}

}  // namespace zkr::recipes::tasks
