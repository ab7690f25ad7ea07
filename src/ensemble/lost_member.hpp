#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>

#include "ensemble/member_config.hpp"

// Recreates the configuration of a server from those of the other servers on this host.
namespace zkr::testing {

/// Whether a server of the ensemble belongs on this host.
[[nodiscard]] bool is_local(const detail::published_server& server, const member_configs& known);

/// Derives the configuration of a server whose zoo.cfg is lost from that of the server `model`, which must list it.
///
/// @param folder  The absolute path of the directory that contains the servers' directories.
/// @return        Nothing if the other servers' files do not show its client port or its data directory.
[[nodiscard]] std::optional<member_config> lost_configuration(const std::filesystem::path& folder,
                                                              const member_configs& known, std::size_t model,
                                                              std::size_t number);

/// Returns the configuration `own` with the dynamic configuration of `model`. Its dynamicConfigFile names a file in
/// `own_folder`.
[[nodiscard]] member_config with_dynamic_file_of(const member_config& own, const std::filesystem::path& own_folder,
                                                 const member_config& model);

}  // namespace zkr::testing
