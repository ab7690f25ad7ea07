#pragma once

#include "zkrecipes/observer.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace zkr::detail {

/// An observer that prints only the exceptions of handlers. It suits a client whose owner reports all other failures itself.
class silent_observer final : public observer {
 public:
  void on_callback_exception(std::string_view what) override { stderr_observer().on_callback_exception(what); }
};

}  // namespace zkr::detail
