#include "client/core/core_section.hpp"
#include "client/core/create_fallback.hpp"
#include "client/core/inner_calls.hpp"
#include "client/core/session_link.hpp"
#include "client/lease/lease_proof.hpp"

// The client core's calls: from their submission to their one end.
namespace zkr::detail {
namespace {

/// Codes that a transport or the C library makes: the request may have been lost at any point.
bool lost_on_the_way(errc code) noexcept {
  switch (code) {
    case errc::connection_loss:
    case errc::operation_timeout:
    case errc::runtime_inconsistency:
    case errc::session_expired:
    case errc::closing:
    case errc::auth_failed: return true;
    default: return false;
  }
}

/// Whether a transport that answers so has not taken a request, and will after its next session event or not at all.
bool not_now(errc code) noexcept {
  return code == errc::invalid_state || code == errc::closing || code == errc::overloaded ||
         code == errc::session_expired || code == errc::connection_loss;
}

/// Whether a request may be sent once more when its reply is missing.
bool repeatable(wire::opcode type) noexcept { return wire::is_read(type) || type == wire::opcode::auth; }

}  // namespace

// ---- calls ----------------------------------------------------------------------------------------------------------

void call::stopper::operator()() const {
  const auto to = core.lock();
  const auto one = target.lock();
  if (to && one) to->abandon(one, errc::cancelled);
}

void client_core::submit(const std::shared_ptr<call>& one, const call_options& wait) {
  // From here on a stop may come at any moment, also before the call is in a queue.
  if (wait.stop.stop_possible()) one->on_stop.emplace(wait.stop, call::stopper{weak_from_this(), one});
  {
    section held(*this);
    one->submitted = runtime().clock().now();
    const auto& info = machine_.info();
    if (one->refused) {
      finish(held, one, *one->refused);
    } else if (info.state == session_state::closed || (closing_ && !one->internal)) {
      fail(held, one, errc::closed);
    } else if ((one->generation != 0 && one->generation != info.generation) ||
               (info.state == session_state::lost &&
                (one->generation != 0 || options_.on_session_loss == session_loss::stay_closed))) {
      fail(held, one, errc::session_lost);
    } else if (!one->internal && !one->blocking && in_flight_.users() + queue_.users() >= options_.max_in_flight) {
      fail(held, one, errc::overloaded);
    } else {
      if (!one->internal || wait.timeout) {
        one->deadline = deadline_after(one->submitted, wait.timeout.value_or(options_.operation_timeout));
        if (one->deadline <= one->submitted) return fail(held, one, errc::timed_out);
        alarms_.set_by(alarm::deadline, one->deadline);
      }
      queue_.add(one);
    }
  }
}

bool client_core::has_to_send() const noexcept {
  return !pumping_ && link_ && machine_.info().state == session_state::connected && queue_.has_to_send();
}

void client_core::poll_keeper(effects& todo) {
  if (keeper_.idle()) return;
  if (keeper_.take_leave()) todo.leave = link_;
  if (machine_.info().state != session_state::connected) return;
  if (const auto timeout = keeper_.take_probe()) {
    runtime().clock().post([weak = weak_from_this(), timeout = *timeout] {
      if (const auto self = weak.lock()) self->check_tick(timeout);
    });
  }
  const auto send = [this](std::shared_ptr<call> one) {
    one->generation = machine_.info().generation;
    one->submitted = runtime().clock().now();
    queue_.add(std::move(one));
  };
  while (auto read = keeper_.take_read()) send(std::make_shared<grant_read_call>(weak_from_this(), std::move(*read)));
  if (auto beat = keeper_.take_request()) send(std::make_shared<heartbeat_call>(std::move(*beat)));
}

std::shared_ptr<call> client_core::next_to_send(std::vector<std::shared_ptr<call>>& dropped) {
  if (machine_.info().state != session_state::connected || !link_) return nullptr;
  return queue_.next(in_flight_, options_.max_in_flight, dropped);
}

void client_core::pump(std::unique_lock<spinning_mutex> from) {
  // A call or link may go with its last reference, and takes user code along: never with the lock held.
  std::vector<std::shared_ptr<call>> dropped;
  std::unique_lock lock(std::move(from));
  if (pumping_) return;
  pumping_ = true;
  while (auto one = next_to_send(dropped)) {
    if (one->only_connection != 0 && one->only_connection != machine_.info().connection) one->at = call::stage::done;
    if (one->at == call::stage::done || !admit_supported(one, lock) || !admit_ephemerals(one, lock)) {
      dropped.push_back(std::move(one));
      continue;
    }
    auto link = link_;
    const auto sent_as = one->sent_as;
    const auto sent_before = one->sent;
    const auto epoch = queue_.epoch();
    one->at = call::stage::in_flight;
    one->sent = true;
    machine_.request_sent();
    const auto id = in_flight_.add(one);
    const auto watch = watch_left_by(*one);
    lock.unlock();
    auto request = one->encode();
    if (sent_as != one->type) replace_create(request, sent_as);
    const auto taken = link->wire().submit(id, request, watch);
    link.reset();
    dropped.clear();
    if (taken == errc::ok) {
      one.reset();
      lock.lock();
      continue;
    }
    dropped.push_back(one);
    lock.lock();
    if (!in_flight_.take(id)) continue;  // the session has ended meanwhile
    ephemerals_.release(std::exchange(one->ephemeral_bytes, 0));
    if (one->at == call::stage::done) continue;
    one->sent = sent_before;
    if (not_now(taken)) {
      queue_.refused_in(epoch);         // it knows more than we do; its next event says what, and may have come already
      if (one->asks_support) continue;  // it concerns only the connection that has just ended
      if (one->whole_tree && !one->has_watch)
        continue;  // on another connection it would take what others ask for there
      queue_.put_back(std::move(one));
      continue;
    }
    lock.unlock();
    {
      section held(*this);
      if (one->at != call::stage::done) fail(held, one, taken);
    }
    lock.lock();
  }
  pumping_ = false;
}

// Fails a call that pump() has taken from the queue. It releases the lock meanwhile.
void client_core::reject(const std::shared_ptr<call>& one, error why, std::unique_lock<spinning_mutex>& lock) {
  one->at = call::stage::in_flight;  // It is no longer in the queue.
  lock.unlock();
  {
    section held(*this);
    finish(held, one, std::move(why));
  }
  lock.lock();
}

void client_core::abandon(const std::shared_ptr<call>& one, errc why) {
  section held(*this);
  if (one->at == call::stage::fresh) {
    if (!one->refused) one->refused.emplace(why, one->name, one->path);
  } else {
    fail(held, one, why);
  }
}

void client_core::fail(section& held, const std::shared_ptr<call>& one, errc code) {
  if (one->at == call::stage::done) return;
  error why(code, one->name, one->path, code == errc::auth_failed ? refusal_ : std::string());
  if (one->sent) why.set_sent(repeatable(one->type) ? outcome::not_applied : outcome::unknown);
  finish(held, one, std::move(why));
}

void client_core::finish(section& held, const std::shared_ptr<call>& one, error why) {
  if (one->at == call::stage::done) return;
  if (one->at == call::stage::queued) queue_.ends(*one);
  one->at = call::stage::done;
  if (one->whole_tree && one->has_watch) on_tree_refused(held, one->path);
  if (one->heartbeat != 0) return keeper_.heartbeat_done(one->heartbeat, nullptr, {});
  if (observed_ && !one->internal) {
    held.todo.failures.push_back({one->name, runtime().clock().now() - one->submitted, why});
  }
  one->fail(std::move(why));
  deliver(held, one);
}

void client_core::deliver(section& held, const std::shared_ptr<call>& one) {
  if (!one->where) {
    held.todo.direct.push_back(one);
  } else if (one->where->push([one] { one->deliver(); })) {
    held.todo.kicks.push_back(one->where);
  }
}

void client_core::on_deadline(section& held) {
  const auto now = runtime().clock().now();
  auto next = no_deadline;
  std::vector<std::shared_ptr<call>> due;
  const auto look = [&](const std::shared_ptr<call>& one) {
    if (one->at == call::stage::done) return;
    if (one->deadline <= now) {
      due.push_back(one);
    } else {
      next = std::min(next, one->deadline);
    }
  };
  in_flight_.for_each(look);
  queue_.for_each(look);
  for (const auto& one : due) fail(held, one, errc::timed_out);
  alarms_.set_by(alarm::deadline, next);
}

// ---- replies and events ---------------------------------------------------------------------------------------------

void client_core::on_reply(const session_link& from, std::uint64_t id, errc code, const wire::reply& body,
                           const transport::reply_info& info) {
  std::shared_ptr<call> one;
  std::int64_t session_id = 0;
  {
    section held(*this);
    if (&from != link_.get()) return;
    one = in_flight_.take(id);
    queue_.replied();
    if (code == errc::session_expired) {
      // The server's verdict on one request; the transport's own event would have come before it.
      if (one) fail(held, one, errc::session_lost);
      return session_over(held, errc::session_lost);
    }
    if (id == early_auth_id) return;  // a refusal also ends the session
    if (greeting_) return on_chroot_looked_for(held, code);
    if (one) count_ephemerals(*one, code, lost_on_the_way(code) || code == errc::request_timeout, body);
    const bool answered = info.connection != 0 && !lost_on_the_way(code);
    const auto proof = one && answered ? proof_of(one->type, code, body) : lease_proof::nothing;
    if (one && one->heartbeat != 0 && one->at != call::stage::done) {
      // A check that failed ends its grant before the same reply renews the lease.
      std::optional<error> problem;
      if (code != errc::ok) one->refine(problem.emplace(code, one->name), body);
      keeper_.heartbeat_done(one->heartbeat, problem ? &*problem : nullptr,
                             proof == lease_proof::nothing ? transport::reply_info{} : info);
      one->at = call::stage::done;
    }
    if (answered) {
      machine_.reply_seen(info.received);
      last_zxid_ = std::max(last_zxid_, info.zxid);
    }
    if (proof == lease_proof::commit) creates_in_doubt_ = false;  // any transaction is a fence
    if (proof != lease_proof::nothing) {
      const auto until = keeper_.valid_until();
      keeper_.acked(info, proof == lease_proof::commit);
      if (observed_ && keeper_.holds() && keeper_.valid_until() > until) {
        held.todo.lease_left = std::max(until - info.received, duration::zero());
      }
    }
    const bool lacks = one && one->role != support_role::none && learn_support(held, *one, answered, code, body, info);
    if (!one || one->at == call::stage::done) return;
    if (lacks) {
      // If the server is about to close the connection, the call fails only on the next one. Otherwise a caller that closes
      // the client at once would leave its session behind.
      const bool fails_now = !wire::is_transaction(one->type) && !support_.expects_hang_up();
      if (fails_now) return finish(held, one, unsupported_error(*one));
      one->sent = false;  // it was not applied, and another type may replace it
      return queue_.put_back(std::move(one));
    }
    if (one->whole_tree) {
      if (one->watch && code == errc::ok) code = on_tree_watched(held, one);
    } else if (one->watch) {
      keep_watch(held, *one, code, body, info.zxid);
    }
    if (code != errc::ok) {
      if (lost_on_the_way(code) && repeatable(one->type) && code != errc::auth_failed &&
          machine_.info().state != session_state::closed) {
        if (one->urgent) return queue_.add(std::move(one));
        return queue_.put_back(std::move(one));
      }
      const bool lost = lost_on_the_way(code);
      if (code == errc::unimplemented) return finish(held, one, unsupported_error(*one));
      error why(lost && code != errc::auth_failed ? errc::connection_loss : code, one->name, one->path,
                lost && support_.may_lack(one->sent_as)
                    ? "the connection was lost; if that happens every time, the request " +
                          std::string(server_support::name_of(one->sent_as)) + " is unsupported by this server"
                    : "");
      const bool in_doubt = lost || code == errc::request_timeout;  // the server has waited for the others, in vain
      why.set_sent(in_doubt && !repeatable(one->type) ? outcome::unknown : outcome::not_applied);
      one->refine(why, body);
      finish(held, one, std::move(why));
      return;
    }
    one->at = call::stage::done;
    session_id = machine_.info().id;
  }
  if (observed_ && !one->internal) observer().on_operation(one->name, info.received - one->submitted, nullptr);
  if (one->sent_as == wire::opcode::create && one->type != wire::opcode::create) {
    one->succeed(with_created_stat(*one, body, info.zxid, session_id));
  } else {
    one->succeed(body);
  }
  if (one->where) {
    one->where->run([one] { one->deliver(); });
  } else {
    one->deliver();
  }
}

}  // namespace zkr::detail
