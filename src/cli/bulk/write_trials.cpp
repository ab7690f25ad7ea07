#include "cli/bulk/write_trials.hpp"

#include <string>

#include "cli/bulk/request_window.hpp"
#include "client/calls/classify.hpp"

namespace zkr::cli {

transaction deletion_trial(std::string_view path) {
  transaction trial;
  trial.remove(std::string(path)).check(std::string(path));
  return trial;
}

result<std::vector<error>> run_trials(operations on, std::optional<duration> timeout, std::size_t count,
                                      const std::function<transaction(std::size_t)>& trial) {
  constexpr int most_attempts = 3;
  std::vector<error> outcomes(count, error(errc::connection_loss));
  request_window window(on, timeout);
  for (int attempt = 0; attempt < most_attempts; ++attempt) {
    for (std::size_t i = 0; i < count; ++i) {
      if (!zkr::detail::is_temporary(outcomes[i].code())) continue;
      const auto take = [&outcomes, i](const result<std::vector<transaction_result>>& tried) {
        outcomes[i] = tried ? error(errc::data_inconsistency) : tried.error();
      };
      if (window.admit()) on.async_commit(trial(i), window.then<std::vector<transaction_result>>(take), window.wait());
    }
    // Return a new error without the flag "outcome unknown", because a trial never changes anything.
    if (const auto done = window.finish(); !done) return error(done.error().code(), "check the permissions");
  }
  return outcomes;
}

}  // namespace zkr::cli
