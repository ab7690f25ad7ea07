#include <string>
#include <utility>
#include <variant>

#include "client/core/core_section.hpp"
#include "client/core/inner_calls.hpp"

// Keeps the paths of a session's ephemeral znodes within max_ephemeral_bytes. Apache ZooKeeper 3.6 and later log the end of a
// session as one transaction with all of these paths, and cannot read that transaction if it is too large (ZOOKEEPER-4306).
namespace zkr::detail {
namespace {

bool has_mode(const wire::create_request& create, wire::create_flags mode) noexcept {
  return create.flags == static_cast<std::int32_t>(mode);
}
bool is_ephemeral_sequential(const wire::create_request& create) noexcept {
  return has_mode(create, wire::create_flags::ephemeral_sequential);
}
bool is_ephemeral_create(const wire::create_request& create) noexcept {
  return has_mode(create, wire::create_flags::ephemeral) || is_ephemeral_sequential(create);
}
bool is_writing_transaction(const call& one) noexcept { return one.type == wire::opcode::multi && one.heartbeat == 0; }

std::size_t ephemeral_cost(const wire::request& request, const ephemeral_budget& budget) {
  const auto cost_of = [&](const auto& operation) -> std::size_t {
    const auto* create = std::get_if<wire::create_request>(&operation);
    if (create == nullptr || !is_ephemeral_create(*create)) return 0;
    return budget.cost(create->path, is_ephemeral_sequential(*create));
  };
  const auto* multi = std::get_if<wire::multi_request>(&request);
  if (multi == nullptr) return cost_of(request);
  std::size_t sum = 0;
  for (const auto& operation : multi->operations) sum += cost_of(operation);
  return sum;
}

/// Counts a create that has been applied, or may have been. `made` is null if there was no reply.
void count_create(ephemeral_budget& budget, const wire::create_request& create, const wire::create_reply* made) {
  if (!is_ephemeral_create(create)) return;
  if (!is_ephemeral_sequential(create)) return budget.add(create.path);
  made != nullptr ? budget.add(made->path) : budget.add_unnamed(create.path);
}

class recount_call final : public inner_call {
 public:
  using kind = ephemeral_budget::question::kind;

  recount_call(std::weak_ptr<client_core> from, ephemeral_budget::question asked, std::int64_t session)
      : inner_call(std::move(from)), asked_(std::move(asked)), session_(session) {
    name = "count_ephemerals";
    path = asked_.path;
    type = wire::type_of(recount_call::encode());
  }
  [[nodiscard]] wire::request encode() const override {
    switch (asked_.what) {
      case kind::sync: return wire::sync_request{.path = path};
      case kind::ephemerals: return wire::get_ephemerals_request{.prefix = path};
      case kind::children: return wire::get_children_request{.path = path};
      case kind::exists: break;
    }
    return wire::exists_request{.path = path};
  }
  void succeed(const wire::reply& body) override {
    if (const auto* node = std::get_if<wire::stat_reply>(&body)) {
      found_.is_ours = node->stat.ephemeral_owner == session_;
    } else if (const auto* listing = std::get_if<wire::get_children_reply>(&body)) {
      found_.names.assign(listing->children.begin(), listing->children.end());
    } else if (const auto* owned = std::get_if<wire::get_ephemerals_reply>(&body)) {
      found_.names.assign(owned->paths.begin(), owned->paths.end());
    }
  }
  void fail(error why) override { found_.code = why.code(); }
  void deliver() override {
    if (const auto to = core()) to->on_recount_answer(generation, asked_, found_);
  }

 private:
  const ephemeral_budget::question asked_;
  const std::int64_t session_;
  ephemeral_budget::answer found_;
};

}  // namespace

// A lower max_request_bytes says that the servers' jute.maxbuffer is lower. The margin is the one between the two defaults.
std::size_t client_core::ephemeral_limit() const noexcept {
  const client_options defaults;
  if (options_.max_request_bytes >= defaults.max_request_bytes) return options_.max_ephemeral_bytes;
  const auto margin = defaults.max_request_bytes - defaults.max_ephemeral_bytes;
  return std::min(options_.max_ephemeral_bytes, options_.max_request_bytes - margin);
}

// Returns false if the call is not to be sent now: it has either failed, or gone back into the queue to wait for a recount.
// The calls after it wait as well, because requests are applied in order. To fail a call, this function releases the lock.
bool client_core::admit_ephemerals(const std::shared_ptr<call>& one, std::unique_lock<spinning_mutex>& lock) {
  if (!one->creates_ephemeral && !is_writing_transaction(*one)) return true;
  const auto bytes = ephemeral_cost(one->encode(), ephemerals_);
  if (bytes == 0 || ephemerals_.reserve(bytes)) {
    one->ephemeral_bytes = bytes;
    return true;
  }
  if (ephemerals_.begin_recount(bytes, one->submitted, runtime().clock().now())) {
    queue_.put_back(one);
    continue_recount();
    return false;
  }
  const error why(errc::too_large, one->name, one->path,
                  "max_ephemeral_bytes: the paths of this session's ephemeral znodes would take " +
                      std::to_string(ephemerals_.used() + bytes) + " bytes, but the limit is " +
                      std::to_string(ephemeral_limit()) +
                      "; delete some of them, use shorter paths, or use several clients");
  reject(one, why, lock);
  return false;
}

void client_core::count_ephemerals(call& one, errc code, bool outcome_unknown, const wire::reply& body) {
  const auto reserved = std::exchange(one.ephemeral_bytes, 0);
  ephemerals_.release(reserved);
  if (reserved == 0 && !ephemerals_.has_paths()) return;
  if (one.type == wire::opcode::remove && (code == errc::ok || code == errc::no_node)) {
    return ephemerals_.remove(one.path);
  }
  if ((reserved == 0 && !is_writing_transaction(one)) || (code != errc::ok && !outcome_unknown)) return;
  const auto request = one.encode();
  if (const auto* create = std::get_if<wire::create_request>(&request)) {
    return count_create(ephemerals_, *create, code == errc::ok ? std::get_if<wire::create_reply>(&body) : nullptr);
  }
  const auto& operations = std::get<wire::multi_request>(request).operations;
  const auto* reply = code == errc::ok ? std::get_if<wire::multi_reply>(&body) : nullptr;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const auto* outcome = reply != nullptr && i < reply->results.size() ? &reply->results[i] : nullptr;
    if (const auto* create = std::get_if<wire::create_request>(&operations[i])) {
      count_create(ephemerals_, *create, std::get_if<wire::create_reply>(outcome));
    } else if (const auto* removal = std::get_if<wire::remove_request>(&operations[i]); removal && outcome) {
      ephemerals_.remove(removal->path);
    }
  }
}

void client_core::continue_recount() {
  while (auto asked = ephemerals_.next_question()) {
    auto read = std::make_shared<recount_call>(weak_from_this(), *std::move(asked), machine_.info().id);
    read->generation = machine_.info().generation;
    read->submitted = runtime().clock().now();
    queue_.add(std::move(read));
  }
  queue_.hold(ephemerals_.recounting());
}

void client_core::on_recount_answer(std::uint64_t generation, const ephemeral_budget::question& asked,
                                    const ephemeral_budget::answer& found) {
  const section held(*this);
  const auto& info = machine_.info();
  if (generation != info.generation || info.state == session_state::closed || !ephemerals_.recounting()) return;
  ephemerals_.take_answer(asked, found);
  continue_recount();
}

}  // namespace zkr::detail
