#pragma once

#include <memory>

namespace zkr::detail {

class companion;
class session_record;

/// The two ways in which a client's session is closed after its process has died. Each may be null.
struct crash_guard {
  std::shared_ptr<detail::companion> companion = nullptr;  ///< For client_options::close_on_crash.
  std::shared_ptr<session_record> record = nullptr;        ///< For client_options::session_file.
};

}  // namespace zkr::detail
