#include "zkrecipes/idempotent.hpp"

#include "client/compound.hpp"
#include "client/fence.hpp"
#include "kit/marked_commit.hpp"
#include "kit/settled_write.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr {
namespace {

/// A machine of one settled write.
class single_write final : public recipes::settled_machine {
 public:
  single_write(std::string_view name, std::string marker, recipes::operation what, const stat_t& seen)
      : settled_machine(name, "/"), marker_(std::move(marker)), what_(std::move(what)), seen_(seen) {}

  std::optional<result<recipes::reply_value>> answer;

 private:
  void begin() override {
    const auto keep = [this](auto value) {
      answer = value ? result<recipes::reply_value>(*value) : result<recipes::reply_value>(value.error());
    };
    if (auto* made = std::get_if<recipes::create_node>(&what_)) create_once(std::move(*made), keep);
    if (auto* set = std::get_if<recipes::set_data>(&what_)) set_once(set->path, std::move(set->data), seen_, keep);
    if (auto* removed = std::get_if<recipes::remove_node>(&what_)) remove_once(removed->path, seen_, keep);
    if (auto* all = std::get_if<recipes::commit>(&what_)) {
      const auto on_committed =
          [this, keep, marker_at = all->writes.operations().size()](recipes::settled<recipes::committed> done) {
            if (done || !done.error().failed_operation() || !may_commit_late()) return keep(done);
            make_final(done.error(), marker_at);
          };
      uuid_ = uuid();
      recipes::leave_to_application(all->writes);
      commit_once(std::move(all->writes.set(marker_, uuid_, seen_.version)), on_committed, seen_);
    }
  }

  /// The caller's conditions can become true again, even a version. The marker's version cannot, and its data shows whether a
  /// lost attempt has been first.
  void make_final(const error& rejection, std::size_t marker_at) {
    const auto on_read = [this, rejection, marker_at](recipes::settled<node> marker) {
      if (marker && marker->data == uuid_) {
        recipes::committed results(marker_at + 1);
        results.back() = {marker_, marker->stat};
        answer = recipes::reply_value(std::move(results));
        return;
      }
      const bool is_spent = marker && marker->data.empty() && marker->stat.version == seen_.version + 1;
      answer = error(rejection).set_sent(is_spent ? outcome::not_applied : outcome::unknown);
    };
    raise_version(marker_, seen_.version, [this, on_read] { ask(recipes::read_node{marker_}, on_read); });
  }

  const std::string marker_;  // used only for a transaction
  std::string uuid_;          // what the transaction writes to its marker
  recipes::operation what_;
  const stat_t seen_;
};

/// Sends that machine's requests as the steps of a user's operation: within max_in_flight, one deadline and one session.
template <typename T>
class repeated_write final : public detail::compound<T> {
 public:
  repeated_write(const operations& client, std::string_view name, std::string path, recipes::operation what,
                 const stat_t& seen, call_options wait)
      : detail::compound<T>(client, name, std::move(path), std::move(wait)),
        machine_(name, this->path(), std::move(what), seen),
        lacks_stat_(!std::is_same_v<T, created> && seen.czxid == 0) {}

 private:
  void begin() override {
    if (lacks_stat_)
      return this->fail(error(errc::invalid_argument, {}, {}, "seen: must be the stat of an existing znode"));
    // What is found later says something only if the session is the one in which the write was sent.
    this->pin_session([this] { feed(recipes::start{}); });
  }

  void feed(const recipes::event& what) {
    const auto now = this->core().session();
    if (now.generation == recipe_access::generation(this->steps()) && now.id != 0) around_.session_id = now.id;
    const auto* const answer = std::get_if<recipes::reply>(&what);
    const bool shows_owner = answer != nullptr && answer->value && std::holds_alternative<node>(*answer->value);
    if (shows_owner && around_.session_id == 0) return this->fail(error(errc::session_lost));
    unique_function<std::string()> make_uuid = [this] { return recipes::random_uuid(this->steps()); };
    around_.make_uuid = &make_uuid;
    recipes::actions wanted;
    machine_.on(what, around_, wanted);
    around_.make_uuid = nullptr;
    if (machine_.answer) return conclude(*machine_.answer);
    for (auto& one : wanted) send(std::get<recipes::request>(one));
  }

