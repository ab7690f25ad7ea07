#pragma once

#include <filesystem>
#include <string>

// Apache ZooKeeper reads its own files more strictly than the tool does. Each function returns a whole message if the server
// would reject or misread the file, and otherwise an empty string. A missing file is not reported.
namespace zkr::cli {

[[nodiscard]] std::string apache_problem_with_zoo_cfg(const std::filesystem::path& file);
[[nodiscard]] std::string apache_problem_with_myid(const std::filesystem::path& file);

}  // namespace zkr::cli
