// change_notifications HOSTS: changes a setting, announces the change, and receives the notification.
#include <chrono>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <zkrecipes/recipes/change_notifications.hpp>
#include <zkrecipes/tree.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: change_notifications HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::change_notifications changes(client, {.path = "/example-config/changes", .prefix = "config_change_"});

  zkr::ensure_path(client, "/example-config/topics/orders").value();
  const auto change = zkr::transaction().set("/example-config/topics/orders", "retention.ms=86400000");
  const std::int64_t zxid = changes.publish("topics/orders", change).value();
  // end

  // A reader, which would normally run in another process:
  std::promise<void> heard;
  bool waiting = true;
  const zkr::subscription reading = changes.observe([&](const zkr::change_report& report) {
    if (report.may_have_missed) std::cout << "read everything" << std::endl;
    for (const auto& one : report.changes) {
      if (one.czxid == zxid) std::cout << "read " << one.data << std::endl;
      if (one.czxid == zxid && std::exchange(waiting, false)) heard.set_value();
    }
  });
  return heard.get_future().wait_for(30s) == std::future_status::ready ? 0 : 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
