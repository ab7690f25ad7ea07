// make_files FOLDER: writes what this release writes: a data folder, a session's ticket, a last-known-good file, and what they hold.
// The files are committed with the release, and every later one has to open them: opens_test.cpp.

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "compatibility/tree_text.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) return std::fputs("usage: make_files FOLDER\n", stderr), 2;
  const std::string folder = argv[1];
  std::filesystem::create_directories(folder);
  auto server = zkr::server::start({.max_session_timeout = 1h, .data_dir = folder + "/data", .snap_count = 40}).value();
  auto zk = zkr::client::connect({.hosts = server.connect_string(),
                                  .session_timeout = 1h,
                                  .auth = {{"digest", "ann:secret"}},
                                  .default_acl = zkr::open_acl()})
                .value();

  (void)zk.create("/kinds", "").value();
  (void)zk.create("/kinds/plain", std::string("any\0 bytes\xff", 11)).value();
  (void)zk.create("/kinds/caf\xc3\xa9", "", {.mode = zkr::create_mode::persistent_sequential}).value();
  (void)zk.create("/kinds/container", "", {.mode = zkr::create_mode::container}).value();
  (void)zk.create("/kinds/container/child", "").value();
  (void)zk.create("/kinds/brief", "", {.mode = zkr::create_mode::ttl, .ttl = 24h * 12000}).value();
  (void)zk.create("/kinds/mine", "of a session", {.mode = zkr::create_mode::ephemeral}).value();
  (void)zk.create("/kinds/secret", "", {.acl = zkr::creator_all_acl()}).value();
  (void)zk.create("/zookeeper/quota/kinds", "").value();
  (void)zk.create("/zookeeper/quota/kinds/zookeeper_limits", "count=100,bytes=-1").value();
  for (int i = 0; i < 50; ++i) (void)zk.set("/kinds/plain", std::to_string(i)).value();
  (void)zk.commit(zkr::transaction{}.create("/kinds/a", "").remove("/kinds/a").set("/kinds/plain", "last")).value();

  zkr::config_store store(zk, {.path = "/app/settings", .last_known_good = folder + "/last-known-good"});
  (void)store.publish({{"name", "first"}, {"gone", "soon"}}).value();
  (void)store.publish({{"name", "caf\xc3\xa9 = \\ \n"}, {"gone", std::nullopt}}).value();
  store.start().value();
  (void)zkr::counter(zk, {.path = "/app/counter"}).add(41).value();
  auto lock = zkr::mutex(zk, {.path = "/app/lock"}).acquire().value();

  zk.ticket().value().save(folder + "/ticket").value();
  std::ofstream(folder + "/tree.txt") << zkr::testing::tree_text(zk);
  server.stop();
  std::_Exit(0);  // the session lives on
} catch (const std::exception& problem) {
  std::fprintf(stderr, "%s\n", problem.what());
  return 1;
}
