#include "kit/marked_commit.hpp"

#include "client/compound.hpp"
#include "client/core/access.hpp"
#include "client/fence.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr {
namespace {

constexpr std::string_view marked_commit_name = "idempotent_commit";

/// Commits one transaction, together with a write of a UUID to its marker.
class marked_commit_machine final : public recipes::settled_machine {
 public:
  marked_commit_machine(transaction writes, const created& marker)
      : settled_machine(marked_commit_name, "/"),
        marker_(marker.path),
        seen_(marker.stat),
        transaction_(std::move(writes)) {}

  std::optional<result<recipes::committed>> answer;

 private:
  void begin() override {
    const auto on_committed = [this, marker_at =
                                         transaction_.operations().size()](recipes::settled<recipes::committed> done) {
      if (done) {
        answer = *done;
      } else if (done.error().failed_operation() && may_commit_late()) {
        make_final(done.error(), marker_at);
      } else {
        answer = done.error();
      }
    };
    uuid_ = uuid();
    recipes::leave_to_application(transaction_);
    commit_once(std::move(transaction_.set(marker_, uuid_, seen_.version)), on_committed, seen_);
  }

  /// Makes a rejection final by raising the marker's version. The caller's conditions can become true again, even a
  /// version. The marker's version cannot, and the marker's data shows whether a lost attempt was applied first.
  void make_final(const error& rejection, std::size_t marker_at) {
    const auto on_read = [this, rejection, marker_at](recipes::settled<node> marker) {
      if (marker && marker->data == uuid_) {
        recipes::committed results(marker_at + 1);
        results.back() = {marker_, marker->stat};
        answer = std::move(results);
        return;
      }
      const bool is_spent = marker && marker->data.empty() && marker->stat.version == seen_.version + 1;
      answer = error(rejection).set_sent(is_spent ? outcome::not_applied : outcome::unknown);
    };
    raise_version(marker_, seen_.version, [this, on_read] { ask(recipes::read_node{marker_}, on_read); });
  }

  const std::string marker_;
  const stat_t seen_;  // of the marker
  transaction transaction_;
  std::string uuid_;  // what the transaction writes to its marker
};

/// Sends that machine's requests as the steps of a user's operation: within max_in_flight, one deadline and one session.
class marked_commit final : public detail::compound<recipes::committed> {
 public:
  marked_commit(const operations& client, transaction writes, const created& marker, call_options wait)
      : compound(detail::on_step_strand(client), marked_commit_name, marker.path, std::move(wait)),
        machine_(std::move(writes), marker) {}

 private:
  // Later reads prove something only in the session in which the write was sent.
  void begin() override {
    pin_session([this] { feed(recipes::start{}); });
  }

  void feed(const recipes::event& what) {
    const auto now = steps().session();
    if (now.generation == recipe_access::generation(steps()) && now.id != 0) around_.session_id = now.id;
    const auto* const answer = std::get_if<recipes::reply>(&what);
    const bool shows_owner = answer != nullptr && answer->value && std::holds_alternative<node>(*answer->value);
    if (shows_owner && around_.session_id == 0) return fail(error(errc::session_lost));
    unique_function<std::string()> make_uuid = [this] { return recipes::random_uuid(steps()); };
    around_.make_uuid = &make_uuid;
    recipes::actions wanted;
    machine_.on(what, around_, wanted);
    around_.make_uuid = nullptr;
    if (machine_.answer) return conclude(*machine_.answer);
    for (auto& one : wanted) send(std::get<recipes::request>(one));
  }

  void conclude(const result<recipes::committed>& answer) {
    if (answer) return succeed(*answer);
    if (answer.error().outcome() != outcome::unknown) nothing_was_applied();
    fail(answer.error());
  }

  void send(recipes::request& asked) {
    const auto which = asked.tag;
    if (auto* all = std::get_if<recipes::commit>(&asked.operation)) {
      auto written = [this, which](const result<recipes::committed>& answer) { take(which, answer); };
      steps().async_commit(std::move(all->writes), write_step<recipes::committed>(written), rest());
    } else if (auto* get = std::get_if<recipes::read_node>(&asked.operation)) {
      steps().async_get(get->path, answered<node>(which), {}, rest());
    } else if (auto* exists = std::get_if<recipes::check_exists>(&asked.operation)) {
      steps().async_exists(exists->path, answered<stat_t>(which), {}, rest());
    } else {
      detail::async_fence(steps(), std::get<recipes::fence>(asked.operation).path, answered<void>(which), rest());
    }
  }

  template <typename Answer>
  handler<Answer> answered(recipes::tag which) {
    return step<Answer>([this, which](const result<Answer>& answer) { take(which, answer); });
  }
  /// The machine retries its requests itself, because their order matters. Any other failure of the client ends the call.
  template <typename Answer>
  void take(recipes::tag which, const result<Answer>& answer) {
    if (!answer) {
      const auto& why = answer.error();
      const bool goes_on = detail::is_temporary(why.code()) || recipes::classify(why) == recipes::trouble::refused;
      return goes_on ? feed(recipes::reply{which, why}) : fail(why);
    }
    recipes::reply_value value;
    if constexpr (!std::is_void_v<Answer>) value = *answer;
    feed(recipes::reply{which, std::move(value)});
  }

  marked_commit_machine machine_;
  recipes::context around_;
};

}  // namespace

void detail::start_marked_commit(const operations& client, transaction writes, const created& marker,
                                 handler<std::vector<transaction_result>> done, call_options wait) {
  std::make_shared<marked_commit>(client, std::move(writes), marker, std::move(wait))->run(std::move(done));
}

}  // namespace zkr
