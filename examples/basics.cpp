// basics HOSTS: creates, reads, updates, lists, watches and deletes znodes.
#include <iostream>
#include <string>
#include <zkrecipes/client.hpp>

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: basics HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  const std::string hosts = argv[1];
  // sample connect
  auto client = zkr::client::connect({.hosts = hosts}).value();  // "zk1:2181,zk2:2181"
  // end

  // sample
  // Create two znodes. The second is ephemeral: the server deletes it when this session ends.
  client.create("/example-app", "one").value();
  client.create("/example-app/worker", "10.0.0.7:8080", {.mode = zkr::create_mode::ephemeral}).value();

  // Get the data and the metadata (ZooKeeper's Stat).
  const zkr::node app = client.get("/example-app").value();
  std::cout << "data " << app.data << ", version " << app.stat.version << '\n';

  // Set the data, unless another client has changed it since the read. Omit the version to set it unconditionally.
  const zkr::stat_t updated = client.set("/example-app", "two", app.stat.version).value();
  std::cout << "version " << updated.version << '\n';

  // List the children.
  const zkr::child_list children = client.children("/example-app").value();
  for (const std::string& name : children.names) std::cout << "child " << name << '\n';

  // Delete the znodes, children first.
  client.remove("/example-app/worker").value();
  client.remove("/example-app").value();
  // end

  // sample missing
  const auto found = client.get("/example-app");
  if (found) {
    std::cout << found->data << '\n';
  } else if (found.error().code() == zkr::errc::no_node) {
    std::cout << "the znode does not exist\n";
  } else {
    std::cerr << found.error().message() << '\n';
  }
  // end

  // sample once
  client.create("/example-flag").value();
  const auto on_change = [](const zkr::watch_event& event) {
    std::cout << event.path + ": " + std::string(zkr::to_string(event.type)) + '\n';
  };
  client.exists("/example-flag", {.watch = on_change}).value();
  client.remove("/example-flag").value();  // triggers the watch
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
