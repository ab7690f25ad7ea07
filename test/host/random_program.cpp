#include "host/random_program.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <random>
#include <thread>
#include <vector>

#include "support/in_child.hpp"
#include "support/public_objects.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::testing::random_programs {
namespace {

using namespace std::chrono_literals;
using runs = handler_record::runs;

struct connection {
  connection(journal& log, std::string name) : record(log, std::move(name)) {}

  client_record record;
  operations handle;
  std::stop_source stop;  ///< Ends the endless operations, whose handlers may own the client.
};

/// Something that the program owns and may destroy at any time. One of the last three members is set.
struct variable {
  variable(connection& from, std::string called) : of(from), name(std::move(called)) {}
  variable(const variable&) = delete;
  variable& operator=(const variable&) = delete;
  ~variable() {
    const activity destroying("the destructor of " + name);
    const bool was_assigning = std::exchange(ends_by_assignment, is_assigned);
    if (zk) {
      if (is_assigned) *zk = client();
      zk.reset();
      of.record.has_ended = true;
    }
    recipe = {};
    value.reset();
    ends_by_assignment = was_assigning;
    if (subscriber != nullptr) subscriber->unsubscribed = true;
  }

  std::shared_ptr<handler_record> captor;  ///< A handler counts as destroyed only after what it has captured.
  connection& of;
  const std::string name;
  bool is_assigned = false;  ///< The program assigns an empty object to it before it destroys it.
  handler_record* subscriber = nullptr;
  const handler_record* parser = nullptr;  ///< Blocking calls of `recipe` may run it.
  std::optional<client> zk;
  used_object recipe;
  std::shared_ptr<void> value;  ///< A subscription, or the result of an operation.
};

using owned = std::unique_ptr<variable>;

bool is_anything(const variable& /*one*/) { return true; }
bool is_client(const variable& one) { return one.zk.has_value(); }
bool is_recipe(const variable& one) { return static_cast<bool>(one.recipe.start); }

template <typename T>
errc error_of(const result<T>& outcome) {
  return outcome.has_value() ? errc::ok : outcome.error().code();
}

template <typename Configuration>
used_object use_configuration(Configuration made) {
  const auto own = assignable(std::move(made), [] { return Configuration(operations(), {.path = "/"}); });
  return {[own](const call_options&) {
            if constexpr (std::is_same_v<Configuration, config_store>) (void)own->publish({{"k", "v"}});
            return own->start();
          },
          [own](handler<std::shared_ptr<void>> done) {
            own->async_start([done = std::move(done)](const result<void>& outcome) mutable {
              outcome ? done(std::shared_ptr<void>()) : done(outcome.error());
            });
          },
          [own](const std::function<void()>& report) {
            return assignable(own->observe([report](const auto&) { report(); }));
          }};
}

class program {
 public:
  program(std::uint64_t seed, server& zookeeper, const std::function<void()>& use_bystander, journal& log)
      : random_(seed),
        zookeeper_(zookeeper),
        hosts_(zookeeper.connect_string() + "/" + std::to_string(seed)),
        use_bystander_(use_bystander),
        log_(log) {}

  void run() {
    using step = void (program::*)();
    static const std::vector<std::pair<std::size_t, step>> percentages{{4, &program::connect},
                                                                       {12, &program::create_recipe},
                                                                       {4, &program::create_configuration},
                                                                       {14, &program::start},
                                                                       {6, &program::block},
                                                                       {8, &program::subscribe},
                                                                       {6, &program::campaign},
                                                                       {5, &program::capture},
                                                                       {4, &program::watch},
                                                                       {1, &program::update},
                                                                       {2, &program::join},
                                                                       {14, &program::make_progress},
                                                                       {12, &program::destroy},
                                                                       {2, &program::close},
                                                                       {2, &program::destroy_while_server_stalls},
                                                                       {3, &program::destroy_loop},
                                                                       {1, &program::fork}};
    log_.program_thread = std::this_thread::get_id();
    connect();
    for (auto left = 4 + below(20); left > 0; --left) {
      auto chosen = percentages.begin();
      for (auto draw = below(100); draw >= chosen->first; ++chosen) draw -= chosen->first;
      (this->*chosen->second)();
    }
    finish();
  }

