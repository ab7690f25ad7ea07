#pragma once

#include <zkrecipes/recipes/machine.hpp>

// A custom recipe that uses only the public headers of zkrecipes. See docs/recipes/own_recipe.md.
namespace my {

/// Assigns a job at most once: among all processes that ever ask for the job, only one gets it.
///
/// The persistent znode `marker` holds a UUID that identifies the process that got the job. If that process dies before it
/// finishes the job, the job is not assigned again.
class once {
 public:
  /// @param marker  Path of the job's znode. Its parent must exist.
  once(zkr::operations client, std::string marker) : client_(std::move(client)), marker_(std::move(marker)) {}

  /// Asks for the job.
  ///
  /// @return  true if this call got the job, which is permanent; false if the job was already taken.
  /// @par Errors       After timed_out or cancelled, this call has not taken the job, but its marker may remain until the
  ///                   client can reach a server. no_node means that the parent does not exist. The other errors are
  ///                   no_auth, closed and would_deadlock.
  /// @par Blocking     Blocks until the server responds, for as long as `wait` allows.
  /// @par Cancellation Safe at any time, even if the reply to the marker's creation was lost.
  [[nodiscard]] zkr::result<bool> take(zkr::call_options wait = {});
  /// Asynchronous form of take(). `done` runs on the client's executor.
  void async_take(zkr::handler<bool> done, zkr::call_options wait = {});

 private:
  zkr::operations client_;
  std::string marker_;
};

}  // namespace my
