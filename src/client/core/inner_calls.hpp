#pragma once

#include "client/core/call.hpp"
#include "client/lease/lease_keeper.hpp"
#include "client/watch/watch_table.hpp"
#include "zkrecipes/client_options.hpp"

// What the client sends of its own accord. Nobody waits for the answers.
namespace zkr::detail {

class inner_call : public call {
 public:
  /// What it means that a server will not do this.
  enum class refusal : std::uint8_t {
    nothing,
    told,          ///< The observer is told.
    ends_session,  ///< The session is worth nothing without it: the observer is told, and another one is begun.
  };

  explicit inner_call(std::weak_ptr<client_core> from = {}, refusal meaning = refusal::nothing) noexcept
      : core_(std::move(from)), meaning_(meaning) {
    internal = true;
    urgent = true;
  }
  void succeed(const wire::reply&) override {}
  void fail(error why) override { problem_.emplace(std::move(why)); }
  /// Does not let a failure pass silently; see client_core::on_inner_failure.
  void deliver() override;

  [[nodiscard]] refusal meaning() const noexcept { return meaning_; }

  std::uint64_t connection = 0;  ///< The only one on which it is of use; 0: any.

 protected:
  [[nodiscard]] std::shared_ptr<client_core> core() const noexcept { return core_.lock(); }

 private:
  const std::weak_ptr<client_core> core_;
  const refusal meaning_;
  std::optional<error> problem_;
};

/// A heartbeat of the lease (docs/recipes/leases.md): a transaction of checks, or a read of the root. The lease keeper is told how
/// it ends.
class heartbeat_call final : public inner_call {
 public:
  explicit heartbeat_call(lease_keeper::heartbeat beat) : beat_(std::move(beat)) {
    type = beat_.read ? wire::opcode::exists : wire::opcode::multi;
    name = "heartbeat";
    heartbeat = beat_.number;
  }

  [[nodiscard]] wire::request encode() const override {
    if (beat_.read) return wire::exists_request{.path = "/"};
    wire::multi_request all;
    for (const auto& one : beat_.checks.operations()) {
      const auto& check = std::get<transaction::check_op>(one);
      all.operations.emplace_back(wire::check_request{check.path, check.version});
    }
    return all;
  }
  void refine(error& why, const wire::reply& body) const override { name_culprit(why, body); }

  /// Finds the operation that failed a transaction: the first result whose error is neither ok nor the filler.
  static void name_culprit(error& why, const wire::reply& body) {
    const auto* reply = std::get_if<wire::multi_reply>(&body);
    if (reply == nullptr) return;
    for (std::size_t i = 0; i < reply->results.size(); ++i) {
      const auto* failed = std::get_if<wire::error_result>(&reply->results[i]);
      if (failed != nullptr && failed->code != errc::ok && failed->code != errc::runtime_inconsistency) {
        why.set_failed_operation(i);
        return;
      }
    }
  }

 private:
  const lease_keeper::heartbeat beat_;
};

class auth_call final : public inner_call {
 public:
  auth_call(std::weak_ptr<client_core> from, auth_entry entry)
      : inner_call(std::move(from), refusal::told), entry_(std::move(entry)) {
    type = wire::opcode::auth;
    name = "add_auth";
  }
  [[nodiscard]] wire::request encode() const override {
    return wire::auth_request{.scheme = entry_.scheme, .credentials = entry_.credentials};
  }

 private:
  const auth_entry entry_;
};

/// Takes a path's watches off the server, once nobody wants them any more.
class remove_watches_call final : public inner_call {
 public:
  enum class kind : std::int32_t { children = 1, data = 2 };

  remove_watches_call(std::weak_ptr<client_core> from, std::string of, kind which)
      : inner_call(std::move(from)), kind_(which) {
    type = wire::opcode::remove_watches;
    name = "remove_watches";
    path = std::move(of);
    urgent = false;  // in turn with the reads that set them
  }
  [[nodiscard]] wire::request encode() const override {
    return wire::remove_watches_request{.path = path, .kind = static_cast<std::int32_t>(kind_)};
  }