  void conclude(const result<recipes::reply_value>& answer) {
    const bool unknown = !answer && answer.error().outcome() == outcome::unknown;
    if constexpr (std::is_same_v<T, removal>) {
      if (answer) return this->succeed(removal::ours);
      if (unknown && answer.error().code() == errc::no_node) return this->succeed(removal::unclear);
    } else {
      if (answer) return this->succeed(std::get<T>(*answer));
    }
    // No search deletes the late copy of an application's create, so a lost create never counts as not applied.
    if (!unknown && !std::is_same_v<T, created>) this->nothing_was_applied();
    this->fail(answer.error());
  }

  void send(recipes::request& asked) {
    auto& [which, what] = asked;
    auto& by = this->steps();
    const auto rest = this->rest();
    if (auto* made = std::get_if<recipes::create_node>(&what)) {
      by.async_create(made->path, std::move(made->data), made->options, written<created>(which), rest);
    } else if (auto* set = std::get_if<recipes::set_data>(&what)) {
      by.async_set(set->path, std::move(set->data), set->version, written<stat_t>(which), rest);
    } else if (auto* removed = std::get_if<recipes::remove_node>(&what)) {
      by.async_remove(removed->path, removed->version, written<void>(which), rest);
    } else if (auto* all = std::get_if<recipes::commit>(&what)) {
      by.async_commit(std::move(all->writes), written<recipes::committed>(which), rest);
    } else if (auto* read = std::get_if<recipes::read_node>(&what)) {
      by.async_get(read->path, answered<node>(which), {}, rest);
    } else if (auto* exists = std::get_if<recipes::check_exists>(&what)) {
      by.async_exists(exists->path, answered<stat_t>(which), {}, rest);
    } else if (auto* list = std::get_if<recipes::list_children>(&what)) {
      by.async_children(list->path, answered<child_list>(which), {}, rest);
    } else {
      detail::async_fence(by, std::get<recipes::fence>(what).path, answered<void>(which), rest);
    }
  }

  template <typename Answer>
  handler<Answer> written(recipes::tag which) {
    return this->template write_step<Answer>([this, which](const result<Answer>& answer) { take(which, answer); });
  }
  template <typename Answer>
  handler<Answer> answered(recipes::tag which) {
    return this->template step<Answer>([this, which](const result<Answer>& answer) { take(which, answer); });
  }
  /// Only a lost connection is got over; what else is no answer of the server's is the caller's to know.
  template <typename Answer>
  void take(recipes::tag which, const result<Answer>& answer) {
    if (!answer) {
      const auto& why = answer.error();
      const bool goes_on = this->worth_repeating(why) || recipes::classify(why) == recipes::trouble::refused;
      return goes_on ? feed(recipes::reply{which, why}) : this->fail(why);
    }
    recipes::reply_value value;
    if constexpr (!std::is_void_v<Answer>) value = *answer;
    feed(recipes::reply{which, std::move(value)});
  }

  single_write machine_;
  recipes::context around_;
  const bool lacks_stat_;
};

auto repeated_create(const operations& client, std::string path, std::string data, create_options options,
                     call_options wait) {
  recipes::create_node what{path, std::move(data), std::move(options)};
  if (recipes::is_sequential(what.options.mode) && check_path(path, path_kind::sequential_stem)) {
    what.path.insert(path.rfind('/') + 1, recipes::protected_name(recipes::random_uuid(client), ""));
  }
  return std::make_shared<repeated_write<created>>(client, "idempotent_create", std::move(path), std::move(what),
                                                   stat_t{}, std::move(wait));
}

auto repeated_set(const operations& client, std::string path, std::string data, const stat_t& seen, call_options wait) {
  recipes::set_data what{path, std::move(data)};
  return std::make_shared<repeated_write<stat_t>>(client, "idempotent_set", std::move(path), std::move(what), seen,
                                                  std::move(wait));
}

auto repeated_remove(const operations& client, std::string path, const stat_t& seen, call_options wait) {
  recipes::remove_node what{path};
  return std::make_shared<repeated_write<removal>>(client, "idempotent_remove", std::move(path), std::move(what), seen,
                                                   std::move(wait));
}

/// Looks and removes until the node is gone. Kept alive by the handlers of its requests, on the core's inner strand.
class background_remover final : public std::enable_shared_from_this<background_remover> {
 public:
  background_remover(const operations& client, std::string path, const stat_t& seen)
      : core_(recipe_access::core(client)), path_(std::move(path)), seen_(seen) {
    const auto now = core_->session();
    own_ephemeral_ = seen.ephemeral_owner != 0 && seen.ephemeral_owner == now.id;
    steps_ = operations(core_, core_->inner_executor(), own_ephemeral_ ? now.generation : 0);
    if (!own_ephemeral_) open_ = core_->keep_open({});
  }

