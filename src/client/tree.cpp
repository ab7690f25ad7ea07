#include "zkrecipes/tree.hpp"

#include <algorithm>
#include <list>

#include "client/compound.hpp"
#include "core/log_line.hpp"
#include "zkrecipes/path.hpp"

namespace zkr {
namespace {

using detail::compound;

/// Creates all nodes of a path back to back; those that exist say so.
class path_maker final : public compound<void> {
 public:
  path_maker(const operations& client, std::string path, directory_options how, call_options wait)
      : compound(client, "ensure_path", std::move(path), std::move(wait)), how_(std::move(how)) {}

 private:
  void begin() override {
    if (how_.mode != create_mode::persistent && how_.mode != create_mode::container) {
      return fail(error(errc::invalid_argument, name(), path(), "mode: must be persistent or container"));
    }
    look();
  }

  // A read costs the ensemble less than creates that fail, and mostly the path is there.
  void look() {
    steps().async_exists(path(), step<stat_t>([this](result<stat_t> answer) {
                           // no_auth: from 3.9.2 on exists needs READ; there is a node
                           if (answer || answer.error().code() == errc::no_auth) return succeed({});
                           if (answer.error().code() == errc::no_node) return make();
                           fail(answer.error());
                         }),
                         {}, rest());
  }

  void make() {
    problems_.clear();
    lost_ = false;
    std::vector<std::string> paths;
    for (std::string_view at = path(); at.size() > 1; at = parent_path(at)) paths.emplace_back(at);
    if (paths.empty()) return fail(error(errc::no_node, name(), path(), "the chroot does not exist"));
    expected_ = paths.size();
    for (auto one = paths.rbegin(); one != paths.rend(); ++one) {
      steps().async_create(*one, {}, {.mode = how_.mode, .acl = how_.acl},
                           write_step<created>([this](const result<created>& answer) { on_created(answer); }), rest());
    }
  }

  void on_created(const result<created>& answer) {
    if (!answer && worth_repeating(answer.error())) lost_ = true;
    const bool there = answer || answer.error().code() == errc::node_exists;
    problems_.push_back(there ? std::optional<error>() : answer.error());
    if (problems_.size() == expected_) conclude();
  }

  // An ancestor that exists may refuse with no_auth before it says node_exists (Apache checks the ACL first). So the path's
  // own answer counts, and its ancestors' only where that is no_node.
  void conclude() {
    if (!problems_.back()) return succeed({});
    if (lost_) return look();
    for (auto one = problems_.rbegin(); one != problems_.rend(); ++one) {
      if (!*one) return look();  // removed between its creation and its child's: once more
      if ((*one)->code() != errc::no_node) return fail(**one);
    }
    fail(error(errc::no_node, name(), path(), "the chroot does not exist"));
  }

  const directory_options how_;
  std::size_t expected_ = 0;
  std::vector<std::optional<error>> problems_;  // of the nodes from the top down; unset: it is there
  bool lost_ = false;
};

class create_maker final : public compound<created> {
 public:
  create_maker(const operations& client, std::string path, std::string data, create_options options,
               directory_options parents, call_options wait)
      : compound(client, "create_with_parents", std::move(path), std::move(wait)),
        data_(std::move(data)),
        options_(std::move(options)),
        parents_(std::move(parents)) {}

 private:
  void begin() override {
    steps().async_create(path(), data_, options_, write_step<created>([this](result<created> answer) {
                           if (answer) return succeed(*std::move(answer));
                           const auto parent = parent_path(path());
                           if (answer.error().code() != errc::no_node || parent.size() <= 1)
                             return fail(answer.error());
                           make_parents(std::string(parent));
                         }),
                         rest());
  }

  void make_parents(std::string parent) {
    std::make_shared<path_maker>(steps(), std::move(parent), parents_, rest())
        ->run(write_step<void>([this](const result<void>& made) {
          if (!made) return fail(made.error());
          begin();  // a container may be gone again: then once more
        }));
  }

