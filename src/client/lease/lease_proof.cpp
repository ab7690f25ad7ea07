#include "client/lease/lease_proof.hpp"

#include <algorithm>

namespace zkr::detail {
namespace {

/// Whether a request that is answered so may not even have reached the server's processors.
bool says_nothing(errc code) noexcept { return code != errc::ok && !is_leaders_decision(code); }

/// Whether the leader has refused one of the operations. What stands beside it is a filler.
bool has_refusal(const wire::multi_reply& all) noexcept {
  const auto refused = std::find_if(all.results.begin(), all.results.end(), [](const auto& result) {
    const auto* failed = std::get_if<wire::error_result>(&result);
    return failed != nullptr && failed->code != errc::ok && failed->code != errc::runtime_inconsistency;
  });
  return refused != all.results.end() && is_leaders_decision(std::get<wire::error_result>(*refused).code);
}

}  // namespace

// All of KeeperException.Code, and what else libzookeeper makes. No default: a code that is added has to be thought about.
bool is_leaders_decision(errc code) noexcept {
  switch (code) {
    // PrepRequestProcessor, which runs on the leader, compares an operation with the tree, and has it fail so.
    case errc::no_node:
    case errc::no_auth:
    case errc::bad_version:
    case errc::no_children_for_ephemerals:
    case errc::node_exists:
    case errc::not_empty:
    case errc::invalid_acl:
    case errc::bad_arguments:  // a path, or an empty transaction
    case errc::quota_exceeded: return true;

    // Any server by itself, also one that is cut off: it is overloaded, too old, or knows no better.
    case errc::throttled:  // FinalRequestProcessor: the request was passed on to nobody
    case errc::unimplemented:
    case errc::request_timeout:
    case errc::not_read_only:
    case errc::ephemeral_on_local_session:
    case errc::no_watcher:
    case errc::reconfig_disabled:
    case errc::reconfig_in_progress:
    case errc::new_config_no_quorum:
    case errc::auth_failed:
    case errc::session_closed_require_auth:
    // Something went wrong on the way, who knows where.
    case errc::system_error:
    case errc::runtime_inconsistency:
    case errc::data_inconsistency:
    case errc::marshalling_error:
    case errc::api_error:
    // The library below, for requests without an answer (ClickHouse Keeper sends the first two, for the same reason).
    case errc::operation_timeout:
    case errc::connection_loss:
    case errc::invalid_state:
    case errc::invalid_callback:
    case errc::closing:
    case errc::nothing:
    // The session is over, or another connection's. Whoever asks knows what to do; a proof it is not.
    case errc::session_expired:
    case errc::session_moved:
    // No refusal, and ours.
    case errc::ok:
    case errc::timed_out:
    case errc::cancelled:
    case errc::closed:
    case errc::session_lost:
    case errc::overloaded:
    case errc::would_deadlock:
    case errc::unsupported:
    case errc::invalid_path:
    case errc::invalid_argument:
    case errc::too_large:
    case errc::no_chroot:
    case errc::ownership_lost:
    case errc::resolve_failed:
    case errc::io_error:
    case errc::work_failed: break;
  }
  return false;
}

lease_proof proof_of(wire::opcode asked, errc code, const wire::reply& body) noexcept {
  if (wire::is_transaction(asked) && code == errc::ok) return lease_proof::commit;
  if (asked == wire::opcode::multi) {
    const auto* const results = std::get_if<wire::multi_reply>(&body);
    return results != nullptr && has_refusal(*results) ? lease_proof::commit : lease_proof::nothing;
  }
  return says_nothing(code) ? lease_proof::nothing : lease_proof::heard;
}

}  // namespace zkr::detail
