#include <algorithm>
#include <atomic>
#include <utility>

#include "recipes/work_queue/offers.hpp"
#include "recipes/work_queue/quota.hpp"
#include "recipes/work_queue/waiting_list_machine.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Appends tasks, one batch at a time. If other producers compete, it posts the batch as an offer in their waiting list.
class producer_machine final : public waiting_list_machine {
 public:
  producer_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : waiting_list_machine(std::move(setup), std::move(inbox)) {}

 private:
  static constexpr duration quota_lifetime = std::chrono::seconds(10);
  /// A producer without competitors puts tasks without reading the tail. It still checks for waiting producers after this
  /// many puts.
  static constexpr std::int32_t puts_per_check = 8;

  void serve() override {
    if (!entry_.empty()) return serve_as_waiter();
    if (waiting_.empty()) return;
    busy_ = true;
    if (now() >= quota_expires_) return read_limits();
    if (!marker_) return create_marker();
    const auto& next = *waiting_.front();
    if (wants_waiting_list() && kind_ && has_room(0, next)) return post({});
    if (tail_ && !wants_waiting_list() && !quota_.is_hard() && has_room(tail_->stored, next)) {
      append(*tail_);
      if (marker_->version % puts_per_check == 0) check_waiting_list();
      return;
    }
    check_waiting_list();
    ask(read_node{at().tasks}, &producer_machine::on_tail);
  }
  void forget_session() override {
    tail_.reset();
    marker_.reset();
    if (forget_entry().empty()) return;
    const auto why = own_error(errc::session_lost, "the session ended while the put was waiting for its answer");
    for (const auto& call : std::exchange(batch_, {})) call->done(why);
  }
  // Make the next put start with a read instead of a write. The read waits for the reconnect, so no write is sent meanwhile.
  // If the session expires instead, the queued puts are known not to have been applied.
  void on_suspended() override {
    tail_.reset();
    is_crowded_ = false;
  }
  void on_cancel() override {
    if (marker_) discard(marker_path_);
    end();
  }

  [[nodiscard]] bool has_room(std::size_t stored, const queue_call& call) const {
    return stored + call.data.size() <= options().capacity;
  }

  [[nodiscard]] static std::size_t data_bytes(const queue_call& call) {
    std::size_t bytes = 0;
    for (const auto& data : call.data) bytes += data.size();
    return bytes;
  }

  [[nodiscard]] bool may_share(std::size_t tasks, std::size_t bytes) const {
    return bytes + tasks * setup_->create_bytes <= most_shared_bytes;
  }

  /// Reads the quota's limits. A quota that this client may not read is ignored.
  void read_limits() {
    quota_ = {};
    const auto all = quota::candidates(chroot_of(setup_->client) + path());
    unread_ = all.size();
    look_for_damage();
    for (const auto& one : all) {
      ask(read_node{.path = quota::limits_znode(one), .beyond_chroot = true}, [this, one](settled<node> found) {
        if (found && one.size() > quota_.path().size()) quota_ = quota(one, found->data);
        on_read();
      });
    }
  }

  /// Looks for a missing directory, without which no worker can empty the queue. `tasks` is read first. One transaction
  /// creates all directories, so if `tasks` exists, a directory that is missing afterwards has been deleted.
  void look_for_damage() {
    missing_.clear();
    const auto has_tail = std::make_shared<bool>(false);
    for (const auto* directory : {&at().tasks, &at().taken, &at().later, &at().dead, &at().workers, &at().idle}) {
      ++unread_;
      ask(read_node{.path = *directory, .is_small = true}, [this, directory, has_tail](settled<node> found) {
        if (directory == &at().tasks) *has_tail = static_cast<bool>(found);
        if (*has_tail && found.is(errc::no_node)) missing_ = *directory;
        on_read();
      });
    }
  }

  void on_read() {
    if (--unread_ != 0) return;
    if (!missing_.empty()) return fail_calls(damaged(missing_));
    quota_expires_ = now() + quota_lifetime;
    step_done();
  }

