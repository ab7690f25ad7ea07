#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "recipes/work_queue/worker_registration.hpp"

namespace zkr::recipes::tasks {

/// The part of a worker that follows up on a transaction that claims tasks. It finds out whether the transaction was applied,
/// reads the data of the claimed tasks, and hands the tasks to the application's pending take() calls.
class claim_delivery : public worker_registration {
 protected:
  using worker_registration::worker_registration;

  /// How many tasks the next transaction should claim.
  [[nodiscard]] std::size_t wanted() const;
  /// Returns an even number that this worker has not used; see is_assignment().
  [[nodiscard]] std::uint64_t next_serial() { return serial_ += 2; }

  /// Starts an empty set of claims.
  void plan_claims();
  void add_claim(task_ref task);
  [[nodiscard]] std::size_t claim_count() const { return claims_.size(); }
  [[nodiscard]] std::string first_claim() const { return path_of(claims_.front()); }
  /// Adds the creation of the claims to the transaction that is about to be sent.
  void create_claims(transaction& writes);
  /// Sends the reads for the first `count` claimed tasks, right after the claim transaction. When the transaction's reply
  /// arrives, the caller must store it in `written_` and call count_reply(). Once all replies have arrived, the tasks are
  /// delivered. If the transaction has failed, `on_failed` gets its error instead.
  void read_ahead(std::size_t count, std::function<void(const error&)> on_failed);
  void count_reply();
  /// Handles a lost reply to the claim transaction. Delivers the tasks if the first claim's znode exists.
  void resolve_claims();
  void claimed_nothing();

  void forget_session() override;
  void on_end() override;

  result<stat_t> written_ = error(errc::no_node);  ///< The stat of a znode that the transaction has written.
  time_point written_at_;                          ///< When the transaction was sent, or when it succeeded.
  std::vector<assignment> assigned_;               ///< What the transaction assigns to other workers.

 private:
  [[nodiscard]] std::string path_of(const claim_record& one) const { return at().taken + '/' + one.name.text(); }
  void read_tasks(std::int64_t token, const leader_clock& clock);
  void read_task(claim_record& one);
  void hand_out();

  std::uint64_t serial_ = 0;
  std::vector<claim_record> claims_;
  std::vector<std::optional<std::string>> read_ahead_;  // The data of `claims_` that came with the transaction.
  queue_calls claimers_;                                // The take() calls that were pending when the claims were sent.
  std::function<void(const error&)> on_failed_;
  std::size_t unread_ = 0;  // The replies that the current step still waits for.
};

}  // namespace zkr::recipes::tasks
