#include "cli/common/server_clock.hpp"

#include "client/session/host_list.hpp"

namespace zkr::cli {

// The servers reveal their time only in the stat of a znode. So one transaction creates a znode, which returns the stat, and
// deletes the znode again. Other clients never see the znode. It is below /zookeeper, whose children clients do not watch.
result<std::int64_t> read_server_clock(connection_settings with) {
  const std::string path = "/zookeeper/clock";
  if (const auto hosts = detail::read_hosts({.hosts = with.servers})) with.servers = hosts->servers;
  auto client = client::connect(make_client_options(with), {.timeout = with.timeout.value_or(default_timeout)});
  if (!client) return client.error();
  transaction both;
  both.create_with_stat(path).remove(path);
  const auto done = client->commit(std::move(both));
  if (!done) return done.error();
  return done->front().stat.mtime;
}

}  // namespace zkr::cli
