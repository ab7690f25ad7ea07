#pragma once

#include <cstdint>
#include <string>

#include "zkrecipes/server_compatibility.hpp"

namespace zkr::testing {

/// "host:port" of the server that this run of the conformance tests is about: the bundled one, started in this process,
/// with the profile that ZKR_TEST_PROFILE names,
/// or with ZKR_TEST_SERVER=apache Apache ZooKeeper. One server for all tests of a process; each works below a folder of
/// its own (`own_folder`). Ticks of 250 ms, quotas are enforced, all four-letter words are answered,
/// the super user's password is "secret".
[[nodiscard]] const std::string& server_under_test();
[[nodiscard]] bool server_is_apache();
/// For Apache ZooKeeper, this is the profile that imitates its release.
[[nodiscard]] server_compatibility profile_under_test();
[[nodiscard]] inline bool since_3_9() { return profile_under_test() == server_compatibility::apache_3_9; }
[[nodiscard]] inline bool since_3_8_4() {
  return since_3_9() || profile_under_test() == server_compatibility::apache_3_8_4;
}
/// Expires a session if the server has a Keeper profile, where no other client can resume and close it.
/// @return false on all other servers.
bool expire_on_keeper(std::int64_t session);
/// A path that no other test uses, of a node that exists.
[[nodiscard]] std::string own_folder();

}  // namespace zkr::testing
