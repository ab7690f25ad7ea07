#include "client/core/server_follower.hpp"

#include <algorithm>
#include <system_error>
#include <utility>
#include <vector>

#include "client/core/start_call.hpp"
#include "client/session/followed_servers.hpp"
#include "core/ascii.hpp"
#include "core/servers/published_config.hpp"
#include "core/thread.hpp"
#include "transport/resolver.hpp"

// ZooKeeper's dynamic configuration (since 3.5). Every server has this znode, outside any chroot.
namespace zkr::detail {
namespace {

constexpr std::string_view configuration = "/zookeeper/config";
/// The polling interval for the configuration, which changes only when the ensemble is reconfigured.
constexpr auto between_looks = std::chrono::minutes(1);

/// Returns the line "version=...", which changes with each `reconfig`. If there is no such line, returns the whole
/// text.
std::string version_of(std::string_view text) {
  for (auto rest = text; !rest.empty();) {
    if (const auto line = take_until(rest, '\n'); line.starts_with("version=")) return std::string(line);
  }
  return std::string(text);
}

class server_follower final : public session_listener, public std::enable_shared_from_this<server_follower> {
 public:
  explicit server_follower(const std::shared_ptr<client_core>& client) : client_(client) {}

  void on_session(const session_info& info, errc) override {
    if (info.state == session_state::connected) look();
  }

 private:
  void look() {
    const auto client = client_.lock();
    if (!client) return;
    auto one = make_call<std::string>(
        wire::opcode::get_data, "get", std::string(configuration),
        handler<std::string>([self = shared_from_this()](result<std::string> answer) {
          if (answer) self->take(*answer);
        }),
        [](const call& self) -> wire::request {
          return wire::get_data_request{.path = self.path, .beyond_chroot = true};
        },
        [](const wire::reply& body) {
          return std::string(std::get<wire::get_data_reply>(body).data.value_or(std::string_view()));
        });
    send(*client, one, {}, {.where = client->inner_strand(), .internal = true}, {});
    if (std::exchange(waits_, true)) return;
    auto& clock = client->runtime().clock();
    // The timer holds the strand weakly. Otherwise it would keep the runtime's threads alive after the client has ended.
    clock.schedule(clock.now() + between_looks, [weak = weak_from_this(), on = std::weak_ptr(client->inner_strand())] {
      const auto strand = on.lock();
      if (!strand) return;
      strand->run([weak] {
        const auto self = weak.lock();
        if (!self) return;
        self->waits_ = false;
        self->look();
      });
    });
  }

  void take(const std::string& text) {
    const auto client = client_.lock();
    if (!client) return;
    const auto& tls = client->options().tls;
    auto listed = servers_of_configuration(text, tls.has_value());
    if (tls && !listed && !text.empty() && !std::exchange(reported_tls_, true)) {
      client->observer().on_log(
          log_level::warning,
          "follow_servers: keeping the current servers, because the ensemble's configuration does not "
          "list a TLS port for each server; ZooKeeper 3.9 and earlier never do");
    }
    // may_block() is false in a simulation, which has neither the threads nor the real network to probe the servers.
    if (!listed || !client->runtime().may_block() || text == followed_) return;
    if (std::exchange(busy_, true)) {
      look_again_ = true;
      return;
    }
    // Compare versions rather than texts, because each server may give another address for itself in the same configuration.
    // If every different text replaced the server list, the client could move from server to server forever.
    const bool is_new = followed_.empty() || version_of(text) != version_of(followed_);
    // If TLS verifies host names, keep the user's servers, because the certificates may match only those names.
    const bool may_remove = is_new && !(tls && tls->check_names);
    // Name lookups and probes block, so `change` runs on a thread of its own. That thread holds the client only weakly.
    auto change = [weak = weak_from_this(), to = client_, current = client->read(&session_manager::servers),
                   listed = *std::move(listed), text, may_remove] {
      auto chosen = choose_followed_servers(current, listed, may_remove);
      const auto core = to.lock();
      if (!core) return;
      if (chosen.hosts != current) {
        if (const auto changed = core->set_servers(chosen.hosts); !changed) {
          if (changed.error().code() == errc::closed) return;
          chosen.problems.push_back(chosen.hosts + ": " + changed.error().message());
        }
      }
      core->inner_strand()->run([weak, text, problems = std::move(chosen.problems)] {
        if (const auto self = weak.lock()) self->on_changed(text, problems);
      });
    };
    try {
      start_thread("zkr-resolve", std::move(change)).detach();
    } catch (const std::system_error&) {
      busy_ = false;  // The next poll tries again.
    }
  }

  void on_changed(const std::string& text, const std::vector<std::string>& problems) {
    const auto client = client_.lock();
    if (!client) return;
    busy_ = false;
    if (problems.empty()) followed_ = text;
    for (const auto& one : problems) {
      if (std::find(reported_.begin(), reported_.end(), one) != reported_.end()) continue;
      client->observer().on_log(log_level::warning,
                                "follow_servers: keeping the current servers, because the client cannot use " + one);
    }
    reported_ = problems;
    if (std::exchange(look_again_, false)) look();
  }

  const std::weak_ptr<client_core> client_;
  // On the inner strand:
  std::string followed_;               ///< The last configuration whose servers were all usable.
  std::vector<std::string> reported_;  ///< The problems with the last configuration.
  bool busy_ = false;                  ///< A thread is examining a configuration.
  bool look_again_ = false;
  bool reported_tls_ = false;
  bool waits_ = false;
};

}  // namespace

void follow_servers(const std::shared_ptr<client_core>& client) {
  const auto one = std::make_shared<server_follower>(client);
  client->listen(one, one);
}

std::optional<std::string> servers_of_configuration(std::string_view text, bool tls) {
  std::string all;
  for (const auto& server : read_published_config(text).servers) {
    const auto& address = tls ? server.tls_client : server.client;
    if (!address) return std::nullopt;
    if (!all.empty()) all += ',';
    all += transport::host_and_port(address->host, address->port);
  }
  return all.empty() ? std::nullopt : std::optional(all);
}

}  // namespace zkr::detail
