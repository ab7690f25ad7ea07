#pragma once

// The asynchronous operations with asio's completion tokens: standalone asio 1.22 or later, or Boost's (asio_library.hpp). Nothing
// else of zkrecipes includes it. docs/asio.md is its guide.

#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "zkrecipes/asio_library.hpp"
#include "zkrecipes/asio_throwing.hpp"
#include "zkrecipes/operations.hpp"
#include "zkrecipes/watch_stream.hpp"

namespace zkr {

/// Which of asio's cancellation types end an operation. All of them end it by its stop token (`cancelled`).
///
/// `total` promises that nothing was done: a write that may have left cannot promise that.
inline constexpr auto cancels_write = asio::cancellation_type::terminal | asio::cancellation_type::partial;
inline constexpr auto cancels_read = cancels_write | asio::cancellation_type::total;

namespace detail {

/// A handler that waits for its operation in the name of one of asio's execution contexts.
class asio_waiter : public std::enable_shared_from_this<asio_waiter> {
 public:
  asio_waiter() noexcept = default;
  asio_waiter(const asio_waiter&) = delete;
  asio_waiter& operator=(const asio_waiter&) = delete;
  virtual ~asio_waiter() = default;
  /// Destroys the handler, uncalled, and all else that refers to the context; cancels the operation.
  virtual void abandon() noexcept = 0;

 private:
  friend class asio_waiters;
  asio_waiter** link_ = nullptr;  ///< What points to this one; nullptr: it is in no list.
  asio_waiter* next_ = nullptr;
};

/// The handlers that wait in the name of one execution context. It may end before they are called: then they go with it,
/// and the coroutines that they are. Whoever is in the list is kept by its operation.
class asio_waiters {
 public:
  /// @return false where the context has ended.
  [[nodiscard]] bool add(asio_waiter& one) {
    const std::scoped_lock lock(mutex_);
    if (over_) return false;
    one.next_ = first_;
    one.link_ = &first_;
    if (first_ != nullptr) first_->link_ = &one.next_;
    first_ = &one;
    return true;
  }
  /// Takes one out and, while the context is certain to live, calls `then`. @return false where it was not there.
  template <typename F>
  bool take(asio_waiter& one, F then) {
    const std::scoped_lock lock(mutex_);
    if (one.link_ == nullptr) return false;
    remove(one);
    then();
    return true;
  }
  void shut_down() {
    std::vector<std::shared_ptr<asio_waiter>> left;
    {
      const std::scoped_lock lock(mutex_);
      over_ = true;
      while (first_ != nullptr) {
        left.push_back(first_->shared_from_this());
        remove(*first_);
      }
    }
    for (const auto& one : left) one->abandon();
  }

 private:
  static void remove(asio_waiter& one) noexcept {
    *one.link_ = one.next_;
    if (one.next_ != nullptr) one.next_->link_ = one.link_;
    one.link_ = nullptr;
  }

  std::mutex mutex_;
  asio_waiter* first_ = nullptr;
  bool over_ = false;
};

/// What tells us of a context's end: contexts shut their services down first.
class asio_service : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;

  explicit asio_service(asio::execution_context& of) : service(of) {}
  [[nodiscard]] const std::shared_ptr<asio_waiters>& waiters() const noexcept { return waiters_; }

 private:
  void shutdown() override { waiters_->shut_down(); }

  const std::shared_ptr<asio_waiters> waiters_ = std::make_shared<asio_waiters>();
};

/// Joins a cancellation slot with the caller's own stop token: either ends the operation.
class asio_stop {
 public:
  template <typename Slot>
  void join(Slot slot, asio::cancellation_type allowed, call_options& wait) {
    if (wait.stop.stop_possible()) from_caller_.emplace(wait.stop, relay{source_});
    wait.stop = source_.get_token();
    // It stays in the slot when the operation has ended, and does nothing then: to empty the slot would be a race with
    // the signal where there is no executor for both.
    if (slot.is_connected()) {
      slot.assign([source = source_, allowed](asio::cancellation_type type) mutable {
        if ((type & allowed) != asio::cancellation_type::none) source.request_stop();
      });
    }
  }
  void request() noexcept { source_.request_stop(); }

