#pragma once

#include <filesystem>
#include <string>
#include <string_view>

// Apache ZooKeeper reads its own files more strictly than the tool does. Each function returns a whole message if the server
// would reject or misread the file, and otherwise an empty string. A missing file is not reported.
namespace zkr::cli {

[[nodiscard]] std::string apache_problem_with_zoo_cfg(const std::filesystem::path& file);
[[nodiscard]] std::string apache_problem_with_myid(const std::filesystem::path& file);

/// Returns a message if `value`, a directory in zoo.cfg, contains a comment, quotes, a leading ~ or a variable. Apache
/// ZooKeeper and the bundled server would take these literally, and create a directory with that name. If the directory
/// exists already, it is accepted, because it may hold the data.
[[nodiscard]] std::string problem_with_directory(std::string_view key, const std::string& value);

}  // namespace zkr::cli