  /// Creates this producer's marker znode in `producers`, before the tail is read. Each put checks the marker, so the put
  /// fails if the queue has been deleted and recreated since the tail was read.
  void create_marker() {
    kind_.reset();
    marker_path_ = at().marker(uuid());
    create_once({marker_path_, {}, mode(create_mode::ephemeral)}, [this](settled<created> made) {
      if (!made) return made.is(errc::no_node) ? repair(at().producers) : fail_calls(own_error(made.error()));
      marker_ = made->stat;
      step_done();
    });
  }

  void drop_marker() {
    if (std::exchange(marker_, std::nullopt)) discard(marker_path_);
  }

  [[nodiscard]] static std::optional<known_tail> tail_in(settled<node> found) {
    const auto read = found ? tail::parse(found->data) : std::nullopt;
    if (!read) return std::nullopt;
    const auto& stat = found->stat;
    return known_tail{read->next, stat.version, static_cast<std::size_t>(stat.num_children), stat.aversion};
  }

  void on_tail(settled<node> found) {
    if (found.is(errc::no_node)) return repair(at().tasks);
    if (!found) return fail_calls(found.error());
    const auto end = tail_in(found);
    if (!end) return fail_calls(damaged(at().tasks));
    if (!quota_.is_hard()) return admit(*end);
    read_usage(*end);
  }

  /// Reads the quota's usage, after the tail was read. If another producer's put is too recent to show in the usage, that put
  /// has also changed the tail's version, so our transaction fails instead of exceeding the quota.
  void read_usage(const known_tail& end) {
    const auto of_workers = std::make_shared<std::int64_t>(0);
    const auto count = [of_workers](settled<stat_t> found) { *of_workers += found ? found->num_children : 0; };
    ask(check_exists{at().workers}, count);
    ask_behind(check_exists{at().idle}, count);
    ask_behind(read_node{.path = quota_.usage_znode(), .beyond_chroot = true},
               [this, end, of_workers](settled<node> usage) {
                 if (usage) quota_.set_usage(usage->data, *of_workers);
                 if (!usage) quota_ = {};
                 admit(end);
               });
  }

  /// Rejects calls from the front of `waiting_` until one fits into the queue.
  void admit(const known_tail& end) {
    bool is_over_quota = false;
    for (; !waiting_.empty(); waiting_.pop_front()) {
      const auto call = waiting_.front();
      if (call->abandoned) continue;
      const auto more = "room for " + std::to_string(call->data.size()) + " more; try again later";
      if (!has_room(end.stored, *call)) {
        call->done(own_error(errc::overloaded, "the queue has " + std::to_string(end.stored) +
                                                   " tasks and a capacity of " + std::to_string(options().capacity) +
                                                   ", so it has no " + more + ", or discard dead letters"));
      } else if (!quota_.has_room(end.stored, call->data.size(), data_bytes(*call))) {
        is_over_quota = true;
        call->done(own_error(errc::quota_exceeded,
                             quota_.text() + " of its hard quota, and workers need the rest to run the queue's " +
                                 std::to_string(end.stored) + " tasks, so there is no " + more +
                                 ", discard dead letters, or raise the quota"));
      } else {
        if (!wants_waiting_list()) return append(end);
        return kind_ == kind_at(end) ? post(end) : prepare_waiting_list(end);
      }
    }
    // Delete our marker znode, so that the quota has room for a worker's znode. Read the quota again in case it was raised.
    if (is_over_quota) {
      drop_marker();
      quota_expires_ = time_point::min();
    }
    step_done();
  }