 private:
  // ---- steps ----

  void connect() {
    auto& made = connections_.emplace_back(log_, numbered("client"));
    if (one_in(2)) {
      auto& loop = loops_[below(loops_.size())];
      if (!loop) loop = pollable_executor::create().value();
      made.record.loop = loop.get();
    }
    struct silent final : observer {};
    const std::shared_ptr<observer> listener(new silent, [&made](const silent* ended) {
      delete ended;
      made.record.freed = true;
    });
    const bool has_own_threads = one_in(16);
    log_.note("connect " + made.record.name + (made.record.loop != nullptr ? " on a loop" : "") +
              (has_own_threads ? " with its own runtime" : ""));
    auto& zk = add(made, made.record.name).zk;
    zk = client::connect({.hosts = hosts_,
                          .operation_timeout = 1h,
                          .start = one_in(8) ? start_mode::background : start_mode::wait,
                          .chroot = missing_chroot::create,
                          .close_timeout = 1h,
                          .callback_executor = made.record.loop != nullptr ? &made.record : nullptr,
                          .observer = listener,
                          .runtime = has_own_threads ? runtime::create() : nullptr})
             .value();
    made.handle = *zk;
  }

  void create_recipe() {
    static const auto kinds = public_objects();
    if (kind_ == nullptr || !one_in(3)) kind_ = &kinds[below(kinds.size())];  // Recipes of one kind contend.
    auto& of = any_connection();
    auto& made = add(of, numbered(kind_->name));
    log_.note("create " + made.name + " on " + of.record.name);
    made.recipe = kind_->make(of.handle, last_number_);
    if (kind_->name.starts_with("config_"))
      made.parser = expect(of, "the parser of " + made.name, runs::repeatedly).get();
  }

  void create_configuration() {
    auto& made = add(any_connection(), numbered("configuration"));
    log_.note("create " + made.name + " on " + made.of.record.name);
    const auto parser = expect(made.of, "the parser of " + made.name, runs::repeatedly, captive(made.of));
    made.parser = parser.get();
    const auto parse = [parser](const std::string&) { return parser->on_call(), result<int>(1); };
    const auto validate = [parser](const config_content&) { return parser->on_call(), result<void>(); };
    made.recipe = one_in(2) ? use_configuration(config_value<int>(made.of.handle, {.path = "/", .parse = parse}))
                            : use_configuration(config_store(made.of.handle, {.path = "/store", .validate = validate}));
  }

  void start() {
    auto* const one = find(is_recipe);
    if (one == nullptr) return create_recipe();
    const auto done = expect(one->of, numbered("operation") + " of " + one->name, runs::once);
    const auto calling = call("start " + done->name, done.get());
    one->recipe.start([this, &of = one->of, done, keeps = !one_in(3)](result<std::shared_ptr<void>> outcome) {
      done->on_call();
      if (!outcome.has_value()) return;
      auto got = wrap(of, "the result of " + done->name, *std::move(outcome));
      if (keeps) keep(std::move(got));
    });
  }

  void block() {
    auto* const one = find(is_recipe);
    if (one == nullptr) return create_recipe();
    const auto calling = call("block on " + one->name, one->parser);
    (void)one->recipe.block({.timeout = 3ms});  // The program itself may hold the lock.
  }

  void subscribe() {
    auto* const source = find(is_recipe);
    auto& made = add(source != nullptr ? source->of : any_connection(), numbered("subscription"));
    const auto reports = expect(made.of, made.name, runs::repeatedly, captive(made.of));
    made.subscriber = reports.get();
    if (source != nullptr && source->parser != nullptr) {
      // Another thread may destroy the client during a blocking call of this configuration.
      reports->may_follow = [&of = made.of, parser = source->parser](const void* other) {
        return other == parser && of.handle.session().state == session_state::closed;
      };
    }
    const auto report = [reports](const auto&...) { reports->on_call(); };
    const auto calling =
        call("create " + made.name + " on " + (source != nullptr ? source->name : made.of.record.name), reports.get());
    if (source != nullptr) made.value = source->recipe.observe(report);
    if (made.value) return;
    auto& zk = made.of.handle;
    made.value = assignable(one_in(2) ? zk.watch_session(report) : zk.watch_children("/", report));
  }

