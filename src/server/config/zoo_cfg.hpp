#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/properties.hpp"
#include "server/config/settings.hpp"

namespace zkr::backend {

/// Settings from several places, and where each came from.
class configuration {
 public:
  /// Reads the text of an Apache zoo.cfg. What it leaves out is as with Apache: a tick is 3 s, old files stay. One line
  /// server.N is a single server, also where the file wants an ensemble of one; its client port is taken. What it says replaces what was set before; a key that stands there twice, what
  /// it said first.
  ///
  /// @param file  the name by which errors call it.
  /// @return      the first thing that is wrong, as "FILE:LINE: KEY: WHAT", or "". What stands before it is taken over.
  [[nodiscard]] std::string read(std::string_view text, std::string_view file);

  /// Reads the file that `dynamic_file` names: lines server.N, which may stand there instead. @return  as with `read`.
  [[nodiscard]] std::string read_members(std::string_view text, std::string_view file);
  /// What the key dynamicConfigFile says; empty: nothing.
  [[nodiscard]] const std::string& dynamic_file() const noexcept { return dynamic_file_; }

  /// Sets one key. @param origin  what to call the place: "--port".
  /// @return  what is wrong, as "ORIGIN: WHAT", or "".
  [[nodiscard]] std::string set(std::string_view key, std::string_view value, std::string_view origin);

  /// Whether the settings fit each other, in the form of `read`. To be asked when all are there.
  [[nodiscard]] std::string check() const;
  [[nodiscard]] std::string check_tls() const;

  [[nodiscard]] const server_settings& settings() const noexcept { return settings_; }
  /// What the settings come to: old files are removed only where they are to be.
  [[nodiscard]] server_options options() const;
  /// Keys that Apache obeys, and this server does without; each once, in the order of the file.
  [[nodiscard]] const std::vector<std::string>& unneeded() const noexcept { return unneeded_; }
  /// The invalid values that `read` has ignored, in the form of its errors.
  [[nodiscard]] const std::vector<std::string>& ignored() const noexcept { return ignored_; }
  /// Where the key's value comes from: "zoo.cfg:3", "--port", or "default".
  [[nodiscard]] std::string origin(std::string_view key) const;

  /// All settings as a zoo.cfg, each under a comment with its origin. `read` understands it; secrets are left out.
  [[nodiscard]] std::string print() const;

 private:
  struct member {
    std::string key;
    std::string value;
    std::string place;
  };

  std::string take_member(member one);
  bool take_about_members(const property_line& one, const std::string& place);
  std::string finish_members();
  std::string take_client_port();
  void pass_over(const std::string& key);

  server_settings settings_;
  std::string dynamic_file_;
  std::optional<member> member_;
  std::string about_members_;  ///< The first key that makes sense with members only, with its place.
  std::map<std::string, std::string, std::less<>> origins_;
  std::vector<std::string> unneeded_;
  std::set<std::string> passed_over_;  ///< The same keys, for searching.
  std::vector<std::string> ignored_;
};

}  // namespace zkr::backend
