#pragma once

/// @file
/// Atomic transactions (ZooKeeper's `multi`).

#include <concepts>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "zkrecipes/create_options.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/stat.hpp"

namespace zkr {

namespace detail {
struct transaction_access;
}  // namespace detail

/// A list of operations that the server applies atomically and in order (ZooKeeper's `multi`).
///
/// Add operations by chaining calls, then pass the transaction to operations::commit(), which validates the paths and
/// modes. An empty transaction is rejected. Container and TTL znodes cannot be created in a transaction, because the C
/// client aborts on their results.
///
/// @par Thread safety
/// A transaction is a plain value, and modifying it is not thread-safe.
class transaction {
 public:
  /// Adds a check that the znode exists with this data version. With zkr::any_version, it only has to exist.
  transaction& check(std::string path, std::int32_t version = any_version) ZKRECIPES_LIFETIME_BOUND;
  /// Adds the creation of a persistent znode with client_options::default_acl.
  transaction& create(std::string path, std::string data = {}) ZKRECIPES_LIFETIME_BOUND {
    return add_create(std::move(path), std::move(data), {});
  }
  /// Adds the creation of a znode with the given create_options.
  template <std::convertible_to<create_options> Options = detail::create_options_in_place>
  transaction& create(std::string path, std::string data,
                      Options options) ZKRECIPES_LIFETIME_BOUND {  // NOLINT: both are moved
    return add_create(std::move(path), std::move(data), std::move(options));
  }
  /// Adds the creation of a znode whose metadata is returned in transaction_result::stat.
  ///
  /// The C client cannot request that metadata in a `multi`. So, like Kafka, this function creates the znode empty and
  /// sets its data in the same transaction. This has visible effects:
  /// - `czxid` and `mzxid` are both this transaction's zxid, but `version` is 1.
  /// - Watches see both `created` and `data_changed`.
  /// - The ACL must give this client the write permission, or the transaction fails with `no_auth`.
  /// - Sequential znodes are `unsupported`, because their names are not known in advance.
  transaction& create_with_stat(std::string path, std::string data = {}) ZKRECIPES_LIFETIME_BOUND {
    return add_create_with_stat(std::move(path), std::move(data), {});
  }
  /// Like the other overload, with the given create_options.
  template <std::convertible_to<create_options> Options = detail::create_options_in_place>
  transaction& create_with_stat(std::string path, std::string data,
                                Options options) ZKRECIPES_LIFETIME_BOUND {  // NOLINT: both are moved
    return add_create_with_stat(std::move(path), std::move(data), std::move(options));
  }
  /// Adds an operation that replaces a znode's data if its version matches.
  transaction& set(std::string path, std::string data, std::int32_t version = any_version) ZKRECIPES_LIFETIME_BOUND;
  /// Adds an operation that deletes a znode if its version matches.
  transaction& remove(std::string path, std::int32_t version = any_version) ZKRECIPES_LIFETIME_BOUND;
  /// Makes the transaction conditional on a lock or leadership. It fails with errc::ownership_lost unless that same
  /// grant is still in effect on the server.
  ///
  /// Any client of the same ensemble can commit the transaction, but it must have the same chroot as the grant's client.
  /// Otherwise the commit fails with errc::invalid_argument. A grant of lease_node() needs its own client.
  transaction& only_while(const grant& held) ZKRECIPES_LIFETIME_BOUND;

  /// An operation added by check() or only_while().
  struct check_op {
    std::string path;        ///< The znode to check.
    std::int32_t version;    ///< The expected version, or zkr::any_version.
    bool ownership = false;  ///< True if only_while() added it. A failure is then reported as `ownership_lost`.
    /// A further znode that must exist, or an empty string. Its check has no result and no index of its own.
    std::string guard = {};
  };
  /// An operation added by create() or create_with_stat().
  struct create_op {
    std::string path;        ///< The znode to create.
    std::string data;        ///< Its data.
    create_options options;  ///< Its mode and ACL.
    bool with_stat = false;  ///< True if create_with_stat() added it.
  };
  /// An operation added by set().
  struct set_op {
    std::string path;      ///< The znode to modify.
    std::string data;      ///< The new data.
    std::int32_t version;  ///< The expected version, or zkr::any_version.
  };
  /// An operation added by remove().
  struct remove_op {
    std::string path;      ///< The znode to delete.
    std::int32_t version;  ///< The expected version, or zkr::any_version.
  };
  /// One operation of a transaction.
  using operation = std::variant<check_op, create_op, set_op, remove_op>;
  /// Returns the operations in the order in which they were added.
  [[nodiscard]] const std::vector<operation>& operations() const& noexcept { return operations_; }
  /// Returns a copy of the operations of a temporary, so that a loop over them is safe.
  [[nodiscard]] std::vector<operation> operations() && { return operations_; }

 private:
  friend struct detail::grant_access;
  friend struct detail::transaction_access;
  /// What only_while() knew of its grant.
  struct condition {
    std::size_t index = 0;  ///< The index of its check in operations_.
    std::string chroot;     ///< The chroot of the grant's client.
    bool released = false;  ///< True if the holder had released the grant.
    /// The grant, if its check proves something only while it is held, and only in its own session.
    std::optional<std::weak_ptr<detail::grant_state>> bound_to = std::nullopt;
  };

  transaction& add_create(std::string path, std::string data, create_options options);
  transaction& add_create_with_stat(std::string path, std::string data, create_options options);

  std::vector<operation> operations_;
  std::vector<condition> conditions_;
  std::size_t of_application_ = 0;  // See recipes::leave_to_application().
};

/// The result of one operation of a transaction.
struct transaction_result {
  std::string path;  ///< For a create, the path of the new znode including its sequence number.
  stat_t stat;       ///< For `set` and `create_with_stat`, the metadata after the write. Otherwise all zero.
};

}  // namespace zkr
