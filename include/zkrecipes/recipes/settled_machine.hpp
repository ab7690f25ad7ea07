#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/reaction.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::recipes {

/// A machine that is told only what holds. This class repeats what was not applied, finds out what became of a write whose
/// reply was lost, and removes what was created for a caller who has given up. docs/own_recipe.md shows one.
///
/// A derived class has begin(), and names with each request the function that takes the answer. Protected functions may be
/// called from begin(), from the `on_` functions and from reactions only.
class settled_machine : public machine {
 public:
  settled_machine(const settled_machine&) = delete;
  settled_machine& operator=(const settled_machine&) = delete;
  ~settled_machine() override;

  void on(const event& what, context& with, actions& out) final;
  void on_message(const std::any& what, context& with, actions& out) final;
  [[nodiscard]] std::string_view state_name() const noexcept final { return state_; }
  /// The error for a caller whose wait ends now: with outcome::unknown after may_have_written().
  [[nodiscard]] error interruption(errc code, std::string detail = {}) const;

 protected:
  /// @param recipe  for errors; a literal.
  /// @param path    for errors and fences.
  settled_machine(std::string_view recipe, std::string path);

  // ---- what happens ----

  /// There is a session: the first, or the next, in which nothing of the former is left. Not called where a `_once` write
  /// has outlasted the former: its answer comes instead.
  virtual void begin() = 0;
  /// The session is over. Its requests, watches and timers are forgotten.
  virtual void on_session_over();
  /// The caller has given up, or the holder has released; a grant has been ended. Once.
  virtual void on_cancel() { end(); }
  virtual void on_grant_given() {}
  /// The lease has run out, or the grant's check has failed. Unless is_over(), another node may do better.
  virtual void on_grant_ended() { end(); }
  /// share_grant() was called: answer with emit_downgraded.
  virtual void on_downgrade() {}
  virtual void on_suspended() {}
  virtual void on_reconnected() {}
  /// driver::tell() was called.
  virtual void on_told(const std::any& /*what*/) {}
  /// The last call. It may ask for nothing.
  virtual void on_end() {}

  // ---- states ----

  /// Begins a state, named by a literal. The answers, watches and timers of the former one are forgotten.
  void enter(std::string_view state);
  /// The same, but nothing is forgotten.
  void go_on(std::string_view state) noexcept { state_ = state; }

  // ---- requests ----

  /// Sends a read, or a write that does no harm when it is applied twice, until the server answers.
  /// @param changed  for the one-shot watch that the read leaves.
  template <typename Operation>
  void ask(Operation what, on_answer<Operation> then, reaction<watch_event_type> changed = {}) {
    send(next_flight(), std::move(what), std::move(then.call_), std::move(changed.call_));
  }
  /// The same for a read that sees the effect of the request before it, however often that one has to be sent.
  template <typename Operation>
  void ask_behind(Operation what, on_answer<Operation> then, reaction<watch_event_type> changed = {}) {
    send(last_flight(), std::move(what), std::move(then.call_), std::move(changed.call_));
  }
  /// Sends a fence, for ask_behind(): what those reads do not show of earlier writes will never come.
  void fence_off() { send_fence(next_flight(), path_); }
  /// A write that none of the `_once` functions can recognise. Where its reply is lost, `in_doubt` is called instead of
  /// `then`, and has to look for it behind a fence.
  template <typename Operation>
  void write(Operation what, on_answer<Operation> then, reaction<> in_doubt) {
    send(next_flight(), std::move(what), std::move(then.call_), std::move(in_doubt.call_)).lost = if_lost::look;
  }
  /// Creates a directory and its parents, for the request that follows. Where that one says no_node again, ask why_missing().
  void make_directory(std::string_view directory, const directory_options& how);
  /// Why make_directory() has failed; unset where another try may do.
  [[nodiscard]] std::optional<error> why_missing(std::string_view directory) const;

  /// For how long a timer runs, at most.
  enum class lasting : std::uint8_t { state, session };
  /// Starts a timer. @return what stop() takes.
  tag after(duration time, reaction<> then, lasting how_long = lasting::state);
  void stop(tag timer);

  // ---- settled writes ----
  //
  // Each is applied once at most. After a lost reply its work is recognised as idempotent.hpp says; where others have made
  // that impossible, the refusal has outcome::unknown. A write to a persistent node outlasts the session. After
  // on_cancel() only removals are sent again: other writes that were not applied are answered with `cancelled`.

  /// Creates a node. The name of a sequential node must be nobody else's, the data of a persistent one likewise: put uuid()
  /// into them. Where the machine leaves its state before the answer, the node is removed again.
  /// @param parents  how to make missing ones; unset: no_node.
  void create_once(create_node what, on_answer<create_node> then,
                   std::optional<directory_options> parents = std::nullopt);
  /// Replaces a node's data, unless somebody has done so since `seen`.
  void set_once(std::string path, std::string data, const stat_t& seen, on_answer<set_data> then);
  /// Removes a node, unless its data were changed since `seen`; also where the machine leaves its state. no_node with
  /// outcome::unknown: it is gone, perhaps by this very write.
  void remove_once(std::string path, const stat_t& seen, on_answer<remove_node> then);
  /// Commits a transaction whose last operation creates (not sequentially) or sets its *receipt*: a node that nobody else
  /// writes. After a lost reply only the last result is filled in. An ephemeral receipt goes with its session: session_lost
  /// with outcome::unknown.
  /// @param seen  of a receipt that is set.
  void commit_once(transaction writes, on_answer<commit> then, const stat_t& seen = {});
  /// Removes an ephemeral node whose name nobody else can have, for as long as that takes. Only the end waits for it.
  void discard(std::string path);
  /// The same for a node on which the grant rests: where it was gone already, the holder is told ownership_lost.
  void give_back(std::string path);

