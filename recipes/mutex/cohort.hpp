#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <stop_token>

#include "recipes/common/queue/acquisitions.hpp"
#include "zkrecipes/process_local.hpp"

namespace zkr::recipes {

/// Those who acquire one mutex by the same object: they line up here, and have one contender's node together. Who holds it
/// passes it on to the next of them, so that up to `mutex_options::cohort` have it in a row.
///
/// Its mutex guards everything, and nothing else is called with it. What it gives out keeps it alive.
class cohort : public std::enable_shared_from_this<cohort> {
 public:
  cohort(operations client, mutex_options at) : client_(std::move(client)), at_(std::move(at)) {}

  void acquire(handler<maybe_lock> done, const call_options& wait);
  void try_acquire(handler<maybe_lock> done, call_options wait);

 private:
  /// Shared, because it is known by its address.
  using waiter = std::shared_ptr<handler<maybe_lock>>;
  enum class node { none, wanted, held };
  /// A node while it is held.
  struct tenure {
    held_lock lock;
    int turns = 0;
  };
  struct step;

  void enter(const waiter& who);
  void leave(const waiter& who);
  void on_node(result<maybe_lock> got, const waiter& tried);
  void on_given_back(const std::shared_ptr<tenure>& of, handler<void> done);
  void on_lost(const std::shared_ptr<tenure>& of);

  // With the mutex held; what is to be done without it comes into `next`.
  void pass_on(step& next);
  void end_tenure(step& next);
  void want_node(step& next);
  void perform(step next);

  const operations client_;
  const mutex_options at_;

  const zkr::detail::process_origin origin_;
  std::mutex mutex_;  // guards all that follows
  std::list<waiter> waiting_;
  node node_ = node::none;
  std::shared_ptr<tenure> tenure_;  // while the node is held
  std::stop_source give_up_;        // of the acquisition that is under way
};

}  // namespace zkr::recipes
