#include "kit/lock_break.hpp"

#include <memory>
#include <utility>

#include "client/core/access.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::detail {
namespace {

/// Reads the holder's znode again and again, and takes the step that is due. Every step may be repeated, so a lost reply
/// needs no handling of its own.
class lock_breaker final : public std::enable_shared_from_this<lock_breaker> {
 public:
  lock_breaker(operations client, break_request request, handler<break_result> done)
      : client_(std::move(client)), request_(std::move(request)), done_(std::move(done)) {}

  void poll() {
    if (request_.stop.stop_requested()) return finish(error(errc::cancelled, "break", request_.path));
    if (!is_claim()) return read_holder();
    // The epoch is read first: if the same leader is still there afterwards, that version belongs to its term.
    client_.async_get(request_.epoch_path, then<node>([this](result<node> epoch) {
                        if (!epoch) return retry_or_fail(epoch.error());
                        epoch_ = *std::move(epoch);
                        read_holder();
                      }));
  }

 private:
  using results = std::vector<transaction_result>;

  /// A version at which the holder's znode had the mark. While the znode keeps that version, it keeps the mark.
  struct standing_mark {
    std::int32_t version = 0;
    time_point since;
  };

  /// For writes that are repeated without a pause.
  static constexpr int most_attempts = 5;
  static constexpr duration poll_interval = std::chrono::milliseconds(100);
  /// For a znode whose mark has been erased, so that the holder is likely to find the next one.
  static constexpr duration short_poll_interval = std::chrono::milliseconds(10);

  template <typename T, typename Step>
  handler<T> then(Step step) {
    return [self = shared_from_this(), step = std::move(step)](result<T> reply) mutable { step(std::move(reply)); };
  }

  [[nodiscard]] bool is_claim() const noexcept { return !request_.epoch_path.empty(); }

  void read_holder() {
    client_.async_get(request_.path, then<node>([this](result<node> found) { on_holder(std::move(found)); }));
  }

  void on_holder(result<node> found) {
    is_readable_ = found.has_value();
    if (!found) {
      if (found.error().code() == errc::no_node) return on_gone();
      if (found.error().code() != errc::no_auth || is_claim()) return retry_or_fail(found.error());
      // An earlier break may have left the znode unreadable. A deletion needs a mark, even at the cost of the payload.
      if (request_.lease && !mark_) return write_mark(holder_ ? payload_of(*holder_) : "", std::nullopt);
      return take_step();
    }
    if (request_.czxid != 0 && found->stat.czxid != request_.czxid) return on_gone();
    request_.czxid = found->stat.czxid;
    holder_ = *std::move(found);
    // A persistent znode belongs to no session, so no lease rests on it.
    if (holder_->stat.ephemeral_owner == 0) return delete_znode();
    if (is_claim()) return stage_ ? take_step() : rewrite_epoch();
    if (!is_marked(*holder_)) return write_mark(payload_of(*holder_), holder_->stat.version);
    saw_mark(*holder_);
    take_step();
  }

  void take_step() {
    if (!stage_) return holder_ ? reach(break_stage::asked) : block();
    // Another break may have restored the ACL. (A super user can read the znode in any case.)
    if (stage_ == break_stage::blocked && is_readable_ && holder_->stat.aversion != blocked_aversion_) return block();
    const auto now = recipes::clock_now(client_);
    if (now - since_ < patience()) return wait();
    if (stage_ == break_stage::asked && !is_claim() && request_.may_block) return block();
    if (!request_.lease) return finish(break_result::unanswered);
    // The ACL does not stop a super user, so only the mark is certain to have ended the lease.
    if (is_claim() || (mark_ && now - mark_->since >= patience())) return delete_znode();
    (now - since_) / 2 < patience() ? wait() : finish(break_result::overwritten);
  }

  /// A session expires up to a tick after its timeout, and a running holder lets go within its timeout.
  [[nodiscard]] duration patience() const {
    const auto timeout = request_.lease ? *request_.lease : request_.longest_session();
    return timeout + timeout / 10;
  }

  /// Without a version, the write is unconditional.
  void write_mark(std::string_view payload, std::optional<std::int32_t> version) {
    was_erased_ = was_erased_ || stage_.has_value();
    mark_.reset();
    transaction writes;
    std::size_t at = 0;
    auto data = with_mark(payload);
    if (version) {
      at = recipes::set_at(writes, request_.path, data, *version);
    } else {
      writes.set(request_.path, data);
    }
    client_.async_commit(std::move(writes), then<results>([this, at, data](const result<results>& written) {
                           // A client that writes all the time must not keep the break from its next step.
                           if (!written && written.error().code() == errc::bad_version)
                             return !stage_ && ++conflicts_ < most_attempts ? poll() : take_step();
                           if (!written) return retry_or_fail(written.error());
                           const node marked{data, written->at(at).stat};
                           if (holder_) holder_ = marked;
                           saw_mark(marked);
                           take_step();
                         }));
  }

  void saw_mark(const node& znode) {
    if (!is_marked(znode) || (mark_ && mark_->version == znode.stat.version)) return;
    mark_ = standing_mark{znode.stat.version, recipes::clock_now(client_)};
  }

  void rewrite_epoch() {
    transaction writes;
    recipes::set_at(writes, request_.epoch_path, epoch_.data, epoch_.stat.version);
    client_.async_commit(std::move(writes), then<results>([this](const result<results>& written) {
                           written ? reach(break_stage::asked) : retry_or_fail(written.error());
                         }));
  }

