#pragma once

#include <map>
#include <memory>
#include <string>

#include "client/calls/own_call.hpp"
#include "client/calls/reply.hpp"
#include "client/session/stray_search.hpp"
#include "zkrecipes/client_options.hpp"

namespace zkr::detail {

/// The part of the core that tracks which ephemeral znodes the session owns, by observing the requests and replies.
///
/// The ledger keeps the total size of their paths within `max_ephemeral_bytes`. Apache ZooKeeper 3.6 and later log the end of a
/// session as one transaction with all of these paths, and cannot read that transaction if it is too large (ZOOKEEPER-4306). The
/// ledger also has stray_search delete the znodes that recipes no longer use. That search runs after a reconnect, and once per
/// session timeout after a recipe's create has lost its reply. A znode belongs to a recipe if an internal call has created it. The
/// exception is the application's own part of a recipe's transaction (call::of_application).
class ephemeral_ledger {
 public:
  enum class admission : std::uint8_t { send, wait };

  ephemeral_ledger(effects& out, const client_options& options, std::size_t chroot_bytes);

  /// Reserves room for the znodes that a call creates. The call may have to wait for a recount, or fail with `too_large`.
  [[nodiscard]] result<admission> admit(call& one);
  /// Frees the room that admit() has reserved, and returns its size.
  std::size_t release(call& one) noexcept;
  /// @param last_zxid The highest zxid of the replies before this one.
  void on_reply(call& one, const call_reply& reply, std::int64_t last_zxid);
  /// Records a commit on this connection. From now on, reads show every create that the servers have applied so far.
  void on_commit() noexcept { creates_in_doubt_ = false; }
  /// While this is true, the core sends only urgent calls. Even calls that create nothing wait, to keep the order of requests.
  [[nodiscard]] bool holds_queue() const noexcept { return budget_.recounting() || strays_.needs_silence(); }

  /// Whether the end of the session would delete a znode, as far as the client can tell.
  [[nodiscard]] bool may_own_znodes() const noexcept { return budget_.may_own_any(); }

  /// The session comes from another process, and may already own znodes.
  void session_inherited() noexcept { budget_.session_resumed(); }
  /// The core calls this after a reconnect, and for core_timer::stray_search.
  void search_for_strays();
  void disconnected();
  void session_over();

  /// A recipe has found this sequential znode after a lost reply, and uses it.
  void adopt(std::string_view path);
  /// Records that a recipe will not use the znodes that may still result from creates whose replies were lost. `creates` is
  /// the number of those creates, and `name` is their path or prefix.
  void disown(std::string_view name, std::int64_t creates);

  /// Overwrites a part of a random UUID with digits that identify this client.
  void mark(std::string& uuid) { recipe_znodes_.mark(uuid); }

 private:
  using answer_receiver = unique_function<void(const ephemeral_query&, const ephemeral_answer&)>;

  struct lost_creates {
    std::int64_t count = 0;
    /// The path of a uniquely named znode that the same transaction creates, if any. Only this marker znode proves that the
    /// transaction was applied. The other znode could also come from an earlier, delayed create.
    std::string marker;
  };

  void count_create(const wire::create_request& create, bool is_of_recipe, const wire::create_reply* made,
                    std::int64_t last_zxid);
  void count_deletion(const call& by, std::string_view path, errc code);
  void count_read(const call& one, const call_reply& reply);
  void resolve(std::string_view path);

  [[nodiscard]] std::shared_ptr<own_call> make_question(const ephemeral_query& asked, answer_receiver then);
  void continue_recount();
  void continue_stray_search();
  void on_stray_answer(const ephemeral_query& asked, const ephemeral_answer& found);

  effects& out_;
  const std::size_t limit_;
  ephemeral_budget budget_;
  recipe_znodes recipe_znodes_;
  stray_search strays_{budget_, recipe_znodes_};
  bool creates_in_doubt_ = false;   ///< An ephemeral create has lost its reply since the last commit.
  bool expects_late_copy_ = false;  ///< A recipe's create has lost its reply in this session.
  /// The creates whose replies were lost, by path, if a recipe still wants the znode. The servers may yet apply such a
  /// create, so the path stays in the budget even if a read does not find the znode.
  std::map<std::string, lost_creates, std::less<>> unresolved_;
};

}  // namespace zkr::detail
