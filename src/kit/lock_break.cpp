#include "kit/lock_break.hpp"

#include <memory>
#include <utility>

#include "client/calls/classify.hpp"
#include "client/multi_step_operation.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::detail {
namespace {

/// Runs `zkr break`: polls the holder's znode, and takes the next step when it is due. Every step is safe to repeat, so a
/// lost reply needs no special handling.
class lock_breaker final : public multi_step_operation<break_result> {
 public:
  lock_breaker(operations client, break_request request)
      : multi_step_operation(std::move(client), "break", request.path,
                             {.timeout = duration::max(), .stop = request.stop}),
        request_(std::move(request)) {}

 private:
  using results = std::vector<transaction_result>;

  /// A version of the holder's znode whose data has the break mark (the request to stop), and when that version was first
  /// seen. While the znode keeps this version, no write can have erased the mark.
  struct standing_mark {
    std::int32_t version = 0;
    time_point since;
  };

  /// The limit for writes that are retried without a pause.
  static constexpr int most_attempts = 5;
  static constexpr duration poll_interval = std::chrono::milliseconds(100);
  /// The poll interval once another write has erased the break mark (the request to stop). It is short, so that the mark is
  /// restored quickly and the holder is likely to see it.
  static constexpr duration short_poll_interval = std::chrono::milliseconds(10);

  void begin() override { poll(); }

  void poll() {
    if (request_.stop.stop_requested()) return finish(error(errc::cancelled, "break", request_.path));
    if (!is_claim()) return read_holder();
    // Reads the epoch znode before the leader's znode. If the second read still finds the same leader, the epoch's version
    // is known to belong to that leader's term.
    steps().async_get(request_.epoch_path, step<node>([this](result<node> epoch) {
                        if (!epoch) return retry_or_fail(epoch.error());
                        epoch_ = *std::move(epoch);
                        read_holder();
                      }));
  }

  [[nodiscard]] bool is_claim() const noexcept { return !request_.epoch_path.empty(); }

  void read_holder() {
    steps().async_get(request_.path, step<node>([this](result<node> found) { on_holder(std::move(found)); }));
  }

  void on_holder(result<node> found) {
    if (!found) return found.error().code() == errc::no_node ? on_gone() : retry_or_fail(found.error());
    if (request_.czxid != 0 && found->stat.czxid != request_.czxid) return on_gone();
    request_.czxid = found->stat.czxid;
    holder_ = *std::move(found);
    // A persistent znode belongs to no session, so there is no lease to wait for.
    if (holder_->stat.ephemeral_owner == 0) return delete_znode();
    if (is_claim()) return asked_at_ ? take_step() : rewrite_epoch();
    if (!is_marked(*holder_)) return write_mark();
    saw_mark(*holder_);
    take_step();
  }

  void take_step() {
    if (!asked_at_) return on_asked();
    const auto now = recipes::clock_now(steps());
    if (now - *asked_at_ < holder_timeout()) return wait();
    if (!request_.lease) return finish(break_result::unanswered);
    if (is_claim() || (mark_ && now - mark_->since >= holder_timeout())) return delete_znode();
    (now - *asked_at_) / 2 < holder_timeout() ? wait() : finish(break_result::overwritten);
  }

  /// Returns how long to wait for the holder. If `request_.lease` is set, the break waits for the holder's lease, which ends
  /// within the session timeout. Otherwise the break may have to wait for the holder's session to expire. Expiry can come
  /// one tick after the timeout, and a tick can be half of the timeout.
  [[nodiscard]] duration holder_timeout() const {
    const auto timeout = request_.lease ? *request_.lease : request_.longest_session();
    return timeout + timeout / 10 + (request_.lease ? duration::zero() : timeout / 2);
  }

  void write_mark() {
    was_erased_ = was_erased_ || asked_at_.has_value();
    mark_.reset();
    transaction writes;
    auto data = with_mark(payload_of(*holder_));
    const std::size_t at = recipes::set_at(writes, request_.path, data, holder_->stat.version);
    steps().async_commit(std::move(writes), step<results>([this, at, data](const result<results>& written) {
                           // Another write came first. Retries are limited, so that a client that writes constantly cannot
                           // stall the break.
                           if (!written && written.error().code() == errc::bad_version)
                             return !asked_at_ && ++conflicts_ < most_attempts ? poll() : take_step();
                           if (!written) return retry_or_fail(written.error());
                           holder_ = node{data, written->at(at).stat};
                           saw_mark(*holder_);
                           take_step();
                         }));
  }