  // ---- grants ----

  /// The state is "granting", and "held" from on_grant_given() on.
  void ask_for_grant(take_grant what);
  /// Ends the grant on this side, if there is one.
  void drop_grant();
  /// Whether a grant may be near.
  void keep_warm(bool on);
  [[nodiscard]] bool holds_grant() const noexcept { return has_grant_ && was_granted_; }
  [[nodiscard]] bool was_granted() const noexcept { return was_granted_; }

  // ---- the end ----

  /// Ends the machine as soon as all removals are done. Without a verdict it says emit_released after a grant, else
  /// emit_failed, with the first reason that was blamed.
  void end();
  /// Says the verdict, unless one has been said.
  void conclude(emit verdict);
  /// conclude() and end().
  void succeed(emit verdict = {.what = 1});
  /// Notes a reason for the end; the first one counts.
  void blame(error why);
  /// blame() and end().
  void fail(error why);
  /// Whether nothing new is to be begun: a grant was given, a verdict said, or a reason blamed.
  [[nodiscard]] bool is_over() const noexcept { return was_granted_ || concluded_ || problem_ != nullptr; }
  [[nodiscard]] bool has_concluded() const noexcept { return concluded_; }
  [[nodiscard]] std::optional<error> blamed() const;
  /// From now on a caller who gives up is told outcome::unknown. set_once(), remove_once() and commit_once() call it.
  void may_have_written() noexcept { has_written_ = true; }

  // ---- the surroundings ----

  /// An action that has no function here: emit, suspend_check, move_grant.
  void act(action&& what);
  /// Tells the client's observer of a problem that no caller waits for.
  void report(error problem) { act(emit{.what = emit_report, .problem = std::move(problem)}); }
  /// An error under the recipe's name and path.
  [[nodiscard]] error own_error(errc code, std::string detail = {}) const;
  [[nodiscard]] error own_error(const error& why) const { return own_error(why.code(), why.detail()); }
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] std::int64_t session_id() const noexcept;
  [[nodiscard]] std::string uuid() const;

 private:
  class settled_write;
  struct discarded;
  using callback = std::function<void(machine&, const event&)>;
  enum class if_lost : std::uint8_t { repeat, look, tell };
  enum class life : std::uint8_t { idle, running, ending, ended };
  /// A request, the watch that it has left, or a timer.
  struct awaited {
    std::unique_ptr<operation> what = nullptr;  ///< Until it is answered, of what may be sent again as it is.
    callback then = {};
    callback otherwise = {};  ///< For the watch of a read, or the lost reply of a write.
    tag flight = 0;           ///< Common to requests that are sent again together; 0: a timer.
    if_lost lost = if_lost::repeat;
    lasting lasts = lasting::state;
    bool unanswered = false;
    bool held_back = false;  ///< Not sent: the write before it is being looked for.
  };
  using awaited_by_tag = std::map<tag, awaited>;

  void dispatch(const event& what);
  void begin_session();
  void end_session();
  void give_up(errc why);
  void lose_grant(const error& why);
  void close();
  void finish_event();
  [[nodiscard]] bool release_is_unconfirmed() const noexcept;

  [[nodiscard]] tag next_flight() const noexcept { return last_tag_ + 1; }
  [[nodiscard]] tag last_flight() const;
  awaited& send(tag flight, operation&& what, callback&& then, callback&& otherwise = {});
  /// `then` is told of a lost reply too.
  awaited& send_unrepeated(tag flight, operation&& what, callback&& then);
  awaited& send_fence(tag flight, std::string path);
  void send_anew(tag which);
  [[nodiscard]] std::vector<tag> flight_around(awaited_by_tag::const_iterator one) const;
  [[nodiscard]] std::vector<tag> whole_flight(tag flight) const;
  void take_reply(const event& what);
  void deliver(tag which, const event& what);
  void wake(tag which, const event& what);
  void forget(lasting up_to);
  void remove_until_gone(const std::shared_ptr<discarded>& one);

  const std::string_view recipe_;
  const std::string path_;
  std::string_view state_ = "idle";
  context* with_ = nullptr;  // during an event, as the next
  actions* out_ = nullptr;
  awaited_by_tag awaited_;
  std::list<settled_write> writes_;
  std::vector<error> refused_directories_;
  std::unique_ptr<error> problem_;
  tag last_tag_ = 0;
  std::uint32_t discarding_ = 0;
  std::uint32_t giving_back_ = 0;  // of those
  life life_ = life::idle;
  bool has_session_ = false;
  bool session_ends_ = false;  // a reply has said so: later ones count for nothing
  bool has_containers_ = true;
  bool has_grant_ = false;  // asked for, or given
  bool was_granted_ = false;
  bool warm_ = false;
  bool gave_up_ = false;
  bool concluded_ = false;
  bool has_written_ = false;
};

}  // namespace zkr::recipes
