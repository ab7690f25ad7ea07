#include "client/calls/classify.hpp"

#include "zkrecipes/recipes/kit/events.hpp"

namespace zkr {

bool detail::is_temporary(errc code) noexcept {
  switch (code) {
    case errc::connection_loss:
    case errc::session_moved:
    case errc::operation_timeout:
    case errc::request_timeout:
    case errc::throttled: return true;
    default: return false;
  }
}

recipes::trouble recipes::classify(const error& problem) noexcept {
  switch (problem.code()) {
    case errc::session_expired:
    case errc::session_lost:
    case errc::session_closed_require_auth:
    case errc::closing:
    case errc::closed: return trouble::over;
    default: break;
  }
  if (problem.outcome() == outcome::unknown) return trouble::in_doubt;
  return zkr::detail::is_temporary(problem.code()) ? trouble::again : trouble::refused;
}

}  // namespace zkr
