#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <limits>
#include <memory>
#include <string>

#include "cli/common/library_variables.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/trees/tree_commands.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/cached_tree.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::cli {
namespace {

/// Is called with a znode's path, and its old and new state. A null state means that the znode does not exist.
using change_report = std::function<void(const std::string&, const cached_node*, const cached_node*)>;

/// Whether two states come from one write. Zxids alone are not enough, because they repeat if the servers lose their
/// data.
bool is_same_write(const node& was, const node& is) noexcept {
  return was.stat.czxid == is.stat.czxid && was.stat.mzxid == is.stat.mzxid && was.stat.mtime == is.stat.mtime &&
         was.data == is.data;
}

bool is_same(const node& was, const node& is) noexcept {
  return is_same_write(was, is) && was.stat.aversion == is.stat.aversion;
}

/// Reports the differences between two snapshots of a subtree, parents first and siblings by name: znodes that were
/// created, deleted or recreated, or whose ACL or data has changed.
/// Snapshots share their unchanged subtrees, so comparing two pointers skips such a subtree.
void compare(const std::string& path, const cached_node* was, const cached_node* is, const change_report& report) {
  if (was == is) return;
  if (was == nullptr || is == nullptr || !is_same(*was->node, *is->node)) report(path, was, is);
  static const decltype(cached_node::children) none;
  const auto& before = was == nullptr ? none : was->children;
  const auto& now = is == nullptr ? none : is->children;
  auto old_child = before.begin();
  auto child = now.begin();
  while (old_child != before.end() || child != now.end()) {
    const int order = old_child == before.end() ? 1
                      : child == now.end()      ? -1
                                                : (*old_child)->name.compare((*child)->name);
    const std::string next = join_path(path, order > 0 ? (*child)->name : (*old_child)->name);
    compare(next, order <= 0 ? (old_child++)->get() : nullptr, order >= 0 ? (child++)->get() : nullptr, report);
  }
}

/// An event that `zkr watch` reports for a znode.
struct node_event {
  std::string_view what;  ///< "exists", "missing"; then "created", "changed", "removed".
  std::string path;
  std::shared_ptr<const node> now;  ///< Null if the znode does not exist.
};

/// `zkr watch`: derives events from the states that the library reports, prints them, and runs the command of --exec.
class watch_loop final : public command_loop {
 public:
  watch_loop(const connection_settings& connection, const watch_request& asked, const inherited_signals& signals)
      : command_loop(connection, {.command = {shell_words(asked.command), signals, command_kind::fed},
                                  .holds = false,
                                  .default_wait = default_timeout,
                                  .uses_output = true,
                                  .is_script_step = !asked.command.empty(),
                                  .forwards_stop = false}),
        asked_(asked) {}

 private:
  static std::vector<std::string> shell_words(const std::string& line) {
    return line.empty() ? std::vector<std::string>() : std::vector<std::string>{"/bin/sh", "-c", line, "sh"};
  }

  int begin() override;
  time_point poll_state() override;
  void on_stop(int /*signal*/) override;
  void on_background_error(const error& problem) override {
    if (problem.code() != errc::no_auth) command_loop::on_background_error(problem);  // on_state() reports that
  }

  // on_state() and tell() return the tool's exit status.
  int on_state(const node_change& now);
  int on_state(const tree_snapshot& now);
  int tell(const std::string& path, const node* was, std::shared_ptr<const node> is);
  int tell(node_event what);

  /// Runs the command for the latest event, unless it is running.
  void run_next();
  void on_command_end(const node_event& what, int status);

