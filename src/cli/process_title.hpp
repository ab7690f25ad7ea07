#pragma once

namespace zkr::cli {

/// Overwrites the credentials in the arguments of this process, which every user of the host can read with ps. Call it
/// after copying the arguments, and before forking.
void erase_credentials_from_title(int argc, char** argv) noexcept;

}  // namespace zkr::cli