 private:
  struct relay {
    std::stop_source to;
    void operator()() const { to.request_stop(); }
  };
  std::stop_source source_;
  std::optional<std::stop_callback<relay>> from_caller_;
};

/// A handler with its answer, as an executor takes it; keeps the handler's allocator.
template <typename T, typename Handler>
struct asio_completion {
  using allocator_type = asio::associated_allocator_t<Handler>;

  [[nodiscard]] allocator_type get_allocator() const noexcept { return asio::get_associated_allocator(handler); }
  void operator()() { std::move(handler)(std::move(answer)); }

  Handler handler;
  result<T> answer;
};

/// An operation whose handler has an executor of asio.
template <typename T, typename Handler>
class asio_operation final : public asio_waiter {
 public:
  using executor_type = asio::associated_executor_t<Handler>;

  explicit asio_operation(Handler&& of) : own_(std::in_place, std::move(of)) {
    const auto executor = own_->work.get_executor();
    waiters_ = asio::use_service<asio_service>(asio::query(executor, asio::execution::context)).waiters();
  }

  /// Ends the operation of `wait` when the handler's cancellation slot says so. @return false: the context has ended.
  [[nodiscard]] bool begin(asio::cancellation_type allowed, call_options& wait) {
    stop_.join(asio::get_associated_cancellation_slot(own_->handler), allowed, wait);
    return waiters_->add(*this);
  }
  void complete(result<T> answer) {
    waiters_->take(*this, [&] {
      auto own = *std::move(own_);
      own_.reset();
      const auto executor = own.work.get_executor();
      asio::post(executor, asio_completion<T, Handler>{std::move(own.handler), std::move(answer)});
    });
  }
  /// The operation ended without an answer: an executor dropped it.
  void drop() noexcept {
    if (waiters_->take(*this, [] {})) abandon();
  }
  void abandon() noexcept override {
    own_.reset();
    stop_.request();
  }

 private:
  struct owned {
    explicit owned(Handler&& of) : handler(std::move(of)), work(asio::get_associated_executor(handler)) {}
    Handler handler;
    asio::executor_work_guard<executor_type> work;  ///< The context runs on for as long as we wait.
  };
  std::optional<owned> own_;
  std::shared_ptr<asio_waiters> waiters_;
  asio_stop stop_;
};

/// What the operation itself gets for a handler.
template <typename T, typename Handler>
class asio_ticket {
 public:
  explicit asio_ticket(std::shared_ptr<asio_operation<T, Handler>> of) noexcept : of_(std::move(of)) {}
  asio_ticket(asio_ticket&&) noexcept = default;
  asio_ticket& operator=(asio_ticket&&) = delete;
  ~asio_ticket() {
    if (of_) of_->drop();
  }
  void operator()(result<T> answer) { std::exchange(of_, nullptr)->complete(std::move(answer)); }

 private:
  std::shared_ptr<asio_operation<T, Handler>> of_;
};

/// Marks this thread as one inside an initiating function, where asio calls no handler.
class asio_initiating {
 public:
  asio_initiating() noexcept { ++depth(); }
  ~asio_initiating() { --depth(); }
  asio_initiating(const asio_initiating&) = delete;
  asio_initiating& operator=(const asio_initiating&) = delete;

  [[nodiscard]] static bool here() noexcept { return depth() > 0; }

