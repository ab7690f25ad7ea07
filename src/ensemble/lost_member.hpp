#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>

#include "ensemble/member_config.hpp"

// Recreates the configuration of a server from those of the other servers on this host.
namespace zkr::testing {

/// Whether a server of the ensemble belongs on this host.
[[nodiscard]] bool is_local(const detail::published_server& server, const member_configs& known);

/// Derives the lost zoo.cfg of server `number` from the configuration of server `model`, which must list server `number`.
///
/// @param folder  The absolute path of the directory that contains the servers' directories.
/// @return        Nothing if the other servers' files do not show its client port or its data directory.
[[nodiscard]] std::optional<member_config> lost_configuration(const std::filesystem::path& folder,
                                                              const member_configs& known, std::size_t model,
                                                              std::size_t number);

/// Returns a copy of `own` whose dynamic configuration is taken from `model`. The copy's dynamicConfigFile names a file in
/// `own_folder`.
[[nodiscard]] member_config with_dynamic_file_of(const member_config& own, const std::filesystem::path& own_folder,
                                                 const member_config& model);

}  // namespace zkr::testing