  const std::string data_;
  const create_options options_;
  const directory_options parents_;
};

/// Reads the whole tree, and then deletes it from the leaves upwards. It reads a znode again if its deletion finds new
/// children or loses its reply, because the znode or a child may then be another session's. With `including_ephemerals`, it
/// reads only in these two cases.
class tree_remover final : public compound<void> {
 public:
  tree_remover(const operations& client, std::string path, tree_options how, call_options wait)
      : compound(client, "remove_tree", std::move(path), std::move(wait)), how_(how) {}

 private:
  struct job;
  using place = std::list<job>::iterator;
  struct job {
    std::string path;
    std::optional<place> parent;
    bool needs_reading = false;
    std::size_t below = 0;  ///< Children that are not gone yet.
    bool seen = false;      ///< It was there, or may have been.
  };

  void begin() override {
    if (path() == "/" || (path() == "/zookeeper" && core().chroot().empty())) {
      return fail(error(errc::invalid_argument, name(), path(), "this znode is reserved and cannot be deleted"));
    }
    if (how_.max_in_flight == 0) {
      return fail(error(errc::invalid_argument, name(), path(), "max_in_flight: must be at least 1"));
    }
    add(path(), std::nullopt);
    if (is_walking_) {
      // A lagging server would show the znodes of a holder that has left. The reads follow without waiting for the reply.
      steps().async_sync(
          path(), step<void>([this](const result<void>& synced) { synced ? go_on() : fail(synced.error()); }), rest());
    }
    go_on();
  }

  void add(std::string which, std::optional<place> parent) {
    ready_.push_back(jobs_.insert(jobs_.end(), {std::move(which), parent, !how_.including_ephemerals}));
  }

  // The last first, and so depth first: what waits is then a path's siblings, not a level of the tree.
  void go_on() {
    if (is_walking_ && ready_.empty() && outstanding() == 0) {
      is_walking_ = false;
      ready_.assign(leaves_.rbegin(), leaves_.rend());
    }
    while (!ended() && !ready_.empty() && outstanding() < how_.max_in_flight) {
      const auto next = ready_.back();
      ready_.pop_back();
      next->needs_reading ? list(next) : remove(next);
    }
  }

  void remove(place which) {
    steps().async_remove(which->path, any_version, write_step<void>([this, which](const result<void>& answer) {
                           on_removed(which, answer);
                           go_on();
                         }),
                         rest());
  }

  void on_removed(place which, const result<void>& answer) {
    if (answer) return gone(which);
    const auto& why = answer.error();
    if (why.code() != errc::not_empty && !worth_repeating(why)) return on_failed(which, why);
    which->seen = true;
    which->needs_reading = why.code() == errc::not_empty || !how_.including_ephemerals;
    ready_.push_back(which);
  }

  void list(place which) {
    steps().async_children(which->path, step<child_list>([this, which](const result<child_list>& answer) {
                             if (answer) {
                               on_read(which, answer->stat, answer->names);
                             } else if (answer.error().code() == errc::no_auth && !how_.including_ephemerals) {
                               look(which);
                             } else {
                               on_failed(which, answer.error());
                             }
                             go_on();
                           }),
                           {}, rest());
  }

  // A client may delete a leaf that it may not read. Some servers still show the metadata of such a znode.
  void look(place which) {
    steps().async_exists(which->path, step<stat_t>([this, which](const result<stat_t>& answer) {
                           on_looked(which, answer);
                           go_on();
                         }),
                         {}, rest());
  }

  void on_looked(place which, const result<stat_t>& answer) {
    if (answer && answer->num_children == 0) return on_read(which, *answer, {});
    if (answer) return fail(error(errc::no_auth, name(), which->path));
    if (answer.error().code() != errc::no_auth) return on_failed(which, answer.error());
    fail(error(errc::no_auth, name(), which->path,
               "this client may not read the znode, so it cannot tell whether another session owns it; get the READ "
               "permission, or set including_ephemerals"));
  }