  /// Moves the calls that can share a transaction into `batch_`, and returns the number of their tasks.
  std::size_t fill_batch(const known_tail& end) {
    std::size_t bytes = 0;
    std::size_t count = 0;
    while (!waiting_.empty() && !waiting_.front()->abandoned && has_room(end.stored + count, *waiting_.front())) {
      auto& call = *waiting_.front();
      const auto tasks = count + call.data.size();
      bytes += data_bytes(call);
      const bool fits = may_share(tasks, bytes) && quota_.has_room(end.stored, tasks, bytes);
      if (!fits && !batch_.empty()) break;
      call.first_id = end.next + static_cast<std::int64_t>(count);
      call.in_flight = true;
      count += call.data.size();
      batch_.push_back(std::move(waiting_.front()));
      waiting_.pop_front();
    }
    return count;
  }

  void append(known_tail end) {
    must_append_ = false;
    const auto count = fill_batch(end);
    const tail moved{end.next + static_cast<std::int64_t>(count), static_cast<std::int64_t>(options().capacity)};
    transaction writes;
    writes.check(marker_path_, marker_->version);
    set_at(writes, at().tasks, moved.text(), end.version);
    for (const auto& call : batch_) {
      auto id = call->first_id;
      for (const auto& data : call->data) writes.create(at().task(id++), data, mode(create_mode::persistent));
    }
    writes.set(marker_path_, {}, marker_->version);
    const known_tail next{moved.next, version_after(end.version), end.stored + count, end.acl_version};
    tail_.reset();
    commit_once(
        std::move(writes), [this, next](settled<committed> results) { on_appended(results, next); }, *marker_);
  }

  void on_appended(settled<committed> results, const known_tail& next) {
    if (results) {
      marker_ = results->back().stat;
      repaired_ = false;
      // Remember the tail for the next put, unless other producers compete, whose puts would usually outdate it.
      if (std::exchange(conflicts_, 0) == 0) tail_ = next;
      return answer_batch({});
    }
    const auto& why = results.error();
    if (why.outcome() == outcome::unknown) {
      drop_marker();
      return answer_batch(why);
    }
    for (const auto& call : batch_) call->in_flight = false;
    const bool of_marker = why.path() == marker_path_;
    if (results.is(errc::quota_exceeded)) quota_expires_ = time_point::min();
    if (results.is(errc::node_exists)) return answer_batch(damaged(at().tasks));
    if (!results.is(errc::bad_version) && !results.is(errc::no_node)) return answer_batch(why);
    unbatch();
    if (of_marker) drop_marker();  // another client has written or deleted it
    is_crowded_ = !of_marker && results.is(errc::bad_version);
    back_off(++conflicts_);
  }

  void answer_batch(const result<void>& verdict) {
    for (const auto& call : std::exchange(batch_, {})) call->done(verdict);
    step_done();
  }

  // ---- joining the waiting list ----

  void check_waiting_list() {
    ask(read_node{.path = at().offers, .is_small = true}, [this](settled<node> waiting_list) {
      if (waiting_list && waiting_list->stat.num_children > 0) is_crowded_ = true;
    });
  }

  /// Whether to leave the batch in the waiting list (as an offer) for another producer to store. A producer never does that
  /// under a hard quota, because the offer's znode would use up room that is kept for the workers.
  [[nodiscard]] bool wants_waiting_list() const {
    const auto& next = *waiting_.front();
    return is_crowded_ && !must_append_ && !quota_.is_hard() && now() >= waiting_list_opens_ &&
           may_share(next.data.size(), data_bytes(next));
  }

  [[nodiscard]] std::uint32_t kind_at(const known_tail& end) const {
    return offer_kind(*acl_digest_, options().capacity, end.acl_version);
  }

