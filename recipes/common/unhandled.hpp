#pragma once

#include <utility>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

/// Wraps the completion handler of a call that submits work, so that the handler runs on the client's executor. If `done` is
/// empty, a failure goes to the client's observer. Otherwise the application would never learn that the work is lost.
template <typename T>
[[nodiscard]] handler<T> answer_or_report(const operations& client, handler<T> done) {
  if (done) return on_handlers(client, std::move(done));
  return [client = client](const result<T>& outcome) {
    if (!outcome) report_problem(client, outcome.error());
  };
}

}  // namespace zkr::recipes
