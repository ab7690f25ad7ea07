#include "zkrecipes/transaction.hpp"

#include "client/core/access.hpp"
#include "client/lease/grant_state.hpp"

namespace zkr {

transaction& transaction::check(std::string path, std::int32_t version) {
  operations_.emplace_back(check_op{std::move(path), version});
  return *this;
}

transaction& transaction::add_create(std::string path, std::string data, create_options options) {
  operations_.emplace_back(create_op{std::move(path), std::move(data), std::move(options)});
  return *this;
}

transaction& transaction::add_create_with_stat(std::string path, std::string data, create_options options) {
  operations_.emplace_back(create_op{std::move(path), std::move(data), std::move(options), true});
  return *this;
}

transaction& transaction::set(std::string path, std::string data, std::int32_t version) {
  operations_.emplace_back(set_op{std::move(path), std::move(data), version});
  return *this;
}

transaction& transaction::remove(std::string path, std::int32_t version) {
  operations_.emplace_back(remove_op{std::move(path), version});
  return *this;
}

transaction& transaction::only_while(const grant& held) {
  if (!held.state_) {
    operations_.emplace_back(check_op{{}, any_version, true});  // commit() rejects the check of an empty grant.
    return *this;
  }
  const auto& from = held.state_->from();
  conditions_.push_back(
      {operations_.size(), recipe_access::chroot(held.state_->client()), held.state_->ended_unnoticed()});
  if (held.state_->has_reusable_name()) conditions_.back().bound_to = held.state_;
  operations_.emplace_back(check_op{from.check_path, from.check_version, true, from.guard_path});
  return *this;
}

std::optional<error> detail::grant_access::why_refuse_conditions(const transaction& writes, const client_core& sender,
                                                                 std::uint64_t& generation) {
  const auto& chroot = sender.chroot();
  const auto quoted = [](const std::string& root) { return '"' + (root.empty() ? "/" : root) + '"'; };
  for (const auto& one : writes.conditions_) {
    const auto& path = std::get<transaction::check_op>(writes.operations_[one.index]).path;
    const auto bound = one.bound_to ? one.bound_to->lock() : nullptr;
    if (one.released || (one.bound_to && !(bound && bound->held()))) {
      const bool is_of_parent = bound && !one.released && !recipe_access::core(bound->client());
      return error(errc::ownership_lost, "commit", path,
                   is_of_parent ? "only_while: a forked child cannot use its parent's grant of lease_node"
                                : "only_while: the grant has been released or lost")
          .set_failed_operation(one.index);
    }
    if (bound && recipe_access::core(bound->client()).get() != &sender) {
      return error(errc::invalid_argument, "commit", path,
                   "only_while: the grant is from lease_node; commit the transaction with the grant's client")
          .set_failed_operation(one.index);
    }
    if (bound && generation == 0) generation = bound->generation();
    if (one.chroot != chroot) {
      return error(errc::invalid_argument, "commit", path,
                   "only_while: the grant's client has the chroot " + quoted(one.chroot) + ", but this client has " +
                       quoted(chroot) + "; commit the transaction with the grant's client")
          .set_failed_operation(one.index);
    }
  }
  return std::nullopt;
}

}  // namespace zkr
