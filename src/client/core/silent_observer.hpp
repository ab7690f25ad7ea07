#pragma once

#include "zkrecipes/observer.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace zkr::detail {

/// For a client whose owner reports the failures itself. It prints only the exceptions of handlers.
class silent_observer final : public observer {
 public:
  void on_callback_exception(std::string_view what) override { stderr_observer().on_callback_exception(what); }
};

}  // namespace zkr::detail