  void look() {
    steps_.async_exists(path_, [self = shared_from_this()](const result<stat_t>& answer) { self->on_look(answer); });
  }

 private:
  void on_look(const result<stat_t>& answer) {
    if (!answer) return on_problem(answer.error());
    if (answer->czxid != seen_.czxid) return;
    steps_.async_remove(path_, answer->version, [self = shared_from_this()](const result<void>& removed) {
      if (!removed) self->on_problem(removed.error());
    });
  }

  void on_problem(const error& why) {
    switch (why.code()) {
      case errc::no_node: return;
      case errc::connection_loss:
      case errc::session_moved:
        // Behind a fence: a server that lags would show the node that we have removed, and another may have its version.
        detail::async_fence(steps_, path_, [self = shared_from_this()](const result<void>& answer) {
          if (!answer) return self->on_problem(answer.error());
          self->look();
        });
        return;
      case errc::bad_version: return look();  // changed between the look and the removal
      case errc::throttled:
      case errc::request_timeout: {
        auto& clock = core_->runtime().clock();
        clock.schedule(clock.now() + std::chrono::milliseconds(100), [self = shared_from_this()] { self->look(); });
        return;
      }
      case errc::session_lost:
        if (own_ephemeral_) return;
        if (core_->options().on_session_loss == session_loss::reopen) return look();
        break;
      case errc::closed:
        if (own_ephemeral_) return;
        break;
      default: break;
    }
    core_->observer().on_background_error(error(why.code(), "guaranteed_remove", path_, why.detail()));
  }

  const std::shared_ptr<detail::client_core> core_;
  const std::string path_;
  const stat_t seen_;
  bool own_ephemeral_ = false;
  operations steps_;
  std::shared_ptr<void> open_;
};

}  // namespace

void detail::start_marked_commit(const operations& client, transaction writes, const created& marker,
                                 handler<std::vector<transaction_result>> done, call_options wait) {
  std::make_shared<repeated_write<recipes::committed>>(client, "idempotent_commit", marker.path,
                                                       recipes::commit{std::move(writes)}, marker.stat, std::move(wait))
      ->run(std::move(done));
}

result<created> idempotent_create(const operations& client, std::string path, std::string data, create_options options,
                                  call_options wait) {
  return detail::block_on_compound<created>(client, "idempotent_create", [&] {
    return repeated_create(client, std::move(path), std::move(data), std::move(options), std::move(wait));
  });
}

void async_idempotent_create(const operations& client, std::string path, std::string data, create_options options,
                             handler<created> done, call_options wait) {
  detail::start_compound<created>(client, "idempotent_create", std::move(done), [&] {
    return repeated_create(client, std::move(path), std::move(data), std::move(options), std::move(wait));
  });
}

result<stat_t> idempotent_set(const operations& client, std::string path, std::string data, const stat_t& seen,
                              call_options wait) {
  return detail::block_on_compound<stat_t>(client, "idempotent_set", [&] {
    return repeated_set(client, std::move(path), std::move(data), seen, std::move(wait));
  });
}

void async_idempotent_set(const operations& client, std::string path, std::string data, const stat_t& seen,
                          handler<stat_t> done, call_options wait) {
  detail::start_compound<stat_t>(client, "idempotent_set", std::move(done), [&] {
    return repeated_set(client, std::move(path), std::move(data), seen, std::move(wait));
  });
}

result<removal> idempotent_remove(const operations& client, std::string path, const stat_t& seen, call_options wait) {
  return detail::block_on_compound<removal>(
      client, "idempotent_remove", [&] { return repeated_remove(client, std::move(path), seen, std::move(wait)); });
}

void async_idempotent_remove(const operations& client, std::string path, const stat_t& seen, handler<removal> done,
                             call_options wait) {
  detail::start_compound<removal>(client, "idempotent_remove", std::move(done),
                                  [&] { return repeated_remove(client, std::move(path), seen, std::move(wait)); });
}

void guaranteed_remove(const operations& client, std::string path, const stat_t& seen) {
  if (recipe_access::core(client)) std::make_shared<background_remover>(client, std::move(path), seen)->look();
}

}  // namespace zkr