  /// Calls async_run. The leadership goes into a variable, or into the handler of a timer.
  void campaign() {
    auto& of = any_connection();
    auto& election = add(of, numbered("election"));
    const auto& zk = of.handle;
    const auto terms = expect(of, "lead of " + election.name, runs::repeatedly, captive(of));
    const auto done = expect(of, "done of " + election.name, runs::once);
    auto lead = [this, &of, terms, pause = timer(of.handle), name = election.name, waits = one_in(2)](leadership won) {
      terms->on_call();
      auto held = wrap(of, "the leadership of " + name, assignable(std::move(won)));
      if (!waits) return keep(std::move(held));
      held->captor = terms;
      pause.async_wait_for(1h, [held = std::move(held)](const result<void>&) {}, {.stop = of.stop.get_token()});
    };
    const auto calling = call("run " + election.name + " on " + of.record.name, done.get());
    const auto run_on = [&](auto made) {
      made.async_run(std::move(lead), endless(of, done, nullptr), {.stop = of.stop.get_token()});
      election.value = std::make_shared<decltype(made)>(std::move(made));
    };
    one_in(3) ? run_on(claim_election(zk, {.path = "/claim"})) : run_on(leader_election(zk, {.path = "/run"}));
  }

  /// Moves a variable into a handler of its own client. Handlers that destroyed each other's clients would deadlock.
  void capture() {
    auto one = take(is_anything);
    if (!one) return;
    auto& of = one->of;
    const bool waits = one_in(3);
    const auto done = expect(of, numbered(waits ? "wait" : "read"), runs::once);
    one->captor = done;
    const auto calling = call("move " + one->name + " into the handler of " + done->name, done.get());
    if (waits)
      return timer(of.handle).async_wait_for(1h, endless(of, done, std::move(one)), {.stop = of.stop.get_token()});
    of.handle.async_get("/", [done, one = std::move(one), destroys = one_in(2)](const result<node>&) mutable {
      done->on_call();
      if (destroys) one.reset();
    });
  }

  /// Passes a one-shot watch to a read that fails, or sets one that has no owner or fires at once.
  void watch() {
    auto& of = any_connection();
    const auto fired = expect(of, numbered("watch"), runs::at_most_once, captive(of));
    const auto path = "/watch" + std::to_string(last_number_);
    const auto calling = call("set " + fired->name + " on " + of.record.name, fired.get());
    read_options how{.watch = [fired](const watch_event&) { fired->on_call(); }};
    switch (below(4)) {
      case 0: return of.handle.async_get(path, {}, std::move(how));
      case 1: return (void)of.handle.get(path, std::move(how));
      case 2: how.watch_owner.emplace(); return of.handle.async_exists(path, {}, std::move(how));
      default: of.handle.async_exists(path, {}, std::move(how)); of.handle.async_create(path, "", {}, {});
    }
  }

  void update() {
    auto& of = any_connection();
    const auto changes = expect(of, numbered("update"), runs::repeatedly, captive(of));
    const auto calling = call("start " + changes->name + " on " + of.record.name, changes.get());
    const auto change = [changes](const std::string&) { return changes->on_call(), std::optional<std::string>("x"); };
    shared_value(of.handle, {.path = "/value"}).async_update(change, {}, {.timeout = one_in(2) ? 200us : 1h});
  }

  void join() {
    auto& made = add(any_connection(), numbered("member"));
    const auto callbacks = expect(made.of, "a callback of " + made.name, runs::repeatedly, captive(made.of));
    made.subscriber = callbacks.get();
    const auto calling = call("create " + made.name + " on " + made.of.record.name, callbacks.get());
    partition_group group(made.of.handle, {.path = "/group", .id = std::to_string(last_number_), .initial_count = 1});
    group.async_join({.on_assigned = [callbacks](const partition&) { callbacks->on_call(); }}, {});
    made.value = assignable(std::move(group), [] { return partition_group(operations(), {.path = "/", .id = "-"}); });
  }

  void make_progress() {
    auto& of = any_connection();
    const bool runs_loops = !one_in(4);
    const auto calling = call("make requests with " + of.record.name + (runs_loops ? " and run the loops" : ""));
    for (auto left = 1 + below(6); left > 0; --left) {
      (void)of.handle.set("/", "x");
      if (runs_loops) run_loops();
    }
    collect();
  }

