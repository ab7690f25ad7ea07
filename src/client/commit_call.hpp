#pragma once

#include <algorithm>

#include "client/calls/reply.hpp"
#include "client/core/typed_call.hpp"
#include "client/request_rules.hpp"

namespace zkr::detail {

struct transaction_access {
  static void leave_to_application(transaction& writes) noexcept { writes.of_application_ = writes.operations_.size(); }
  /// Returns how many leading operations of a recipe's transaction come from the application.
  [[nodiscard]] static std::size_t of_application(const transaction& writes) noexcept { return writes.of_application_; }
  /// Gives `acl` to each create that has none.
  static void fill_in_acls(transaction& writes, const acl_list& acl) {
    for (auto& one : writes.operations_) {
      auto* const create = std::get_if<transaction::create_op>(&one);
      if (create != nullptr && create->options.acl.empty()) create->options.acl = acl;
    }
  }
};

struct encode_transaction {
  transaction writes;

  wire::request operator()(const call&) const {
    wire::multi_request all;
    all.operations.reserve(writes.operations().size());
    for (const auto& one : writes.operations()) {
      all.operations.push_back(std::visit(*this, one));
      if (const auto* created = with_stat(one)) {
        all.operations.emplace_back(wire::set_data_request{.path = created->path, .data = created->data, .version = 0});
      } else if (const auto* check = with_guard(one)) {
        all.operations.emplace_back(wire::check_request{check->guard, any_version});
      }
    }
    return all;
  }
  /// Returns the operation if it is a create whose caller wants the new znode's stat, and otherwise null. The client adds a
  /// setData operation after such a create, because the result of setData contains the stat.
  [[nodiscard]] static const transaction::create_op* with_stat(const transaction::operation& one) {
    const auto* created = std::get_if<transaction::create_op>(&one);
    return created != nullptr && created->with_stat ? created : nullptr;
  }
  /// Returns the operation if it is a check that names a second znode, `guard`, which must exist too. Otherwise returns null.
  [[nodiscard]] static const transaction::check_op* with_guard(const transaction::operation& one) {
    const auto* check = std::get_if<transaction::check_op>(&one);
    return check != nullptr && !check->guard.empty() ? check : nullptr;
  }
  /// Whether a second operation follows this one on the wire.
  [[nodiscard]] static bool has_hidden_part(const transaction::operation& one) {
    return with_stat(one) != nullptr || with_guard(one) != nullptr;
  }
  /// Maps the index of an operation on the wire to the index of the user's operation.
  [[nodiscard]] std::size_t origin(std::size_t index) const {
    const auto& all = writes.operations();
    std::size_t last = 0;  // the last index on the wire that belongs to the user's operation `of`
    for (std::size_t of = 0; of < all.size(); ++of, ++last) {
      if (has_hidden_part(all[of])) ++last;
      if (index <= last) return of;
    }
    return all.size();
  }
  wire::multi_operation operator()(const transaction::check_op& one) const {
    return wire::check_request{one.path, one.version};
  }
  wire::multi_operation operator()(const transaction::create_op& one) const {
    const auto mode = wire_mode(one.options.mode);
    return wire::create_request{.type = wire::opcode::create,
                                .path = one.path,
                                .data = one.with_stat ? std::string_view("") : one.data,
                                .acl = one.options.acl.empty() ? open_acl() : one.options.acl,
                                .flags = static_cast<std::int32_t>(mode.flags)};
  }
  wire::multi_operation operator()(const transaction::set_op& one) const {
    return wire::set_data_request{.path = one.path, .data = one.data, .version = one.version};
  }
  wire::multi_operation operator()(const transaction::remove_op& one) const {
    return wire::remove_request{one.path, one.version};
  }
};

struct decode_transaction {
  /// The indexes on the wire of the operations that the client has added (see has_hidden_part()). Each belongs to the
  /// user's operation before it, and gets no result of its own.
  std::vector<std::size_t> hidden = {};

  [[nodiscard]] static decode_transaction of(const transaction& writes) {
    decode_transaction made;
    std::size_t next = 0;
    for (const auto& one : writes.operations()) {
      ++next;
      if (encode_transaction::has_hidden_part(one)) made.hidden.push_back(next++);
    }
    return made;
  }

  std::vector<transaction_result> operator()(const wire::reply& body) const {
    std::vector<transaction_result> all;
    const auto& results = std::get<wire::multi_reply>(body).results;
    for (std::size_t i = 0; i < results.size(); ++i) {
      const auto& one = results[i];
      auto& result = std::binary_search(hidden.begin(), hidden.end(), i) ? all.back() : all.emplace_back();
      if (const auto* created = std::get_if<wire::create_reply>(&one)) {
        result.path = created->path;
        result.stat = created->stat.value_or(stat_t{});
      } else if (const auto* set = std::get_if<wire::stat_reply>(&one)) {
        result.stat = set->stat;
      }
    }
    return all;
  }
};

/// A pending transaction.
class commit_call final : public typed_call<std::vector<transaction_result>, encode_transaction, decode_transaction> {
 public:
  commit_call(transaction&& writes, handler<std::vector<transaction_result>> done)
      : commit_call(decode_transaction::of(writes), std::move(writes), std::move(done)) {}

  /// Adds the index and the path of the failed operation to the error. A failed only_while() becomes `ownership_lost`.
  void refine(error& why, const wire::reply& body) const override {
    name_failed_operation(why, body);
    const auto& all = encode_.writes.operations();
    if (!why.failed_operation()) return;
    const auto index = encode_.origin(*why.failed_operation());
    if (index >= all.size()) return;
    const auto* check = std::get_if<transaction::check_op>(&all[index]);
    // A check that fails with `no_auth` does not show that the lock or leadership is lost.
    const bool lost = check != nullptr && check->ownership && why.code() != errc::no_auth;
    const auto code = lost ? errc::ownership_lost : why.code();
    auto failed_path = std::visit([](const auto& one) { return one.path; }, all[index]);
    const auto on_wire = *why.failed_operation();
    if (check != nullptr && on_wire != 0 && encode_.origin(on_wire - 1) == index) failed_path = check->guard;
    error precise(code, name, failed_path);
    if (why.sent()) precise.set_sent(why.outcome());
    why = std::move(precise.set_failed_operation(index));
  }

 private:
  commit_call(decode_transaction decode, transaction&& writes, handler<std::vector<transaction_result>> done)
      : typed_call({std::move(writes)}, std::move(decode), std::move(done)) {
    type = wire::opcode::multi;
    name = "commit";
    const auto& all = encode_.writes.operations();
    // A transaction that was moved from has no operations left.
    const auto carried = std::min(transaction_access::of_application(encode_.writes), all.size());
    for (std::size_t i = 0; i < carried; ++i) of_application += encode_transaction::has_hidden_part(all[i]) ? 2U : 1U;
  }
};

}  // namespace zkr::detail
