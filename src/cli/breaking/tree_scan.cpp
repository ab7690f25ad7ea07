#include "cli/breaking/tree_scan.hpp"

#include <algorithm>
#include <future>
#include <memory>
#include <optional>

#include "cli/common/contender_names.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::cli {
namespace {

/// Runs on the client's executor. It keeps itself alive until its last request has completed.
class tree_scanner : public std::enable_shared_from_this<tree_scanner> {
 public:
  tree_scanner(operations on, std::string root) : on_(std::move(on)) { found_.znodes.push_back({std::move(root)}); }

  std::future<result<scanned_tree>> start() {
    auto outcome = done_.get_future();
    recipes::run_handler(on_, [self = shared_from_this()] { self->go_on(); });
    return outcome;
  }

 private:
  static constexpr std::size_t most_in_flight = 1000;

  void go_on() {
    while (!failure_ && next_ < found_.znodes.size() && in_flight_ < most_in_flight) {
      auto& one = found_.znodes[next_++];
      on_.async_exists(one.path, then<stat_t>(one, &tree_scanner::on_stat), {}, {.timeout = duration::max()});
    }
    if (in_flight_ == 0) done_.set_value(failure_ ? result<scanned_tree>(*failure_) : std::move(found_));
  }

  template <typename T>
  handler<T> then(scanned_tree::znode& one, void (tree_scanner::*step)(scanned_tree::znode&, const T&)) {
    ++in_flight_;
    return [self = shared_from_this(), &one, step](const result<T>& reply) {
      reply ? (self.get()->*step)(one, *reply) : self->on_error(one, reply.error());
      --self->in_flight_;
      self->go_on();
    };
  }

  void on_stat(scanned_tree::znode& one, const stat_t& stat) {
    one.mzxid = stat.mzxid;
    if (stat.ephemeral_owner != 0) found_.ephemerals.emplace(one.path, stat);
    if (stat.num_children == 0) return;
    on_.async_children(one.path, then<child_list>(one, &tree_scanner::on_children), {}, {.timeout = duration::max()});
  }

  void on_children(scanned_tree::znode& one, const child_list& children) {
    for (const auto& name : children.names) found_.znodes.push_back({join_path(one.path, name)});
  }

  void on_error(const scanned_tree::znode& one, const error& why) {
    if (why.code() == errc::no_auth) {
      if (one.mzxid == 0 && has_contender_name(one.path)) {
        found_.ephemerals.emplace(one.path, stat_t{});
      } else {
        found_.denied = why;
      }
    } else if (!failure_ && (why.code() != errc::no_node || &one == &found_.znodes.front())) {
      failure_ = why;
    }
  }

  operations on_;
  scanned_tree found_;
  std::size_t next_ = 0;
  std::size_t in_flight_ = 0;
  std::optional<error> failure_;
  std::promise<result<scanned_tree>> done_;
};

}  // namespace

bool has_contender_name(std::string_view path) {
  return std::any_of(contender_names::all.begin(), contender_names::all.end(), [name = node_name(path)](auto marker) {
    return recipes::parse_sequence(name, marker).has_value();
  });
}

result<scanned_tree> scan_tree(const operations& on, std::string root) {
  return std::make_shared<tree_scanner>(on, std::move(root))->start().get();
}

}  // namespace zkr::cli
