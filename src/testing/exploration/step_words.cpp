#include "testing/exploration/step_words.hpp"

#include "kit/settled_write.hpp"

namespace zkr::testing {
namespace {

using std::string_view;

string_view outcome_of(const error& problem) {
  switch (recipes::classify(problem)) {
    case recipes::trouble::in_doubt: return "in_doubt";
    case recipes::trouble::again: return "again";
    case recipes::trouble::over: return "over";
    case recipes::trouble::refused: break;
  }
  return to_string(problem.code());
}

/// An event's name and its optional outcome.
struct words {
  string_view event;
  string_view outcome = {};
};

struct wording {
  string_view answered;

  words operator()(const recipes::start&) const { return {"start"}; }
  words operator()(const recipes::reply& it) const {
    return {answered, it.value ? "ok" : outcome_of(it.value.error())};
  }
  words operator()(const recipes::watch_fired& it) const { return {"watch_fired", to_string(it.type)}; }
  words operator()(const recipes::timer_fired&) const { return {"timer_fired"}; }
  words operator()(const recipes::suspended&) const { return {"suspended"}; }
  words operator()(const recipes::reconnected&) const { return {"reconnected"}; }
  words operator()(const recipes::session_over&) const { return {"session_over"}; }
  words operator()(const recipes::session_begun&) const { return {"session_begun"}; }
  words operator()(const recipes::grant_given&) const { return {"grant_given"}; }
  words operator()(const recipes::grant_ended& it) const {
    return {"grant_ended", recipes::worth_another_try(it.why) ? "lapsed" : "impossible"};
  }
  words operator()(const recipes::cancel&) const { return {"cancel"}; }
  words operator()(const recipes::release& it) const {
    return {"release", it.what == recipes::release_of::exclusivity ? "exclusivity" : ""};
  }
  words operator()(const recipes::shut_down&) const { return {"shut_down"}; }
};

}  // namespace

transition in_words(const recipes::machine_step& step) {
  const auto said = std::visit(wording{step.answered}, step.what);
  return {"recipe", step.from, said.event, said.outcome, step.to};
}

transition in_words(session_state from, const session_info& to) {
  return {"session", to_string(from), "session", to_string(to.cause), to_string(to.state)};
}

}  // namespace zkr::testing