 private:
  static int& depth() noexcept {
    thread_local int depth = 0;
    return depth;
  }
};

/// Whether there is no context that could end before the operation does. True of handlers without an executor of their
/// own, which run where the client's handlers run, and of futures.
template <typename Executor>
constexpr bool is_without_context =
    std::is_same_v<Executor, asio::system_executor> || !asio::can_query<Executor, asio::execution::context_t>::value;

template <typename T, typename Handler>
struct asio_plain_handler {
  void operator()(result<T> answer) {
    const auto executor = asio::get_associated_executor(handler);
    asio_completion<T, Handler> whole{std::move(handler), std::move(answer)};
    if (asio_initiating::here()) {
      asio::post(executor, std::move(whole));
    } else {
      asio::dispatch(executor, std::move(whole));
    }
  }
  Handler handler;
  std::shared_ptr<asio_stop> stop;
};

template <typename T, typename Start>
struct asio_initiation {
  template <typename Handler>
  void operator()(Handler&& completion) {
    using kept = std::decay_t<Handler>;
    const asio_initiating here;
    kept own(std::forward<Handler>(completion));
    if constexpr (is_without_context<asio::associated_executor_t<kept>>) {
      std::shared_ptr<asio_stop> stop;
      if (const auto slot = asio::get_associated_cancellation_slot(own); slot.is_connected()) {
        stop = std::make_shared<asio_stop>();
        stop->join(slot, allowed, wait);
      }
      start(handler<T>(asio_plain_handler<T, kept>{std::move(own), std::move(stop)}), std::move(wait));
    } else {
      const auto one = std::make_shared<asio_operation<T, kept>>(std::move(own));
      if (!one->begin(allowed, wait)) return;
      start(handler<T>(asio_ticket<T, kept>(one)), std::move(wait));
    }
  }

  Start start;
  call_options wait;
  asio::cancellation_type allowed;
};

// Options are templates so that they can be written in the place of an argument inside of `co_await`; see `lent`.
template <typename T>
concept call_options_like = std::is_convertible_v<T, call_options>;
template <typename T>
concept create_options_like = std::is_convertible_v<T, create_options>;
template <typename T>
concept read_options_like = std::is_convertible_v<T, read_options>;
}  // namespace detail

/// Starts whatever ends with a `handler<T>`, and ends it as the completion token says: the signature is `void(result<T>)`.
/// For operations that have no form of their own below, of users' recipes for example.
///
/// @param start    called once, `start(handler<T>, call_options)`; takes the options as its own.
/// @param cancels  the cancellation types that fire the stop token among those options.
/// @par Threads      the handler is posted to its associated executor; one without runs where `start` calls its handler.
/// @par Cancellation  by the token's slot, or `wait.stop`. A handler that is destroyed with its execution context (a
///                   suspended coroutine) cancels the operation and is not called.
template <typename T, typename Start, typename Token, detail::call_options_like Wait = detail::call_options_in_place>
auto async_start(Start start, Token&& token, Wait wait = {}, asio::cancellation_type cancels = cancels_write) {
  return asio::async_initiate<Token, void(result<T>)>(
      detail::asio_initiation<T, Start>{std::move(start), std::move(wait), cancels}, token);
}

/// A watch_stream with completion tokens.
///
/// ```
/// auto states = zkr::async(client).watch("/config");
/// while (const auto now = co_await states.next(asio::use_awaitable)) …
/// ```
template <typename Change>
class [[nodiscard]] async_stream {
 public:
  explicit async_stream(const operations& client, std::string path = "/") : of_(client, std::move(path)) {}

  /// The next state: `void(result<Change>)`. The stream must live, and not be moved, until this has begun (with `deferred`
  /// and `use_awaitable`: until it is awaited); destroyed later, it ends the call with `closed`.
  ///
  /// A time limit and a stop token in `wait` lose no state. A cancellation from outside may: where the state was taken
  /// already and the token's handler is on its way, as `||` with a timer has it, the state goes with the handler.
  ///
  /// @par Cancellation  by all types.
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto next(Token&& token, Wait wait = {}) {
    auto start = [this](handler<Change> done, call_options how) { of_.async_next(std::move(done), std::move(how)); };
    return async_start<Change>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  /// Ends it, and a call that waits, with `closed`.
  void cancel() noexcept { of_.cancel(); }

 private:
  watch_stream<Change> of_;
};

/// ZooKeeper's operations on one client with completion tokens: parameters, deadlines and errors are those of `operations`,
/// the token stands where the handler does. Copies share the client; they do not keep it open.
class async_operations {
 public:
  explicit async_operations(operations of) noexcept : of_(std::move(of)) {}

