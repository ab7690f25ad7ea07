#pragma once

#include "client/crash/instructions.hpp"

namespace zkr::companion {

/// Resumes the session and closes it. Retries until a server reports that the session is gone, or until `timeout`
/// or the session timeout has passed. @return false in the second case.
bool close_session(const detail::companion_instructions& instructions, duration timeout);

}  // namespace zkr::companion
