#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "zkrecipes/node.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::recipes {

/// The evidence of a transaction on one znode, which lasts until another transaction overwrites it.
struct commit_trace {
  std::string path;
  bool of_children = false;  ///< It created a sequential child of the znode, or deleted a child.
  std::string data = {};     ///< Otherwise, the data that it wrote last.

  /// Returns true if the transaction with this zxid has left this trace on `found`.
  [[nodiscard]] bool is_on(const node& found, std::int64_t zxid) const {
    return of_children ? found.stat.pzxid == zxid : found.stat.mzxid == zxid && found.data == data;
  }
};

/// Returns the traces of all operations of a transaction but the last, which writes the marker.
[[nodiscard]] std::vector<commit_trace> traces_before_marker(const transaction& writes);

/// Whether the server appends a sequence number to the znode's name.
[[nodiscard]] bool is_sequential(create_mode mode) noexcept;

/// Whether the reason for the end of a grant concerns only its znode or its lease, so that a new znode may succeed.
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
  /// Ends the write if its witness was deleted with the session.
  void end_with_session();
  void send_no_more() noexcept { repeats_ = is<remove_node>(); }
  /// The machine has left the state that waited for the result.
  void abandon();

  [[nodiscard]] bool is_done() const noexcept { return done_; }
  [[nodiscard]] bool is_awaited() const noexcept { return awaited_; }
  /// Whether the witness is an ephemeral znode of our session.
  [[nodiscard]] bool is_ephemeral() const;

 private:
  template <typename Operation>
  [[nodiscard]] bool is() const noexcept {
    return std::holds_alternative<Operation>(what_);
  }
  /// Returns the path of the znode that shows whether the write was applied.
  [[nodiscard]] const std::string& witness() const;
  /// The mode in which the write creates its witness. It is unset if the witness already exists.
  [[nodiscard]] std::optional<create_mode> creation() const;

  /// The data that a transaction writes to its marker.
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
  /// `data` is null if the marker's data was not read.
  void judge_commit(const result<stat_t>& found, const std::string* data);
  /// Reads the znodes of `traces_` one by one, and succeeds if each shows the transaction that wrote the marker.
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
  const tag flight_;  ///< Shared by the write's own requests and its followers, which are the machine's reads after it.
  std::vector<commit_trace> traces_;  ///< Those that check_traces() has yet to find.
  const bool name_is_unique_;         ///< Whether the witness's name contains the machine's UUID.
  const bool marker_data_is_unique_;
  bool awaited_ = true;
  bool repeats_ = true;
  bool done_ = false;
  bool needs_parents_ = false;
  bool session_has_ended_ = false;
  int lost_attempts_ = 0;       ///< The servers can apply each of them for as long as its session lives.
  bool was_confirmed_ = false;  ///< The server has replied that it has applied an attempt.
  /// The rejection of a retry. It counts only if the next look() finds no lost attempt applied.
  std::unique_ptr<error> rejection_;
};

}  // namespace zkr::recipes
