#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/requests/access.hpp"
#include "server/requests/event_log.hpp"
#include "server/state/database.hpp"
#include "server/state/path_hash.hpp"
#include "server/state/transaction.hpp"
#include "wire/messages.hpp"

namespace zkr::backend {

/// The session and identities behind a request.
struct requester {
  std::int64_t session = 0;
  const principals& who;
};

enum class ttl_nodes { enabled, disabled };
/// Whether writes beyond the hard limits of a quota fail.
enum class quota_limits { ignored, enforced };

/// Lets a simulation choose the sequence number of an ephemeral sequential znode. `creations` is the number of children
/// that have been created under `parent` so far.
using sequence_numbering = std::function<std::int32_t(std::string_view parent, std::int32_t creations)>;

/// Checks writes against the state, in the same order as Apache, and turns them into records. It changes nothing.
///
/// Each operation of a multi must see the effects of the earlier operations. An overlay therefore holds a few facts about
/// each znode that the multi touches. The alternative, to apply and undo the operations, would change the tree before the
/// transaction exists, and would have to restore every field of every parent. A single write allocates no overlay.
class planner {
 public:
  /// Exceeded quotas are logged to `events`.
  planner(const database& state, const requester& by, ttl_nodes ttl, quota_limits quota, accepted_ids also,
          event_log& events, const sequence_numbering& numbering) noexcept
      : state_(state), by_(by), ttl_(ttl), quota_(quota), also_(also), events_(events), numbering_(numbering) {}

  /// Each overload fills `into` if it returns ok.
  [[nodiscard]] errc plan(const wire::create_request& request, create_record& into);
  [[nodiscard]] errc plan(const wire::remove_request& request, remove_record& into);
  [[nodiscard]] errc plan(const wire::set_data_request& request, set_data_record& into);
  [[nodiscard]] errc plan(const wire::set_acl_request& request, set_acl_record& into);
  [[nodiscard]] errc plan(const wire::check_request& request, check_record& into);
  /// The operation that fails becomes an error record, and so do all later ones (with code -2). An operation that
  /// cannot even be checked (marshalling_error) fails the whole request.
  [[nodiscard]] multi_record plan(const wire::multi_request& request);

 private:
  /// What a check needs to know about a node.
  struct facts {
    bool ephemeral = false;
    std::int32_t version = 0;
    std::int32_t aversion = 0;
    std::int32_t creations = 0;
    std::int32_t num_children = 0;
    std::int64_t data_bytes = 0;
    const acl_list* acl = nullptr;
  };
  /// A znode after the multi's operations so far. `now` is empty if the znode does not exist.
  struct pending {
    std::optional<facts> now;
    acl_list own_acl;
  };

  [[nodiscard]] std::optional<facts> look(std::string_view path) const;
  [[nodiscard]] bool fits_quota(std::string_view path, std::int64_t more_bytes, std::int64_t more_nodes) const;
  [[nodiscard]] bool allowed(const facts& at, std::int32_t permission) const noexcept;
  pending& remember(std::string_view path);
  void record_pending(const create_record& record);
  void record_pending(const remove_record& record);
  void record_pending(const set_data_record& record);
  void record_pending(const check_record&) {}
  template <typename Record, typename Request>
  operation_record plan_operation(const Request& request);

  const database& state_;
  const requester& by_;
  ttl_nodes ttl_;
  quota_limits quota_;
  accepted_ids also_;
  event_log& events_;
  const sequence_numbering& numbering_;
  bool in_multi_ = false;
  std::unordered_map<std::string, pending, path_hash, path_equal> overlay_;
};

}  // namespace zkr::backend