  /// Checks that this producer has the permission to put tasks, before it posts an offer. Another producer stores the offer
  /// with its own permissions, so an offer could otherwise bypass the ACL.
  void prepare_waiting_list(const known_tail& end) {
    read_own_acl();
    send_write(create_node{at().offers, {}, mode(create_mode::persistent)},
               late_copy::accepted("It can only recreate an empty directory."), {});
    auto probe = permission_probe(*setup_);
    const auto last = probe.operations().size() - 1;
    send_write(commit{std::move(probe)}, late_copy::accepted("It fails like the original, and so changes nothing."),
               [this, end, last](settled<committed> results) {
                 if (!results.is(errc::node_exists) || results.error().failed_operation() != last) {
                   waiting_list_opens_ = now() + quota_lifetime;
                 } else if (*acl_digest_ != 0) {
                   kind_ = kind_at(end);
                 } else {
                   must_append_ = true;
                 }
                 step_done();
               });
  }

  /// Computes the digest of the ACL that this producer gives its tasks. The scheme `auth` stands for different users in each
  /// client. If the ACL has that scheme, read the expanded ACL from our marker znode instead.
  void read_own_acl() {
    const auto acl = zkr::detail::acl_or_default(setup_->client, options().acl);
    if (std::none_of(acl.begin(), acl.end(), [](const acl_entry& one) { return one.scheme == "auth"; })) {
      *acl_digest_ = acl_digest(acl.empty() ? open_acl() : acl);
      return;
    }
    operations(setup_->client).async_get_acl(marker_path_, [digest = acl_digest_](const result<node_acl>& found) {
      if (found) *digest = acl_digest(found->acl);
    });
  }

  void post(known_tail end) {
    end.next = 0;  // Number the tasks from 0. The real first ID is added when it is read from our marker znode.
    offer_name name{std::string(node_name(marker_path_)), version_after(marker_->version), fill_batch(end), 0, *kind_};
    for (const auto& call : batch_) name.bytes += data_bytes(*call);
    tail_.reset();
    transaction guard;
    set_at(guard, marker_path_, {}, marker_->version);
    join_waiting_list(
        {at().offers + '/' + name.prefix(), offer_data(batch_), std::move(guard), marker_path_, marker_->version},
        [this](const error& why) {
          kind_.reset();
          if (why.code() != errc::no_node) waiting_list_opens_ = now() + quota_lifetime;
          append_instead();
        });
  }

  /// Called if an offer was not stored. The next attempt appends the batch directly, and so gets the server's error itself.
  void append_instead() {
    for (const auto& call : batch_) call->in_flight = false;
    unbatch();
    must_append_ = true;
    is_crowded_ = false;
    step_done();
  }

  // ---- in the waiting list ----

  void serve_as_waiter() {
    if (turn_ == turn::gone) return read_answer();
    if (std::all_of(batch_.begin(), batch_.end(), [](const auto& call) { return call->abandoned; })) return withdraw();
    // A closing client has no time to wait for a paused producer.
    if ((turn_ != turn::waiting || setup_->is_closed()) && !waiting_list_.empty()) read_offers();
  }

  void withdraw() {
    busy_ = true;
    send_write(remove_node{entry_}, late_copy::use_new_name(entry_), [this](settled<no_data> removed) {
      if (removed || removed.is(errc::no_node)) return read_answer();
      discard(entry_);
      give_up_offer(removed.error());
    });
  }

  /// Reads the result of our offer from our marker znode. The offer is gone, so the marker no longer changes.
  void read_answer() {
    busy_ = true;
    confirm_deletion(entry_);
    ask(read_node{.path = marker_path_, .is_small = true}, [this](settled<node> found) {
      if (!found && !found.is(errc::no_node)) return give_up_offer(found.error());
      const auto posted = version_after(marker_->version);
      const auto first_id =
          found && found->stat.version == version_after(posted) ? parse_number(found->data) : std::nullopt;
      if (!first_id && (!found || found->stat.version != posted)) {
        return give_up_offer(own_error(
            errc::connection_loss, "another client has changed or deleted the znodes that show the result of the put"));
      }
      forget_entry();
      marker_ = found->stat;
      if (!first_id) return append_instead();
      for (const auto& call : batch_) call->first_id += *first_id;
      conflicts_ = 0;
      repaired_ = false;
      answer_batch({});
    });
  }

