#include <utility>

#include "client/core/core_section.hpp"
#include "client/core/question_call.hpp"
#include "client/session/uuid.hpp"

// Sends the requests of the stray_search that follows a reconnect.
namespace zkr::detail {

std::string client_core::make_recipe_uuid() {
  auto made = make_uuid(runtime());
  const std::scoped_lock lock(mutex_);
  recipe_znodes_.mark(made);
  return made;
}

void client_core::search_for_strays() {
  strays_.begin();
  continue_stray_search();
}

void client_core::continue_stray_search() {
  while (auto asked = strays_.next_question()) {
    auto one = std::make_shared<question_call>(weak_from_this(), &client_core::on_stray_answer, *std::move(asked),
                                               machine_.info());
    one->search = strays_.number();
    one->only_connection = machine_.info().connection;
    one->urgent = strays_.needs_silence();
    one->submitted = runtime().clock().now();
    queue_.add(std::move(one));
  }
  hold_queue_if_needed();
}

void client_core::on_stray_answer(const question_call& one) {
  const auto code = one.found().code;
  {
    const section held(*this);
    if (one.search != strays_.number() || machine_.info().state != session_state::connected) return;
    const bool goes_on = strays_.take_answer(one.asked(), one.found());
    continue_stray_search();
    if (!goes_on) return search_for_strays_later();
  }
  if (one.asked().what != ephemeral_question::kind::remove || code == errc::no_node) return;
  const std::string reason = "the servers have returned to an earlier state, in which a recipe still had this znode";
  if (code == errc::ok) return log(log_level::warning, "deleted " + one.path + ": " + reason);
  observer().on_background_error(
      error(code, "remove", one.path, reason + "; it stays until the session ends, unless you delete it"));
}

void client_core::search_for_strays_later() {
  alarms_.set(alarm::stray_search, runtime().clock().now() + machine_.info().timeout / 10);
}

}  // namespace zkr::detail