 private:
  const kind kind_;
};

/// Takes the watch for a whole tree off the server, and all others of its root.
class leave_tree_call final : public inner_call {
 public:
  leave_tree_call(std::weak_ptr<client_core> from, std::string root) : inner_call(std::move(from)) {
    type = wire::opcode::remove_watches;
    name = "leave_tree";
    path = std::move(root);
    whole_tree = true;
    urgent = false;
  }
  [[nodiscard]] wire::request encode() const override { return wire::remove_watches_request{.path = path}; }
  void fail(error why) override { removed_ = why.code() == errc::no_watcher; }
  void deliver() override;

 private:
  bool removed_ = true;
};

/// Reads the stat of a watched znode, with `exists` or `get_children2`.
class stat_call : public inner_call {
 public:
  stat_call(std::weak_ptr<client_core> from, std::string znode, wire::opcode by) : inner_call(std::move(from)) {
    type = by;
    name = "look";
    path = std::move(znode);
  }
  [[nodiscard]] wire::request encode() const override;
  void succeed(const wire::reply& body) override;
  void fail(error why) override { code_ = why.code(); }

  [[nodiscard]] errc code() const noexcept { return code_; }
  /// Null unless code() is `ok`.
  [[nodiscard]] const stat_t* stat() const noexcept { return code_ == errc::ok ? &stat_ : nullptr; }

 private:
  errc code_ = errc::marshalling_error;
  stat_t stat_;
};

/// Polls a znode whose watch has been silent; see core_polls.cpp.
class look_call final : public stat_call {
 public:
  look_call(std::weak_ptr<client_core> from, std::string znode)
      : stat_call(std::move(from), std::move(znode), wire::opcode::exists) {
    urgent = false;
  }
  void deliver() override;
};

/// Sets a one-shot watch again that a recursive watch has displaced; see core_trees.cpp.
class restore_watch_call final : public stat_call {
 public:
  restore_watch_call(std::weak_ptr<client_core> from, std::string znode, wire::opcode by)
      : stat_call(std::move(from), std::move(znode), by) {
    has_watch = true;
  }
  void deliver() override;
};

/// Reads the stat for a root_audit.
class audit_root_call final : public stat_call {
 public:
  audit_root_call(std::weak_ptr<client_core> from, std::string root)
      : stat_call(std::move(from), std::move(root), wire::opcode::exists) {}
  void deliver() override;
};

/// Reads the znode that a grant rests on, and gives the lease keeper the result.
class grant_read_call final : public inner_call {
 public:
  grant_read_call(std::weak_ptr<client_core> from, lease_keeper::znode_read asked)
      : inner_call(std::move(from)), asked_(std::move(asked)) {
    type = wire::opcode::get_data;
    name = "heartbeat";
    path = asked_.path;
  }
  [[nodiscard]] wire::request encode() const override { return wire::get_data_request{.path = path}; }
  void succeed(const wire::reply& body) override {
    if (const auto* const read = std::get_if<wire::get_data_reply>(&body)) {
      found_ = node{std::string(read->data.value_or(std::string_view())), read->stat};
    }
  }
  void fail(error why) override { found_ = std::move(why); }
  void deliver() override;

 private:
  const lease_keeper::znode_read asked_;
  result<node> found_ = error(errc::marshalling_error, "heartbeat");
};

/// Registers watches of an earlier connection anew: a piece of them.
class set_watches_call final : public inner_call {
 public:
  set_watches_call(std::weak_ptr<client_core> from, std::int64_t zxid, watched_paths piece)
      : inner_call(std::move(from), refusal::ends_session), zxid_(zxid), piece_(std::move(piece)) {
    type = wire::opcode::set_watches;
    name = "set_watches";
  }
  [[nodiscard]] wire::request encode() const override {
    wire::set_watches_request all;
    all.relative_zxid = zxid_;
    all.data.assign(piece_.data.begin(), piece_.data.end());
    all.exist.assign(piece_.exist.begin(), piece_.exist.end());
    all.child.assign(piece_.child.begin(), piece_.child.end());
    return all;
  }
  void succeed(const wire::reply&) override { answered_ = true; }
  void deliver() override;

 private:
  const std::int64_t zxid_;
  const watched_paths piece_;
  bool answered_ = false;
};

}  // namespace zkr::detail