  /// Gives up our offer by deleting our marker znode, without which no producer can store the offer.
  void give_up_offer(const error& why) {
    forget_entry();
    drop_marker();
    answer_batch(why);
  }

  void read_offers() {
    busy_ = true;
    is_crowded_ = waiting_list_.size() > 1;
    const auto offers = std::make_shared<std::vector<offer>>(choose_offers(*setup_, waiting_list_, position_, *kind_));
    const auto end = std::make_shared<std::optional<known_tail>>();
    unread_ = 1 + offers->size();
    const auto on_reply = [this, offers, end, read_on = connection()] {
      if (--unread_ == 0) is_still_on(read_on) ? serve_offers(*offers, *end) : step_done();
    };
    for (auto& one : *offers) {
      ask(read_node{one.path}, [&one, on_reply](settled<node> found) {
        if (!found.is(errc::no_node)) one.data = found ? found->data : std::string();
        on_reply();
      });
    }
    ask(read_node{.path = at().tasks, .is_small = true}, [end, on_reply](settled<node> found) {
      *end = tail_in(found);
      on_reply();
    });
  }

  void serve_offers(const std::vector<offer>& offers, const std::optional<known_tail>& end) {
    if (turn_ == turn::gone) return step_done();
    if (!end || kind_ != kind_at(*end)) {
      kind_.reset();
      return withdraw();
    }
    transaction writes;
    // Our marker znode was created before the tail was read. If it still exists, the queue has not been recreated since that
    // read.
    writes.check(marker_path_);
    add_offers(writes, *setup_, offers, *end);
    send_write(
        commit{std::move(writes)},
        late_copy::accepted("It needs the offers and an unchanged tail, and then does what was meant."),
        [this, offers](settled<committed> results) { on_served(offers, results); }, &producer_machine::check_again);
  }

  void on_served(const std::vector<offer>& offers, settled<committed> results) {
    if (results) {
      const bool has_own =
          std::any_of(offers.begin(), offers.end(), [this](const offer& one) { return one.path == entry_; });
      return has_own ? read_answer() : check_again();
    }
    const auto& culprit = results.error().path();
    const bool lost_race = results.is(errc::bad_version)
                               ? culprit == at().tasks
                               : results.is(errc::no_node) && culprit.starts_with(at().offers + '/');
    const auto blamed_offer = std::find_if(offers.begin(), offers.end(),
                                           [&](const offer& one) { return at().marker(one.name.marker) == culprit; });
    if (!lost_race && blamed_offer == offers.end()) return withdraw();
    if (!lost_race) discard(blamed_offer->path);  // The offer's owner then appends directly, and gets the error.
    check_again();
  }

  void check_again() {
    read_waiting_list();
    step_done();
  }

  std::optional<known_tail> tail_;
  std::string marker_path_;
  std::optional<stat_t> marker_;  // The version of this ephemeral znode shows whether a transaction was applied.
  int conflicts_ = 0;
  quota quota_;
  time_point quota_expires_ = time_point::min();
  std::size_t unread_ = 0;
  std::string missing_;  // A directory that the queue has lost.

  bool is_crowded_ = false;
  bool must_append_ = false;
  // After the servers have rejected this producer's use of the waiting list, it posts no offer before this time.
  time_point waiting_list_opens_ = time_point::min();
  std::optional<std::uint32_t> kind_;  // The offer_kind(). It is set once permission_probe() has passed.
  // The acl_digest() of this producer's znodes, or 0 until it is known. The client's executor may set it.
  const std::shared_ptr<std::atomic<std::uint64_t>> acl_digest_ = std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace

std::unique_ptr<settled_machine> make_producer(std::shared_ptr<const queue_setup> setup,
                                               std::shared_ptr<call_inbox> inbox) {
  return std::make_unique<producer_machine>(std::move(setup), std::move(inbox));
}

}  // namespace zkr::recipes::tasks