  void destroy() {
    auto one = take(is_anything);
    if (!one) return;
    one->is_assigned = one_in(2);
    log_.note((one->is_assigned ? "assign to " : "destroy ") + one->name);
    auto& record = one->of.record;
    const auto& handle = one->of.handle;
    const bool was_client = is_client(*one);
    one.reset();
    if (!was_client || log_.in_child) return;
    if (handle.session().state != session_state::closed)
      return log_.fail(record.name + " is open after its destructor");
    record.destroyed = true;
    if (record.loop != nullptr) {
      if (one_in(2)) return;
      log_.note("run the loop");
      record.loop->run_pending();
    }
    for (const auto& open : handlers_) {
      if (&open->client == &record && open->expected == runs::once && open->calls == 0) {
        log_.fail(open->name + " is still open, although its client is destroyed");
      }
    }
  }

  void close() {
    auto* const one = find(is_client);
    if (one == nullptr) return;
    if (one_in(2)) {
      const auto calling = call("close " + one->name);
      return one->zk->close();
    }
    const auto done = expect(one->of, "async_close of " + one->name, runs::once);
    const auto calling = call("start " + done->name, done.get());
    one->zk->async_close([done](const result<void>&) { done->on_call(); });
  }

  /// No client can finish closing until the bystander has been served.
  void destroy_while_server_stalls() {
    log_.note("pause the server for one step");
    zookeeper_.pause();
    const std::jthread other([this] {
      for (int round = 0; round < 3; ++round) use_bystander_();
      zookeeper_.resume();
    });
    destroy();
  }

  /// Destroys a loop with its waiting tasks, if its clients are known to be gone.
  void destroy_loop() {
    auto& loop = loops_[below(loops_.size())];
    const auto needs_it = [&](const connection& one) { return one.record.loop == loop.get() && !one.record.destroyed; };
    if (!loop || std::any_of(connections_.begin(), connections_.end(), needs_it)) return;
    for (const auto& one : handlers_) {
      if (one->client.loop == loop.get() && one->expected == runs::once) one->expected = runs::at_most_once;
    }
    log_.note("destroy a loop");
    const activity destroying("the destructor of a loop");
    loop.reset();
  }

  void fork() {
    const auto calling = call("fork");
    const int status = in_child([this] {
      if (is_sanitized) return 0;  // The child could hang on a lock of the sanitizer's allocator.
      log_.in_child = true;
      if (run_loops() != 0) log_.fail("a loop runs tasks of the parent");
      for (const auto& one : variables_) {
        if (!is_recipe(*one)) continue;
        auto code = errc::ok;
        one->recipe.start([&code](const auto& outcome) { code = error_of(outcome); });
        if (code != errc::closed) log_.fail(one->name + " is not closed");
      }
      while (!variables_.empty()) destroy();
      loops_ = {};
      return 0;
    });
    if (status != 0) log_.fail("the child has ended with status " + std::to_string(status));
  }

  void finish() {
    for (collect(); !variables_.empty();) one_in(3) ? destroy_loop() : destroy();
    destroy_loop();
    for (auto& one : connections_) {
      const auto calling = call("drop the handle of " + one.record.name);
      if (!one.record.destroyed) one.stop.request_stop();
      one.handle = {};
    }
    for (const auto& one : handlers_) {
      await("the library destroys " + one->name, one->freed);
      const int least = one->expected == runs::once ? 1 : 0;
      if (one->calls < least || (one->calls > 1 && one->expected != runs::repeatedly)) {
        log_.fail(one->name + " has run " + std::to_string(one->calls) + " times");
      }
    }
    for (const auto& one : connections_) {
      await("the library frees " + one.record.name, one.record.freed);
    }
  }

  // ---- what the steps share ----

  std::size_t below(std::size_t limit) { return random_() % std::max<std::size_t>(limit, 1); }
  bool one_in(std::size_t cases) { return below(cases) == 0; }
  std::string numbered(const std::string& name) { return name + " " + std::to_string(++last_number_); }
  connection& any_connection() { return connections_[below(connections_.size())]; }

