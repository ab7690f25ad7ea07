#include "zkrecipes/recipes/barrier.hpp"

#include "recipes/barrier/barrier_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/ownership.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr {
namespace {

using recipes::barrier_machine;

/// The root is always there: nobody would ever pass.
error no_barrier() {
  return error(errc::invalid_path, "barrier", "/",
               "path: the root znode cannot be a barrier, because it cannot be deleted");
}

/// `done` on the client's inner strand, or within this call.
void begin_wait(const operations& client, const std::string& path, handler<void> done, call_options wait) {
  if (auto valid = check_path(path); !valid) return done(std::move(valid).error());
  if (path == "/") return done(no_barrier());
  if (client.session().state == session_state::closed) return done(error(errc::closed, "barrier", path));
  recipes::run_machine(client, std::make_unique<barrier_machine>(path), std::move(done), std::move(wait));
}

/// `answer`, unless it only says that all is as it was to become.
template <typename T>
result<void> unless(errc harmless, const result<T>& answer) {
  if (answer || (answer.error().code() == harmless && answer.error().outcome() == outcome::not_applied)) return {};
  return answer.error();
}

}  // namespace

barrier::barrier(operations client, barrier_options options)
    : client_share_(detail::take_share(client)), client_(std::move(client)), options_(std::move(options)) {}

result<void> barrier::set(call_options wait) {
  if (options_.path == "/") return no_barrier();
  // Late copy: It can undo a later lift. Reading a guard first would reorder pipelined calls.
  return unless(errc::node_exists, create_with_parents(client_, options_.path, {}, {.acl = options_.acl},
                                                       {.acl = options_.parent_acl}, std::move(wait)));
}

void barrier::async_set(handler<void> done, call_options wait) {
  if (options_.path == "/") return recipes::on_handlers(client_, std::move(done))(no_barrier());
  // Late copy: It can undo a later lift. Reading a guard first would reorder pipelined calls.
  async_create_with_parents(
      client_, options_.path, {}, {.acl = options_.acl}, {.acl = options_.parent_acl},
      [done = std::move(done)](const result<created>& made) mutable { done(unless(errc::node_exists, made)); },
      std::move(wait));
}

result<void> barrier::lift(call_options wait) {
  // Late copy: It can undo a later set. Reading a guard first would reorder pipelined calls.
  return unless(errc::no_node, client_.remove(options_.path, any_version, std::move(wait)));
}

void barrier::async_lift(handler<void> done, call_options wait) {
  // Late copy: It can undo a later set. Reading a guard first would reorder pipelined calls.
  client_.async_remove(
      options_.path, any_version,
      [done = detail::sharing(client_, std::move(done))](const result<void>& gone) mutable {
        done(unless(errc::no_node, gone));
      },
      std::move(wait));
}

result<void> barrier::wait(call_options wait) {
  return recipes::block_on<void>(client_, "barrier", [&](handler<void> done) {
    begin_wait(client_, options_.path, std::move(done), std::move(wait));
  });
}

void barrier::async_wait(handler<void> done, call_options wait) {
  begin_wait(client_, options_.path, recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

}  // namespace zkr