  void on_read(place which, const stat_t& stat, const std::vector<std::string>& children) {
    if (!how_.including_ephemerals && stat.ephemeral_owner != 0 && stat.ephemeral_owner != core().session().id) {
      return fail(error(errc::invalid_state, name(), which->path,
                        "the znode belongs to session " + detail::hex(stat.ephemeral_owner) +
                            ", which may hold a lock or a registration with it; stop that client, or set "
                            "including_ephemerals"));
    }
    which->seen = true;
    which->needs_reading = false;
    which->below = children.size();
    if (children.empty()) on_empty(which);
    for (const auto& child : children) add(join_path(which->path, child), which);
  }

  void on_failed(place which, const error& why) {
    why.code() == errc::no_node && (which->parent || which->seen) ? gone(which) : fail(why);
  }

  void on_empty(place which) { (is_walking_ ? leaves_ : ready_).push_back(which); }

  void gone(place which) {
    const auto parent = which->parent;
    jobs_.erase(which);
    if (!parent) return succeed({});
    if (--(*parent)->below == 0) on_empty(*parent);
  }

  const tree_options how_;
  bool is_walking_ = !how_.including_ephemerals;  ///< Nothing is deleted before the walk has ended.
  std::list<job> jobs_;
  std::vector<place> ready_;
  std::vector<place> leaves_;  ///< The znodes without children that the walk has found.
};

/// Parents before their children, siblings bytewise: '/' sorts before all other characters.
bool path_before(const tree_node& a, const tree_node& b) noexcept {
  const auto rank = [](char c) { return c == '/' ? -1 : static_cast<int>(static_cast<unsigned char>(c)); };
  return std::lexicographical_compare(a.path.begin(), a.path.end(), b.path.begin(), b.path.end(),
                                      [&](char one, char other) { return rank(one) < rank(other); });
}

class tree_reader final : public compound<std::vector<tree_node>> {
 public:
  tree_reader(const operations& client, std::string path, read_tree_options how, call_options wait)
      : compound(client, "read_tree", std::move(path), std::move(wait)), how_(how) {}

 private:
  void begin() override {
    if (how_.max_in_flight == 0) {
      return fail(error(errc::invalid_argument, name(), path(), "max_in_flight: must be at least 1"));
    }
    known_ = 1;
    ready_.push_back(path());
    go_on();
  }

  void go_on() {
    while (!ended() && !ready_.empty() && outstanding() < how_.max_in_flight) {
      tree_node next{.path = std::move(ready_.back()), .data = {}, .stat = {}};
      ready_.pop_back();
      if (how_.read == read_tree_options::content::data) {
        read(std::move(next));
      } else {
        list(std::move(next));
      }
    }
    if (outstanding() == 0 && ready_.empty() && !ended()) succeed(std::move(found_));
  }

  void read(tree_node one) {
    const auto which = one.path;
    steps().async_get(which, step<node>([this, one = std::move(one)](result<node> answer) mutable {
                        if (!answer) return skip(std::move(one), answer.error());
                        one.data = std::move(answer->data);
                        one.stat = answer->stat;
                        if (one.stat.num_children > 0) return list(std::move(one));
                        found_.push_back(std::move(one));
                        go_on();
                      }),
                      {}, rest());
  }

  void list(tree_node one) {
    const auto which = one.path;
    steps().async_children(which, step<child_list>([this, one = std::move(one)](result<child_list> answer) mutable {
                             if (!answer) return skip(std::move(one), answer.error());
                             if (how_.read == read_tree_options::content::stat) one.stat = answer->stat;
                             known_ += answer->names.size();
                             if (known_ > how_.max_nodes) {
                               return fail(error(errc::too_large, name(), path(),
                                                 "the tree has more than " + std::to_string(how_.max_nodes) +
                                                     " znodes; raise max_nodes or read a smaller tree"));
                             }
                             for (const auto& child : answer->names) ready_.push_back(join_path(one.path, child));
                             found_.push_back(std::move(one));
                             go_on();
                           }),
                           {}, rest());
  }

