#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

#include "zkrecipes/grant.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::sweep {

class party;
class scene;

using step = std::function<void(party&)>;
using condition = std::function<bool()>;

/// Something that a party can do. README.md explains the members.
struct operation {
  std::string name;
  /// Establishes what the call needs, without faults. It may block in virtual time.
  step prepare = {};
  /// Makes the asynchronous call, with party::done() as its handler and party::wait as its options.
  step start = {};
  /// How often the server shows this call's own effect. No other call may produce that effect.
  std::function<int(party&)> applied = {};
  /// What success means, if other events can bring that about too. It takes the place of `applied` for a success.
  std::function<bool(party&)> achieved = {};
  /// The errors that the call may report besides those that the fault explains.
  std::vector<errc> errors = {};
  /// True if the call may have to wait until another party releases what it has.
  bool waits = false;
  /// If the call accepts a write, whether the server has stored it. A closing client has to wait for that.
  std::function<bool(party&)> is_stored = {};
  /// What has to become true besides the completion of the call, even if another party's handlers are stuck.
  std::function<bool(party&)> progress = {};
};

/// A simulated application: one process with one client, which makes one call at a time.
class party {
 public:
  party(scene& in, std::string own_name, int own_index);
  party(const party&) = delete;
  party& operator=(const party&) = delete;
  ~party();

  scene& world;
  const std::string name;
  testing::simulation::process& process;
  zkr::client client;
  call_options wait;
  /// Tells the calls of a case apart: 0 for the swept call, 1 for its rival, 2 for the repetition, and 3 for call_again().
  int index;
  /// Free for an operation, to pass a path and a number from `prepare` to its other functions.
  std::string target;
  std::int64_t number = 0;

  /// Data that no other call of the case writes.
  [[nodiscard]] std::string token() const { return "<" + name + std::to_string(index) + ">"; }

  // ---- For operations ----

  /// Returns the handler of the current call.
  [[nodiscard]] handler<void> done();
  /// Likewise for a call with a value. The party keeps the value, and shows it to `inspect`.
  template <typename T>
  [[nodiscard]] handler<T> done(std::function<void(T&)> inspect = {}) {
    has_handler_ = true;
    return [this, serial = serial_, inspect = std::move(inspect)](result<T> end) {
      if (!end.has_value()) return complete(serial, &end.error());
      complete(serial, nullptr);
      auto& kept = keep(*std::move(end));
      if (inspect) inspect(kept);
    };
  }
  /// Completes a call that has no completion handler, such as a subscription. Further calls have no effect.
  void succeed();
  /// Turns a success into "nothing was done", as for an empty result of `try_acquire`.
  void decline() { state_ = state::not_applied; }
  /// Fails the case if a value that the library has reported is wrong.
  void expect(bool right, const std::string& what);
  /// Requires that something becomes true once the calls and the fault are over, unless the party has let go by then.
  void eventually(std::string what, condition is_true);
  /// Prepares and performs an operation without faults, and waits for its success.
  void run(const operation& what);

  /// Returns the party's recipe object of this type, and creates it first if necessary. It outlasts let_go().
  template <typename Recipe, typename Options>
  Recipe& object(Options options) {
    if (find(objects_, typeid(Recipe)) == nullptr) {
      objects_.push_back({&typeid(Recipe), std::make_shared<Recipe>(client, std::move(options))});
    }
    return *static_cast<Recipe*>(find(objects_, typeid(Recipe)));
  }
  /// Keeps a value until let_go().
  template <typename T>
  T& keep(T value) {
    results_.push_back({&typeid(T), std::make_shared<T>(std::move(value))});
    return get<T>();
  }
  /// Returns the newest kept value of this type.
  template <typename T>
  T& get() {
    return *static_cast<T*>(kept(typeid(T)));
  }
  template <typename T>
  [[nodiscard]] bool has() const {
    return find(results_, typeid(T)) != nullptr;
  }

  /// A kept grant, and how much of a resource it stands for. The held shares of a resource may add up to 1.
  struct holding {
    grant* what;
    std::string resource;
    double share;
  };
  /// Submits a kept grant to the scene's checks. The party releases the grant when it is lost.
  void hold(grant& what, std::string resource, double share = 1);
  std::list<holding> holdings;

  /// Destroys the kept values, which releases the grants and ends the subscriptions.
  void let_go();
  /// Also destroys the recipe objects.
  void forget_all();
  /// Replaces the client with a new one, in a new process if the party was killed.
  void connect();
  /// Closes the client, after which no subscription or registration has to work.
  void close();
  void kill();
  [[nodiscard]] bool is_alive() const noexcept { return alive_; }

  // ---- For the engine ----

  enum class state { idle, pending, succeeded, not_applied, unknown };
  /// Starts a call, whose result the party compares with the server's state from now on.
  /// @param also_allowed Errors that a fault explains.
  void start(const operation& what, const std::vector<errc>& also_allowed = {});
  /// Makes the last call once more, without preparing it. The earlier call may still have its effect meanwhile.
  void call_again(const std::vector<errc>& also_allowed);
  [[nodiscard]] bool has_failed() const noexcept { return state_ == state::not_applied || state_ == state::unknown; }
  [[nodiscard]] state outcome() const noexcept { return state_; }
  [[nodiscard]] bool is_pending() const noexcept { return alive_ && state_ == state::pending; }
  [[nodiscard]] bool waits() const noexcept { return call_.waits; }
  /// Returns true if the call has completed and made its progress, or waits for a release.
  [[nodiscard]] bool goes_on() { return waits() || (!is_pending() && (!call_.progress || call_.progress(*this))); }
  [[nodiscard]] bool has_stored_what_it_accepted() { return !call_.is_stored || call_.is_stored(*this); }
  /// Returns true if the server has shown the effect of the call at some time.
  [[nodiscard]] bool has_had_effect() const noexcept { return achieved_ || most_applied_ > 0; }
  /// Runs after every event of the simulation.
  void look();
  /// Returns the description of an eventually() that is still false, or null.
  [[nodiscard]] const std::string* unmet() const;
  /// Stops comparing the last result with the server's state.
  void forget_call();

 private:
  struct owned {
    const std::type_info* type;
    std::shared_ptr<void> value;
  };
  static void* find(const std::vector<owned>& among, const std::type_info& type);
  void* kept(const std::type_info& type);
  void complete(int serial, const error* problem);

  bool alive_ = true;
  std::vector<owned> objects_;
  std::vector<owned> results_;
  std::vector<std::pair<std::string, condition>> expectations_;

  operation call_;
  int serial_ = 0;
  state state_ = state::idle;
  bool has_handler_ = false;  ///< False for a subscription, which ends without a result when the party lets go.
  std::string report_;        ///< The result, for messages.
  int most_applied_ = 0;
  bool achieved_ = false;
};

}  // namespace zkr::sweep
