#pragma once

#include <functional>
#include <string>
#include <vector>

#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes::partitions {

/// The base class of a group's state machines. An event handler only records the work to do, and calls proceed(). The
/// machine runs one job at a time. All work that arrives during a job is batched into later jobs.
class group_machine : public settled_machine {
 protected:
  /// A znode or a list of children that the machine follows with one-shot watches.
  struct followed {
    bool stale = true;
    bool watched = false;
  };

  explicit group_machine(const std::string& root) : settled_machine(group_recipe, root), paths_{root} {}

  /// Starts a job, which must end with job_done() or retry_later(). Returns false if there is nothing to do.
  virtual bool start_job() = 0;
  /// Receives the error of a job that will be retried. It reports the error, unless the previous error had the same code.
  virtual void on_trouble(const error& why);

  /// Starts the first job of a session, after a write barrier that brings the server up to date.
  void begin_jobs();
  void proceed();
  /// Like proceed(), for an event that usually comes in a burst. It waits 1 ms, so that the burst shares one job.
  void proceed_soon();
  void job_done();
  void retry_later(const error& why);

  /// Reads a znode and watches it. `then` receives null if the znode does not exist.
  void follow(const std::string& at, followed& state, std::function<void(const node*)> then);
  void follow_children(const std::string& at, followed& state, std::function<void(const child_list&)> then);
  /// Reads the znodes in `all`, which must not be empty, and passes them to `then`. An entry is empty if its znode is
  /// missing, or if its read has failed and `skips(index, error)` returns true. After any other error, `failed` is called
  /// instead, and the job is retried.
  void read_all(const std::vector<std::string>& all, std::function<void(std::vector<std::optional<node>>&)> then,
                std::function<void()> failed, std::function<bool(std::size_t, const error&)> skips = {});

  [[nodiscard]] const group_paths& paths() const noexcept { return paths_; }

 private:
  reaction<watch_event_type> on_change_of(followed& state);

  const group_paths paths_;
  bool busy_ = true;
  errc reported_ = errc::ok;
};

}  // namespace zkr::recipes::partitions
