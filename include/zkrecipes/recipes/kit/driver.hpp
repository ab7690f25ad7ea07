#pragma once

/// @file
/// The driver, which runs a machine on a client.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <any>
#include <memory>
#include <utility>

#include "zkrecipes/call_options.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"
#include "zkrecipes/recipes/kit/state_machine.hpp"

namespace zkr::recipes {

/// Runs a machine on a client and performs its actions. The driver keeps itself alive until the machine finishes.
///
/// The machine handles one event at a time and must not block. It runs on a thread of the library or of libzookeeper,
/// inside a blocking call or a release, or on the single thread of a simulation. Its requests wait while the connection
/// is down, and are bound to the session of the latest start or session_begun event. Replies to several machines on one
/// client are delivered in the order in which they arrive.
///
/// @par Thread safety
/// post() and tell() are thread-safe.
class driver {
 public:
  /// Connects a machine to the recipe's public interface. Its functions run on the same thread as the machine, never
  /// inside run() or post(), and never after on_finish().
  struct listener {
    virtual ~listener() = default;
    /// Called first, with the driver to which you can post events. The pointer is weak because the driver owns the
    /// listener. It is valid until on_finish().
    virtual void on_begin(const std::weak_ptr<driver>& /*runs*/) {}
    /// Called for each emit action of the machine.
    virtual void on_emit(const emit_action& what) = 0;
    /// Called when the grant is acquired. If the listener does not keep the grant, it is released.
    virtual void on_granted(grant /*given*/) {}
    /// Called at most once, if the caller's wait times out or is cancelled before there is a grant. The machine
    /// receives a cancel event.
    virtual void on_wait_ended(const error& why) = 0;
    /// Called last, when the machine has finished.
    virtual void on_finish() = 0;
  };

  /// Starts a machine. It receives the start event as soon as the client has a session.
  ///
  /// `wait` limits the wait for the grant, and has no effect once the grant is given. By default there is no timeout.
  static void run(const operations& client, std::unique_ptr<machine> algorithm, std::shared_ptr<listener> listens,
                  call_options wait = {});

  /// Queues an event, such as cancel or release, for the machine.
  virtual void post(event what) = 0;
  /// Queues a message for machine::on_message(), in order with posted events.
  virtual void tell(std::any&& /*what*/) {}

  virtual ~driver() = default;

 protected:
  driver() = default;
  driver(const driver&) = default;
  driver& operator=(const driver&) = default;
};

}  // namespace zkr::recipes
