#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "zkrecipes/node.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::recipes {

/// A change that a transaction has made to one znode. A read can detect the change until another transaction overwrites it.
struct commit_trace {
  std::string path;
  bool of_children = false;  ///< The transaction created a sequential child, or deleted a child.
  std::string data = {};     ///< If `of_children` is false, the znode's data after the transaction.

  /// Whether `found` shows that the transaction with this zxid has made this change.
  [[nodiscard]] bool is_on(const node& found, std::int64_t zxid) const {
    return of_children ? found.stat.pzxid == zxid : found.stat.mzxid == zxid && found.data == data;
  }
};

/// Returns the changes by which a read can recognize a transaction. It omits the last operation, which writes the marker znode.
[[nodiscard]] std::vector<commit_trace> traces_before_marker(const transaction& writes);

/// Whether the server appends a sequence number to the znode's name.
[[nodiscard]] bool is_sequential(create_mode mode) noexcept;

/// Whether a grant has ended only because of its znode or its lease, so that the recipe may try again with a new znode.
[[nodiscard]] bool is_retryable_loss(const error& grant_ended) noexcept;

/// One write that is applied at most once. settled_write.cpp has the steps, and docs/design/settled.md has the table.
class settled_machine::settled_write {
 public:
  settled_write(settled_machine& of, operation what, const stat_t& seen, callback then,
                std::optional<directory_options> parents = std::nullopt);

  void attempt();
  void look();
  /// The session has ended, so no reply to its requests will come.
  void pause();
  /// Ends the write if the znode that would show its outcome was deleted with the session.
  void end_with_session();
  void send_no_more() noexcept { repeats_ = is<remove_node>(); }
  /// The machine has left the state that waited for the result.
  void abandon();

  [[nodiscard]] bool is_done() const noexcept { return done_; }
  [[nodiscard]] bool is_awaited() const noexcept { return awaited_; }
  /// Whether witness(), the znode that shows the write's outcome, is an ephemeral znode of our session.
  [[nodiscard]] bool is_ephemeral() const;

 private:
  template <typename Operation>
  [[nodiscard]] bool is() const noexcept {
    return std::holds_alternative<Operation>(what_);
  }
  /// Returns the path of the znode that shows whether the write was applied.
  [[nodiscard]] const std::string& witness() const;
  /// Returns the mode in which the write creates the znode at witness(), or nothing if the write does not create that znode.
  [[nodiscard]] std::optional<create_mode> creation() const;

  /// The data that a transaction's last operation writes to the marker znode.
  [[nodiscard]] const std::string& marker_data() const;
  /// Whether `text` contains the machine's latest UUID.
  [[nodiscard]] bool has_own_uuid(const std::string& text) const;

  /// Whether a read after a lost reply could distinguish this write from the same write by another client.
  [[nodiscard]] bool is_recognizable() const;

  [[nodiscard]] operation as_request() const;
  template <typename Operation>
  void send(Operation what, on_answer<Operation> then);
  void hold_back_followers();
  void send_followers();

  void on_written(settled<reply_value> written);
  void on_listed(settled<child_list> directory);
  void judge_create(settled<node> found);
  void judge_set(settled<node> found);
  void judge_remove(settled<stat_t> found);
  void look_at_marker();
  /// Decides from the marker znode whether the transaction was applied. `data` is null if only the stat was read.
  void judge_commit(const result<stat_t>& found, const std::string* data);
  /// Reads the transaction's other znodes (`traces_`). Succeeds if each was changed at the same zxid as `marker`.
  void check_traces(const stat_t& marker);

  void again();
  void on_missing();
  [[nodiscard]] outcome outcome_if_missing() const;
  void account_for_lost_attempts(const result<reply_value>& value);
  void leave_open(int attempts);
  void refuse(errc code, outcome how, std::string detail = {});
  void fail_as_unknown(const error& why) { refuse(why.code(), outcome::unknown, why.detail()); }
  void answer(result<reply_value> value);
  void undo(const created& made);

  settled_machine& of_;
  const operation what_;
  const stat_t seen_;
  const callback then_;
  const std::optional<directory_options> parents_;
  const tag flight_;                  ///< Groups the write's own requests with the ask_behind() reads after it.
  std::vector<commit_trace> traces_;  ///< The changes that check_traces() has yet to verify.
  const bool name_is_unique_;         ///< Whether the path witness() contains the machine's UUID.
  const bool marker_data_is_unique_;
  bool awaited_ = true;
  bool repeats_ = true;
  bool done_ = false;
  bool needs_parents_ = false;
  bool session_has_ended_ = false;
  int lost_attempts_ = 0;       ///< Attempts without a reply. Each may be applied while its session lives.
  bool was_confirmed_ = false;  ///< The server has replied that it has applied an attempt.
  /// The server's rejection of a retry. It becomes the result only if look() then finds that no lost attempt was applied.
  std::unique_ptr<error> rejection_;
};

}  // namespace zkr::recipes
