#pragma once

#include <utility>
#include <variant>

#include "client/core/client_core.hpp"
#include "client/core/inner_calls.hpp"
#include "client/session/ephemeral_question.hpp"

namespace zkr::detail {

/// Sends an ephemeral_question, and passes the answer to a function of the core.
class question_call final : public inner_call {
 public:
  using kind = ephemeral_question::kind;
  using receiver = void (client_core::*)(const question_call&);

  question_call(std::weak_ptr<client_core> from, receiver to, ephemeral_question asked, const session_info& session)
      : inner_call(std::move(from)), to_(to), asked_(std::move(asked)), session_(session.id) {
    name = "check_ephemerals";
    path = asked_.path;
    type = wire::type_of(question_call::encode());
    generation = session.generation;
  }

  [[nodiscard]] wire::request encode() const override {
    switch (asked_.what) {
      case kind::fence: return wire::multi_request{{wire::check_request{path, any_version}}};
      case kind::ephemerals: return wire::get_ephemerals_request{.prefix = path};
      case kind::children: return wire::get_children_request{.path = path};
      case kind::remove: return wire::remove_request{path, asked_.version};
      case kind::exists: break;
    }
    return wire::exists_request{.path = path};
  }
  void succeed(const wire::reply& body) override {
    if (const auto* node = std::get_if<wire::stat_reply>(&body)) {
      found_.stat = node->stat;
      found_.is_ours = node->stat.ephemeral_owner == session_;
    } else if (const auto* listing = std::get_if<wire::get_children_reply>(&body)) {
      found_.names.assign(listing->children.begin(), listing->children.end());
    } else if (const auto* owned = std::get_if<wire::get_ephemerals_reply>(&body)) {
      found_.names.assign(owned->paths.begin(), owned->paths.end());
    }
  }
  void fail(error why) override { found_.code = why.code(); }
  void deliver() override {
    if (const auto to = core()) ((*to).*to_)(*this);
  }

  [[nodiscard]] const ephemeral_question& asked() const noexcept { return asked_; }
  [[nodiscard]] const ephemeral_answer& found() const noexcept { return found_; }

  std::uint64_t search = 0;  ///< The stray_search::number() to which the question belongs, if any.

 private:
  const receiver to_;
  const ephemeral_question asked_;
  const std::int64_t session_;
  ephemeral_answer found_;
};

}  // namespace zkr::detail