  template <typename Token, detail::create_options_like Options = detail::create_options_in_place,
            detail::call_options_like Wait = detail::call_options_in_place>
  auto create(std::string path, std::string data, Options options, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path), data = std::move(data),
                  options = create_options(std::move(options))](handler<created> done, call_options how) mutable {
      of.async_create(std::move(path), std::move(data), std::move(options), std::move(done), std::move(how));
    };
    return async_start<created>(std::move(start), std::forward<Token>(token), std::move(wait));
  }
  template <typename Token, detail::read_options_like Options = detail::read_options_in_place,
            detail::call_options_like Wait = detail::call_options_in_place>
  auto get(std::string path, Token&& token, Options options = {}, Wait wait = {}) const {
    return read<node>(&operations::async_get, std::move(path), std::forward<Token>(token), std::move(options),
                      std::move(wait));
  }
  template <typename Token, detail::read_options_like Options = detail::read_options_in_place,
            detail::call_options_like Wait = detail::call_options_in_place>
  auto exists(std::string path, Token&& token, Options options = {}, Wait wait = {}) const {
    return read<stat_t>(&operations::async_exists, std::move(path), std::forward<Token>(token), std::move(options),
                        std::move(wait));
  }
  template <typename Token, detail::read_options_like Options = detail::read_options_in_place,
            detail::call_options_like Wait = detail::call_options_in_place>
  auto children(std::string path, Token&& token, Options options = {}, Wait wait = {}) const {
    return read<child_list>(&operations::async_children, std::move(path), std::forward<Token>(token),
                            std::move(options), std::move(wait));
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto set(std::string path, std::string data, std::int32_t version, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path), data = std::move(data), version](handler<stat_t> done,
                                                                                     call_options how) mutable {
      of.async_set(std::move(path), std::move(data), version, std::move(done), std::move(how));
    };
    return async_start<stat_t>(std::move(start), std::forward<Token>(token), std::move(wait));
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto remove(std::string path, std::int32_t version, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path), version](handler<void> done, call_options how) mutable {
      of.async_remove(std::move(path), version, std::move(done), std::move(how));
    };
    return async_start<void>(std::move(start), std::forward<Token>(token), std::move(wait));
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto sync(std::string path, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path)](handler<void> done, call_options how) mutable {
      of.async_sync(std::move(path), std::move(done), std::move(how));
    };
    return async_start<void>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto get_acl(std::string path, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path)](handler<acl_list> done, call_options how) mutable {
      of.async_get_acl(std::move(path), std::move(done), std::move(how));
    };
    return async_start<acl_list>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto set_acl(std::string path, acl_list acl, std::int32_t version, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path), acl = std::move(acl), version](handler<void> done,
                                                                                   call_options how) mutable {
      of.async_set_acl(std::move(path), std::move(acl), version, std::move(done), std::move(how));
    };
    return async_start<void>(std::move(start), std::forward<Token>(token), std::move(wait));
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto get_all(std::vector<std::string> paths, Token&& token, Wait wait = {}) const {
    using nodes = std::vector<result<node>>;
    auto start = [of = of_, paths = std::move(paths)](handler<nodes> done, call_options how) mutable {
      of.async_get_all(std::move(paths), std::move(done), std::move(how));
    };
    return async_start<nodes>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto who_am_i(Token&& token, Wait wait = {}) const {
    using identities = std::vector<identity>;
    auto start = [of = of_](handler<identities> done, call_options how) mutable {
      of.async_who_am_i(std::move(done), std::move(how));
    };
    return async_start<identities>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto ephemerals(std::string prefix, Token&& token, Wait wait = {}) const {
    using paths = std::vector<std::string>;
    auto start = [of = of_, prefix = std::move(prefix)](handler<paths> done, call_options how) mutable {
      of.async_ephemerals(std::move(prefix), std::move(done), std::move(how));
    };
    return async_start<paths>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto count_below(std::string path, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, path = std::move(path)](handler<std::int32_t> done, call_options how) mutable {
      of.async_count_below(std::move(path), std::move(done), std::move(how));
    };
    return async_start<std::int32_t>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto commit(transaction writes, Token&& token, Wait wait = {}) const {
    using results = std::vector<transaction_result>;
    auto start = [of = of_, writes = std::move(writes)](handler<results> done, call_options how) mutable {
      of.async_commit(std::move(writes), std::move(done), std::move(how));
    };
    return async_start<results>(std::move(start), std::forward<Token>(token), std::move(wait));
  }
  template <typename Token, detail::call_options_like Wait = detail::call_options_in_place>
  auto add_auth(std::string scheme, std::string credentials, Token&& token, Wait wait = {}) const {
    auto start = [of = of_, scheme = std::move(scheme), credentials = std::move(credentials)](
                     handler<void> done, call_options how) mutable {
      of.async_add_auth(std::move(scheme), std::move(credentials), std::move(done), std::move(how));
    };
    return async_start<void>(std::move(start), std::forward<Token>(token), std::move(wait));
  }

  /// The states of a node, of its children, of the session, one after the other.
  [[nodiscard]] async_stream<node_change> watch(std::string path) const {
    return async_stream<node_change>(of_, std::move(path));
  }
  [[nodiscard]] async_stream<children_change> watch_children(std::string path) const {
    return async_stream<children_change>(of_, std::move(path));
  }
  [[nodiscard]] async_stream<session_info> watch_session() const { return async_stream<session_info>(of_); }

 private:
  template <typename T, typename Token>
  auto read(void (operations::*which)(std::string, handler<T>, read_options, call_options), std::string path,
            Token&& token, read_options options, call_options wait) const {
    auto start = [of = of_, which, path = std::move(path), options = std::move(options)](handler<T> done,
                                                                                         call_options how) mutable {
      (of.*which)(std::move(path), std::move(done), std::move(options), std::move(how));
    };
    return async_start<T>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_read);
  }

  operations of_;
};

/// @par Threads  as of `operations`; a handler runs on its associated executor, or where the client's handlers run.
[[nodiscard]] inline async_operations async(operations of) { return async_operations(std::move(of)); }

namespace detail {

/// What cannot be copied is held (a lock, a leadership, a registration): it is given back where nobody takes it.
template <typename T>
constexpr auto cancels_call = std::is_void_v<T> || std::is_copy_constructible_v<T> ? cancels_write : cancels_read;

/// Whether a call with this token gives something to await in its place.
template <typename Token, typename T>
concept awaited_in_place =
    requires(typename asio::async_result<std::decay_t<Token>, void(result<T>)>::return_type given) {
  given.await_ready();
};

/// An aggregate that was made before the expression that takes it. g++ 12 would destroy the members of one in braces there twice.
template <typename T>
class needs_a_name_in_co_await {
 public:
  needs_a_name_in_co_await(const T& named) : value_(named) {}
  needs_a_name_in_co_await(T&& named) : value_(std::move(named)) {}
  operator T() && { return std::move(value_); }

 private:
  T value_;
};
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
template <typename T>
using in_co_await =
    std::conditional_t<std::is_aggregate_v<T> && !std::is_trivially_destructible_v<T>, needs_a_name_in_co_await<T>, T>;
#else
template <typename T>
using in_co_await = T;
#endif

/// A member function that ends with a handler, called with a completion token in its place. `Before` are the parameters that
/// stand before the handler, as values; this looks for it among the others.
template <typename Object, typename Function, typename Before, typename... Others>
class asio_function;

template <typename Object, typename Function, typename... Before, typename Next, typename... Others>
class asio_function<Object, Function, std::tuple<Before...>, Next, Others...>
    : public asio_function<Object, Function, std::tuple<Before..., std::decay_t<Next>>, Others...> {
  using asio_function<Object, Function, std::tuple<Before..., std::decay_t<Next>>, Others...>::asio_function;
};

template <typename Object, typename Function, typename... Before, typename T, typename... After>
class asio_function<Object, Function, std::tuple<Before...>, handler<T>, call_options, After...> {
 public:
  asio_function(Object& of, Function which) noexcept : of_(&of), which_(which) {}

  template <typename Token, call_options_like Wait = call_options_in_place>
  requires(!awaited_in_place<Token, T>) auto operator()(Before... before, Token&& token, Wait wait,
                                                        After... after) const {
    return start(std::forward<Token>(token), std::move(wait), std::move(before)..., std::move(after)...);
  }
  template <awaited_in_place<T> Token, call_options_like Wait = call_options_in_place>
  auto operator()(in_co_await<Before>... before, Token&& token, Wait wait, After... after) const {
    return start(std::forward<Token>(token), std::move(wait), std::move(before)..., std::move(after)...);
  }

  // Without options. clang 14 takes no default argument in front of `after`.
  template <typename Token>
  requires(!awaited_in_place<Token, T> && sizeof...(After) == 0) auto operator()(Before... before,
                                                                                 Token&& token) const {
    return start(std::forward<Token>(token), call_options_in_place{}, std::move(before)...);
  }
  template <awaited_in_place<T> Token>
  requires(sizeof...(After) == 0) auto operator()(in_co_await<Before>... before, Token&& token) const {
    return start(std::forward<Token>(token), call_options_in_place{}, std::move(before)...);
  }

 private:
  template <typename Token, typename Wait>
  auto start(Token&& token, Wait wait, Before... before, After... after) const {
    auto start = [of = of_, which = which_, ... before = std::move(before), ... after = std::move(after)](
                     handler<T> done, call_options how) mutable {
      (of->*which)(std::move(before)..., std::move(done), std::move(how), std::move(after)...);
    };
    return async_start<T>(std::move(start), std::forward<Token>(token), std::move(wait), cancels_call<T>);
  }

  Object* of_;
  Function which_;
};

}  // namespace detail

/// An asynchronous function of a recipe, or of what it gives, as one that takes a completion token where it has its handler:
/// `void(result<T>)`. All else is as in that function: parameters, options, errors.
///
/// ```
/// auto lock = co_await zkr::async(mutex, &zkr::mutex::async_acquire)(asio::use_awaitable, {.timeout = 1min});
/// auto sum = co_await zkr::async(counter, &zkr::counter::async_add)(5, asio::use_awaitable);
/// ```
///
/// @param of  has to live until the function is called (with `deferred` and `use_awaitable`: until that is awaited).
/// @par Threads       as of `async_start`.
/// @par Cancellation  by all types where something is held then (a lock, a leadership, a registration), else as writes. What
///                    arrives for a handler that was destroyed is given back: a coroutine that is destroyed while it waits
///                    for a lock leaves neither a node nor a lock behind.
template <typename Object, typename Class, typename... Parameters>
[[nodiscard]] auto async(Object& of, void (Class::*which)(Parameters...)) {
  return detail::asio_function<Object, decltype(which), std::tuple<>, Parameters...>(of, which);
}
template <typename Object, typename Class, typename... Parameters>
[[nodiscard]] auto async(Object& of, void (Class::*which)(Parameters...) const) {
  return detail::asio_function<Object, decltype(which), std::tuple<>, Parameters...>(of, which);
}

/// An executor of asio as one for handlers and watches: `client_options::executor`, `operations::on`. It must outlive the
/// client, and so must asio's context.
template <typename Executor>
class asio_executor final : public executor {
 public:
  explicit asio_executor(Executor to) : to_(std::move(to)) {}
  void execute(unique_function<void()> work) override { asio::post(to_, std::move(work)); }

 private:
  const Executor to_;
};

}  // namespace zkr
