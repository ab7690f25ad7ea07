#pragma once

#include <filesystem>
#include <string>
#include <string_view>

// Apache ZooKeeper reads its own files more strictly than the tool does. Each function returns a whole message if the server
// would reject or misread the file, and otherwise an empty string. A missing file is not reported.
namespace zkr::cli {

[[nodiscard]] std::string apache_problem_with_zoo_cfg(const std::filesystem::path& file);
[[nodiscard]] std::string apache_problem_with_myid(const std::filesystem::path& file);

/// Returns a message if a comment has become a part of the name of a new data directory. This applies to the bundled
/// server too. A directory that has such a name is accepted, because it may hold the data.
[[nodiscard]] std::string problem_with_directory(std::string_view key, const std::string& value);

}  // namespace zkr::cli