  void saw_mark(const node& znode) {
    if (!is_marked(znode) || (mark_ && mark_->version == znode.stat.version)) return;
    mark_ = standing_mark{znode.stat.version, recipes::clock_now(steps())};
  }

  void rewrite_epoch() {
    transaction writes;
    recipes::set_at(writes, request_.epoch_path, epoch_.data, epoch_.stat.version);
    steps().async_commit(std::move(writes), step<results>([this](const result<results>& written) {
                           written ? on_asked() : retry_or_fail(written.error());
                         }));
  }

  void delete_znode() {
    transaction removal;
    // All leaders of a claim_election use the same path, so the znode may belong to the next leader by now. Each new leader
    // writes the epoch znode. The deletion therefore requires the epoch version that was read before.
    if (is_claim()) recipes::set_at(removal, request_.epoch_path, epoch_.data, epoch_.stat.version);
    if (mark_) {
      recipes::remove_at(removal, request_.path, mark_->version);
    } else {
      removal.remove(request_.path);
    }
    steps().async_commit(std::move(removal), step<results>([this](const result<results>& removed) {
                           if (removed) return finish(break_result::deleted);
                           if (mark_ && removed.error().code() == errc::bad_version)
                             return finish(break_result::overwritten);
                           retry_or_fail(removed.error());
                         }));
  }

  /// Called when the holder's znode is gone. The writer of a shared_mutex may have downgraded to a read lock. A downgrade
  /// replaces the writer's znode with a reader's znode of the same sequence number, so the break continues with that znode.
  void on_gone() {
    if (node_name(request_.path).find(writer_pattern) == std::string_view::npos) return end(break_result::gone);
    request_.path.replace(request_.path.rfind(writer_pattern), writer_pattern.size(), reader_pattern);
    request_.czxid = 0;
    holder_.reset();
    mark_.reset();
    asked_at_.reset();
    poll();
  }

  void on_asked() {
    asked_at_ = recipes::clock_now(steps());
    if (request_.on_asked) request_.on_asked();
    wait();
  }

  void wait() {
    sleep(was_erased_ ? short_poll_interval : poll_interval, [this] { poll(); });
  }

  [[nodiscard]] static bool is_transient(const error& why) noexcept {
    const auto code = why.code();
    return is_temporary(code) || code == errc::session_lost || code == errc::bad_version;
  }

  void retry_or_fail(const error& why) {
    const bool holder_left = why.code() == errc::no_node && why.path() != request_.epoch_path;
    is_transient(why) || holder_left ? wait() : finish(why);
  }

  /// Ends the break. If the break has failed, it first removes the request to stop (the mark) from the holder's data. A
  /// cancelled break leaves the mark there.
  void finish(const result<break_result>& outcome, int attempt = 1) {
    const bool stands = outcome ? *outcome == break_result::deleted : outcome.error().code() == errc::cancelled;
    if (stands || !holder_ || !is_marked(*holder_)) return end(outcome);
    transaction writes;
    recipes::set_at(writes, request_.path, std::string(payload_of(*holder_)), holder_->stat.version);
    steps().async_commit(std::move(writes), step<results>([this, attempt, outcome](const result<results>& written) {
                           const bool tries_again =
                               !written && is_transient(written.error()) && attempt < most_attempts;
                           tries_again ? finish(outcome, attempt + 1) : end(outcome);
                         }));
  }

  break_request request_;
  std::optional<node> holder_;  ///< The holder's znode, as last read.
  std::optional<standing_mark> mark_;
  bool was_erased_ = false;
  int conflicts_ = 0;  ///< How often the first write of the mark has failed with `bad_version`.
  node epoch_;
  std::optional<time_point> asked_at_;  ///< When the holder was first asked to stop.
};

}  // namespace

void async_break(const operations& client, break_request request, handler<break_result> done) {
  std::make_shared<lock_breaker>(client, std::move(request))->run(std::move(done));
}

}  // namespace zkr::detail