  activity call(const std::string& step, const handler_record* made_for = nullptr) {
    log_.note(step);
    return activity("the step \"" + step + "\"", made_for);
  }

  /// Returns the record of a new handler, which must capture it. The handler then also owns `captured`.
  std::shared_ptr<handler_record> expect(connection& of, std::string name, runs how_often, owned captured = nullptr) {
    if (captured) log_.note("move " + captured->name + " into " + name);
    handlers_.push_back(std::make_unique<handler_record>(of.record, std::move(name), how_often));
    return {handlers_.back().get(),
            [captured = std::shared_ptr<variable>(std::move(captured))](handler_record* record) mutable {
              record->on_destruction();
              captured.reset();
              record->freed = true;
            }};
  }

  /// Sometimes takes away the variable that owns this client.
  owned captive(const connection& of) {
    if (one_in(2)) return nullptr;
    const auto found = std::find_if(variables_.begin(), variables_.end(),
                                    [&](const owned& one) { return &one->of == &of && is_client(*one); });
    if (found == variables_.end()) return nullptr;
    auto one = std::move(*found);
    variables_.erase(found);
    return one;
  }

  /// Returns the handler of an operation that ends only with its client or its stop token.
  static handler<void> endless(connection& of, const std::shared_ptr<handler_record>& done, owned captured) {
    return [&of, done, captured = std::move(captured)](const result<void>& outcome) {
      done->on_call();
      const auto code = error_of(outcome);
      if (code == errc::closed || (code == errc::cancelled && of.stop.stop_requested())) return;
      of.record.log.fail(done->name + " ends with " + (outcome ? "success" : outcome.error().message()));
    };
  }

  variable& add(connection& of, std::string name) {
    return *variables_.emplace_back(wrap(of, std::move(name), nullptr));
  }

  static owned wrap(connection& of, std::string name, std::shared_ptr<void> value) {
    auto made = std::make_unique<variable>(of, std::move(name));
    made->value = std::move(value);
    return made;
  }

  /// Returns a random variable that fits, after moving it to the end of the list.
  variable* find(bool (*fits)(const variable&)) {
    const auto first = below(variables_.size());
    for (std::size_t i = 0; i < variables_.size(); ++i) {
      auto& one = variables_[(first + i) % variables_.size()];
      if (!fits(*one)) continue;
      one.swap(variables_.back());
      return variables_.back().get();
    }
    return nullptr;
  }

  owned take(bool (*fits)(const variable&)) {
    if (find(fits) == nullptr) return nullptr;
    auto one = std::move(variables_.back());
    variables_.pop_back();
    return one;
  }

  /// Passes a result from a handler to collect().
  void keep(owned one) {
    const std::scoped_lock lock(mutex_);
    arrived_.push_back(std::move(one));
  }

  void collect() {
    const std::scoped_lock lock(mutex_);
    for (auto& one : std::exchange(arrived_, {})) variables_.push_back(std::move(one));
  }

  std::size_t run_loops() {
    std::size_t tasks = 0;
    for (const auto& loop : loops_) tasks += loop ? loop->run_pending() : 0;
    return tasks;
  }

  void await(const std::string& what, const std::atomic<bool>& has_happened) {
    if (!has_happened) log_.note("wait until " + what);
    for (auto pause = 50us; !has_happened; pause = std::min(2 * pause, 5000us)) {
      for (collect(); !variables_.empty();) destroy();
      if (run_loops() == 0) std::this_thread::sleep_for(pause);
    }
  }

  std::mt19937_64 random_;
  server& zookeeper_;
  const std::string hosts_;
  const std::function<void()>& use_bystander_;
  journal& log_;
  int last_number_ = 0;
  const object_kind* kind_ = nullptr;
  std::deque<connection> connections_;
  std::vector<std::unique_ptr<handler_record>> handlers_;
  std::array<std::unique_ptr<pollable_executor>, 2> loops_;
  std::vector<owned> variables_;
  std::mutex mutex_;
  std::vector<owned> arrived_;  // guarded by mutex_
};

}  // namespace

void run_program(std::uint64_t seed, server& zookeeper, const std::function<void()>& use_bystander, journal& log) {
  program(seed, zookeeper, use_bystander, log).run();
}

}  // namespace zkr::testing::random_programs
