#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "recipes/work_queue/task_machine.hpp"

namespace zkr::recipes::tasks {

/// What became of a shared transaction. Each of its claims' machines receives this as a message.
enum class shared_outcome : std::uint8_t { applied, not_applied, unknown };

/// Finishes tasks that have no writes of their own. Those that arrive while a transaction is in flight share the next one. Only
/// the client's inner strand uses it.
class shared_finish : public std::enable_shared_from_this<shared_finish> {
 public:
  struct member {
    std::string claim_path;
    std::int64_t task_id = 0;
    std::int64_t session_id = 0;
    std::weak_ptr<driver> receiver;
  };

  explicit shared_finish(std::shared_ptr<const queue_setup> setup) : setup_(std::move(setup)) {}
  void add(member one);

 private:
  void send();

  const std::shared_ptr<const queue_setup> setup_;
  std::deque<member> waiting_;
  bool in_flight_ = false;
};

}  // namespace zkr::recipes::tasks
