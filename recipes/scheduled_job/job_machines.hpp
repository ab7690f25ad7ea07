#pragma once

#include <functional>
#include <memory>
#include <string>

#include "recipes/scheduled_job/job_history.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

// The steps that the holder of a job's lock takes. PROTOCOL.md describes them.
namespace zkr::recipes {

/// Reads the history, changes it and writes it back, provided that the lock is still held. It succeeds if the changed
/// history is stored.
class job_update_machine final : public settled_machine {
 public:
  struct settings {
    std::string path;   ///< The job's path.
    transaction fence;  ///< Contains only the `only_while` of the lock. It is empty for an operator's request.
    acl_list acl = {};  ///< For the history, if it has to be created.
    /// If set, the machine first reads the server's clock. It calls `read_clock` before sending the request, and later passes
    /// the server's time to the function that `read_clock` has returned.
    std::function<std::function<void(job_time)>()> read_clock = {};
    std::function<job_history(job_history)> change = {};  ///< Called again after a conflict.
  };

  explicit job_update_machine(settings with);

 private:
  void begin() override;
  void on_session_over() override;
  void read_history();
  void on_history(settled<node> found);
  void write_history(const job_history& stored, std::optional<std::int32_t> version);
  void on_written(settled<committed> written);

  const settings with_;
  std::string written_;  // the data of our write, once it has been sent
};

/// Reads the history. The machine's result is the znode's data, or "[]" if there is no history.
class job_read_machine final : public settled_machine {
 public:
  /// @param until  If set, the machine watches the history until this function returns true for the data.
  explicit job_read_machine(const std::string& job, std::function<bool(std::string_view)> until = {})
      : settled_machine("scheduled_job", job_history_path(job)), until_(std::move(until)) {}

 private:
  void begin() override;
  void on_history(settled<node> found);

  const std::function<bool(std::string_view)> until_;
};

}  // namespace zkr::recipes
