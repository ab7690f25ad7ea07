// Functions that the library cannot accept. warnings_test.py compiles this file; nothing runs it.
//
// A line that ends in `// fails: TEXT` must produce exactly one error, which contains TEXT.
#include <coroutine>
#include <functional>
#include <memory>
#include <system_error>
#include <zkrecipes/recipes/claim_election.hpp>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/recipes/membership.hpp>
#include <zkrecipes/recipes/partition_group.hpp>
#include <zkrecipes/recipes/scheduled_job.hpp>
#include <zkrecipes/recipes/settled_machine.hpp>
#include <zkrecipes/recipes/work_queue.hpp>

// clang-format off
// NOLINTBEGIN: these mistakes are deliberate.
struct task {
  struct promise_type {
    task get_return_object() { return {}; }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() {}
  };
};
task lead(zkr::leadership) { co_return; }

void mistakes(zkr::operations& client, zkr::leader_election& election, zkr::claim_election& claims, zkr::membership& group,
              zkr::partition_group& partitions, zkr::work_queue& queue) {
  auto move_only = [own = std::make_unique<int>()](auto&) {};
  auto other_move_only = [own = std::make_unique<int>()](auto&) { return zkr::work_outcome::done; };
  election.async_run(lead, {});  // fails: start a coroutine
  claims.async_run([](zkr::leadership) -> task { co_return; }, {});  // fails: start a coroutine
  (void)election.run([&](zkr::leadership&) { return client.set("/a", ""); });  // fails: must return void
  (void)claims.run([](auto&) { return zkr::work_outcome::done; });  // fails: must return void
  client.async_get("/", [](zkr::result<zkr::node> got) { return got.has_value(); });  // fails: must return void
  (void)client.watch("/", [](const zkr::node_change&) -> task { co_return; });  // fails: start a coroutine
  (void)client.exists("/", {.watch = [](const zkr::watch_event&) { return 1; }});  // fails: must return void
  (void)group.observe([](const auto& change) { return change.events.size(); });  // fails: must return void
  (void)partitions.join({.on_assigned = [](zkr::partition) -> task { co_return; }});  // fails: start a coroutine
  (void)election.run(&zkr::leadership::held);  // fails: from a lambda
  (void)election.run(move_only);  // fails: std::move
  (void)queue.run(other_move_only);  // fails: std::move

  (void)election.run(std::ref(move_only));
  (void)election.run(std::move(move_only));
  (void)queue.run(std::move(other_move_only));
}

void without_outcome(zkr::operations& client, zkr::work_queue& queue, zkr::scheduled_job& job, zkr::partition_group& group,
                     std::function<void(zkr::claimed_task&)> stored) {
  (void)queue.run([](zkr::claimed_task&) {});  // fails: return zkr::work_outcome::done
  (void)job.run([](zkr::job_run&) {});  // fails: return zkr::work_outcome::done
  (void)group.run([](zkr::partition&) {});  // fails: return zkr::work_outcome::done
  (void)queue.run(stored);  // fails: return zkr::work_outcome::done
  (void)queue.run([](auto&) { return false; });  // fails: return zkr::work_outcome::done
  (void)queue.run([](auto&) { return zkr::result<bool>(false); });  // fails: return zkr::work_outcome::done
  (void)queue.run([](auto&) { return zkr::result<std::error_code>(std::error_code()); });  // fails: return zkr::work_outcome::done
  (void)queue.run([&](auto&) { return client.remove("/a"); });  // fails: return zkr::work_outcome::done
  (void)job.run([](auto&) { return 1; });  // fails: return zkr::work_outcome::done
  (void)job.run([](auto&) { return zkr::job_outcome::failed; });  // fails: return zkr::work_outcome::done
}
class careless_machine : public zkr::recipes::settled_machine {
  void begin() override {
    using namespace zkr::recipes;
    ask(set_data{"/a", ""}, {});  // fails: take only reads
    ask_behind(remove_node{"/a"}, {});  // fails: take only reads
    ask_lasting(operation(read_node{"/a"}), {});  // fails: take only reads
    ask(read_operation(read_node{"/a"}), {});
  }
};
// NOLINTEND
// clang-format on