  void block() {
    client_.async_get_acl(request_.path, then<acl_list>([this](result<acl_list> acl) {
                            acl ? remove_read_permission(*std::move(acl)) : retry_or_fail(acl.error());
                          }));
  }

  void remove_read_permission(acl_list acl) {
    auto unreadable = acl;
    for (auto& entry : unreadable) entry.perms &= ~perms::read;
    blocked_aversion_ = holder_ ? holder_->stat.aversion : -1;
    // Only the break that has seen the original ACL restores it.
    if (unreadable == acl) return reach(break_stage::blocked);
    ++blocked_aversion_;
    acl_ = std::move(acl);
    client_.async_set_acl(request_.path, std::move(unreadable), any_version,
                          then<void>([this](const result<void>& set) {
                            if (set) return reach(break_stage::blocked);
                            if (set.error().code() == errc::no_auth) acl_.reset();  // there is nothing to restore
                            retry_or_fail(set.error());
                          }));
  }

  /// Servers since 3.8.4 notify only clients that may read a znode, so the ACL is restored first.
  void delete_znode() {
    transaction removal;
    // The path of a claim may be the next leader's by now.
    if (is_claim()) recipes::set_at(removal, request_.epoch_path, epoch_.data, epoch_.stat.version);
    if (mark_) {
      recipes::remove_at(removal, request_.path, mark_->version);
    } else {
      removal.remove(request_.path);
    }
    restore_acl([this, removal = std::move(removal)]() mutable {
      client_.async_commit(std::move(removal), then<results>([this](const result<results>& removed) {
                             if (removed) return finish(break_result::deleted);
                             if (mark_ && removed.error().code() == errc::bad_version)
                               return finish(break_result::overwritten);
                             retry_or_fail(removed.error());
                           }));
    });
  }

  /// A writer of a shared_mutex may have become a reader under the same number, and then it still holds.
  void on_gone() {
    if (node_name(request_.path).find(writer_pattern) == std::string_view::npos) return done_(break_result::gone);
    request_.path.replace(request_.path.rfind(writer_pattern), writer_pattern.size(), reader_pattern);
    request_.czxid = 0;
    holder_.reset();
    mark_.reset();
    acl_.reset();
    stage_.reset();
    poll();
  }

  void reach(break_stage stage) {
    stage_ = stage;
    since_ = recipes::clock_now(client_);
    if (request_.on_stage) request_.on_stage(stage);
    wait();
  }

  void wait() {
    const auto& core = recipe_access::core(client_);
    auto& clock = core->runtime().clock();
    clock.schedule(clock.now() + (was_erased_ ? short_poll_interval : poll_interval),
                   [self = shared_from_this()] { recipes::run_handler(self->client_, [self] { self->poll(); }); });
  }

  [[nodiscard]] static bool is_transient(const error& why) noexcept {
    const auto code = why.code();
    return code == errc::connection_loss || code == errc::session_lost || code == errc::session_moved ||
           code == errc::throttled || code == errc::bad_version;
  }

  void retry_or_fail(const error& why) {
    const bool holder_left = why.code() == errc::no_node && why.path() != request_.epoch_path;
    is_transient(why) || holder_left ? wait() : finish(why);
  }

  void restore_acl(unique_function<void()> next) {
    if (!acl_) return next();
    client_.async_set_acl(request_.path, *acl_, any_version,
                          then<void>([this, next = std::move(next)](const result<void>& set) mutable {
                            if (set || set.error().code() == errc::no_node) {
                              acl_.reset();
                              return next();
                            }
                            if (is_transient(set.error())) return restore_acl(std::move(next));
                            done_(error(set.error().code(), "break", request_.path,
                                        "the znode may be left without READ permission; restore it with zkr acl set"));
                          }));
  }

  /// A stopped break leaves its request in place. One that has failed takes it back.
  void finish(result<break_result> outcome, int attempt = 1) {
    restore_acl([this, attempt, outcome = std::move(outcome)] {
      const bool stands = outcome ? *outcome == break_result::deleted : outcome.error().code() == errc::cancelled;
      if (stands || !holder_ || !is_marked(*holder_)) return done_(outcome);
      transaction writes;
      recipes::set_at(writes, request_.path, std::string(payload_of(*holder_)), holder_->stat.version);
      client_.async_commit(std::move(writes), then<results>([this, attempt, outcome](const result<results>& written) {
                             const bool tries_again =
                                 !written && is_transient(written.error()) && attempt < most_attempts;
                             tries_again ? finish(outcome, attempt + 1) : done_(outcome);
                           }));
    });
  }

  operations client_;
  break_request request_;
  handler<break_result> done_;
  std::optional<node> holder_;  ///< As it was last read.
  bool is_readable_ = false;
  std::optional<standing_mark> mark_;
  bool was_erased_ = false;
  int conflicts_ = 0;  ///< Of the first mark with other writes.
  node epoch_;
  std::optional<acl_list> acl_;  ///< The ACL to restore, while the znode may be unreadable.
  std::int64_t blocked_aversion_ = -1;
  std::optional<break_stage> stage_;
  time_point since_;  ///< When the server confirmed the write of this stage.
};

}  // namespace

void async_break(const operations& client, break_request request, handler<break_result> done) {
  const auto breaker = std::make_shared<lock_breaker>(client, std::move(request), std::move(done));
  recipes::run_handler(client, [breaker] { breaker->poll(); });
}

}  // namespace zkr::detail