  void skip(tree_node one, const error& why) {
    if (why.code() == errc::no_auth && how_.keep_going) return look(std::move(one));
    if (why.code() != errc::no_node || one.path == path()) return fail(why);
    --known_;
    go_on();
  }

  // Who may not read a node may see its metadata, before 3.9.2.
  void look(tree_node one) {
    const auto which = one.path;
    one.is_readable = false;
    steps().async_exists(which, step<stat_t>([this, one = std::move(one)](const result<stat_t>& answer) mutable {
                           if (!answer && answer.error().code() != errc::no_auth) {
                             return skip(std::move(one), answer.error());
                           }
                           if (answer) one.stat = *answer;
                           found_.push_back(std::move(one));
                           go_on();
                         }),
                         {}, rest());
  }

  const read_tree_options how_;
  std::vector<std::string> ready_;
  std::vector<tree_node> found_;
  std::size_t known_ = 0;  ///< Nodes that were heard of and have not vanished.
};

/// On the caller's thread: sorting many nodes would hold up the library's own.
result<std::vector<tree_node>> sorted(result<std::vector<tree_node>> nodes) {
  if (nodes) std::sort(nodes->begin(), nodes->end(), path_before);
  return nodes;
}

}  // namespace

result<void> ensure_path(const operations& client, std::string path, directory_options how, call_options wait) {
  return detail::block_on_compound<void>(client, "ensure_path", [&] {
    return std::make_shared<path_maker>(client, std::move(path), std::move(how), std::move(wait));
  });
}

void async_ensure_path(const operations& client, std::string path, directory_options how, handler<void> done,
                       call_options wait) {
  detail::start_compound<void>(client, "ensure_path", std::move(done), [&] {
    return std::make_shared<path_maker>(client, std::move(path), std::move(how), std::move(wait));
  });
}

result<created> create_with_parents(const operations& client, std::string path, std::string data,
                                    create_options options, directory_options parents, call_options wait) {
  return detail::block_on_compound<created>(client, "create_with_parents", [&] {
    return std::make_shared<create_maker>(client, std::move(path), std::move(data), std::move(options),
                                          std::move(parents), std::move(wait));
  });
}

void async_create_with_parents(const operations& client, std::string path, std::string data, create_options options,
                               directory_options parents, handler<created> done, call_options wait) {
  detail::start_compound<created>(client, "create_with_parents", std::move(done), [&] {
    return std::make_shared<create_maker>(client, std::move(path), std::move(data), std::move(options),
                                          std::move(parents), std::move(wait));
  });
}

result<void> remove_tree(const operations& client, std::string path, tree_options how, call_options wait) {
  return detail::block_on_compound<void>(client, "remove_tree", [&] {
    return std::make_shared<tree_remover>(client, std::move(path), how, std::move(wait));
  });
}

void async_remove_tree(const operations& client, std::string path, tree_options how, handler<void> done,
                       call_options wait) {
  detail::start_compound<void>(client, "remove_tree", std::move(done), [&] {
    return std::make_shared<tree_remover>(client, std::move(path), how, std::move(wait));
  });
}

result<std::vector<tree_node>> read_tree(const operations& client, std::string path, read_tree_options how,
                                         call_options wait) {
  return sorted(detail::block_on_compound<std::vector<tree_node>>(client, "read_tree", [&] {
    return std::make_shared<tree_reader>(client, std::move(path), how, std::move(wait));
  }));
}

void async_read_tree(const operations& client, std::string path, read_tree_options how,
                     handler<std::vector<tree_node>> done, call_options wait) {
  auto in_order = [done = std::move(done)](result<std::vector<tree_node>> nodes) mutable {
    if (done) done(sorted(std::move(nodes)));
  };
  detail::start_compound<std::vector<tree_node>>(
      client, "read_tree", handler<std::vector<tree_node>>(std::move(in_order)),
      [&] { return std::make_shared<tree_reader>(client, std::move(path), how, std::move(wait)); });
}

}  // namespace zkr