  const watch_request& asked_;
  std::optional<tree_cache> cache_;
  subscription changes_;
  bool has_begun_ = false;
  std::optional<node> known_;
  tree_snapshot tree_;
  std::string complaint_;
  std::optional<node_event> next_;
  std::chrono::milliseconds pause_{};  ///< The last pause before a retry, or zero after a success.
  time_point retry_at_ = no_deadline;  ///< When the command runs again for `next_`, after it has failed.
};

int watch_loop::begin() {
  const auto on_change = on_loop([this](const auto& now) {
    if (const int status = stopping_ ? exit_status::ok : on_state(now); status != exit_status::ok) fail(status);
  });
  if (asked_.tree) {
    cache_.emplace(client_,
                   tree_cache_options{.path = asked_.path, .max_nodes = std::numeric_limits<std::size_t>::max()});
    changes_ = cache_->observe(on_change);
    cache_->async_start({}, {.timeout = duration::zero()});
  } else {
    changes_ = client_.watch(asked_.path, on_change);
  }
  return exit_status::ok;
}

time_point watch_loop::poll_state() {
  if (!stopping_ && boot_clock::now() >= retry_at_) run_next();
  return stopping_ ? no_deadline : retry_at_;
}

void watch_loop::on_stop(int /*signal*/) {
  status_ = exit_status::ok;
  if (command_runs()) command_->forward(SIGTERM);
}

void watch_loop::run_next() {
  if (command_ == nullptr || command_runs() || !next_) return;
  const node_event what = *std::exchange(next_, std::nullopt);
  retry_at_ = no_deadline;
  if (const auto input = set_command_input(what.now ? std::string_view(what.now->data) : ""); !input)
    return fail(print_error(input.error()));
  auto on_end = [this, what](const command_end& end) { on_command_end(what, end.status); };
  const char* const defaults = std::getenv("ZKR_CONFIG");
  start(
      *command_,
      {.environment = {{"ZKR_PATH", what.path},
                       {"ZKR_EVENT", std::string(what.what)},
                       {"ZKR_VERSION", what.now ? std::to_string(what.now->stat.version) : ""},
                       {"ZKR_OUTER_CONFIG", defaults != nullptr ? std::optional<std::string>(defaults) : std::nullopt},
                       {"ZKR_SERVERS", servers_for_command(connection_)}},
       .on_end = std::move(on_end)});
}

void watch_loop::on_command_end(const node_event& what, int status) {
  if (stopping_) return on_stop(0);
  if (status == 0) {
    pause_ = {};
  } else if (!asked_.retries || next_) {
    print_message("watch: the command exited with status {}", status);
  } else {
    pause_ = std::clamp<std::chrono::milliseconds>(2 * pause_, std::chrono::seconds(1), std::chrono::seconds(10));
    print_message("watch: the command exited with status {}; running it again in {}", status, format_duration(pause_));
    next_ = what;
    retry_at_ = boot_clock::now() + pause_;
    return;
  }
  run_next();
}

int watch_loop::on_state(const node_change& now) {
  if (now.problem) return print_error(*now.problem);
  const auto was = std::exchange(known_, now.node);
  return tell(now.path, was ? &*was : nullptr, now.node ? std::make_shared<const node>(*now.node) : nullptr);
}

int watch_loop::on_state(const tree_snapshot& now) {
  if (now.problem && !now.root) return print_error(*now.problem);
  if (now.problem && std::exchange(complaint_, now.problem->message()) != now.problem->message()) {
    print_error(*now.problem);
  }
  if (now.state != freshness::fresh) return exit_status::ok;
  int status = exit_status::ok;
  if (!has_begun_) {
    status = tell(asked_.path, nullptr, now.root ? now.root->node : nullptr);
  } else {
    compare(now.path, tree_.root.get(), now.root.get(),
            [&](const std::string& path, const cached_node* was, const cached_node* is) {
              if (status == exit_status::ok) {
                status = tell(path, was == nullptr ? nullptr : was->node.get(), is == nullptr ? nullptr : is->node);
              }
            });
  }
  tree_ = now;
  return status;
}

int watch_loop::tell(const std::string& path, const node* was, std::shared_ptr<const node> is) {
  if (!std::exchange(has_begun_, true)) return tell({is ? "exists" : "missing", path, std::move(is)});
  if (!is) return was == nullptr ? exit_status::ok : tell({"removed", path, nullptr});
  if (was == nullptr || was->stat.czxid != is->stat.czxid) return tell({"created", path, std::move(is)});
  return is_same_write(*was, *is) ? exit_status::ok : tell({"changed", path, std::move(is)});
}

int watch_loop::tell(node_event what) {
  const std::int64_t now_ms = wall_clock_ms();
  if (!wait_for_output()) return exit_status::failure;
  int printed = exit_status::ok;
  if (asked_.json_text) {
    nlohmann::ordered_json object{{"time_ms", now_ms}, {"event", what.what}, {"path", what.path}};
    if (what.now) object["stat"] = stat_json(what.now->stat);
    printed = print_json(object);
  } else {
    printed = print_raw(fmt::format("{} {} {}\n", utc(now_ms), what.what, what.path));
  }
  if (printed != exit_status::ok || what.what == "missing") return printed;
  next_ = std::move(what);
  run_next();
  return exit_status::ok;
}

}  // namespace

int watch_nodes(const connection_settings& settings, const watch_request& asked, const inherited_signals& signals) {
  return watch_loop(settings, asked, signals).run();
}

}  // namespace zkr::cli
