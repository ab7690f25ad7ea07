#include <string>
#include <utility>
#include <variant>

#include "client/core/core_section.hpp"
#include "client/core/question_call.hpp"

// Follows which ephemeral znodes a session owns, and keeps their paths within max_ephemeral_bytes. Apache ZooKeeper 3.6 and
// later log the end of a session as one transaction with all of these paths, and cannot read that transaction if it is too large
// (ZOOKEEPER-4306). The only internal calls that create znodes are those of recipes.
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
bool reads_owners(const call& one) noexcept {
  return one.type == wire::opcode::exists || one.type == wire::opcode::get_data || one.type == wire::opcode::multi_read;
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
  if (reads_owners(one)) return count_read(one, code, body);
  if (one.type == wire::opcode::remove) {
    if (outcome_unknown) return strays_.deletion_in_doubt(one.path);
    return count_deletion(one, one.path, code);
  }
  if ((reserved == 0 && !is_writing_transaction(one)) || (code != errc::ok && !outcome_unknown)) return;
  const auto request = one.encode();
  if (const auto* create = std::get_if<wire::create_request>(&request)) {
    return count_create(one, *create, code == errc::ok ? std::get_if<wire::create_reply>(&body) : nullptr);
  }
  const auto& operations = std::get<wire::multi_request>(request).operations;
  const auto* reply = code == errc::ok ? std::get_if<wire::multi_reply>(&body) : nullptr;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const auto* outcome = reply != nullptr && i < reply->results.size() ? &reply->results[i] : nullptr;
    if (const auto* create = std::get_if<wire::create_request>(&operations[i])) {
      count_create(one, *create, std::get_if<wire::create_reply>(outcome));
    } else if (const auto* removal = std::get_if<wire::remove_request>(&operations[i])) {
      outcome != nullptr ? count_deletion(one, removal->path, errc::ok) : strays_.deletion_in_doubt(removal->path);
    }
  }
}

// Counts a create that has been applied, or may have been. `made` is null if there was no reply. `last_zxid_` does not include
// the reply yet.
void client_core::count_create(const call& by, const wire::create_request& create, const wire::create_reply* made) {
  if (!is_ephemeral_create(create)) return;
  creates_in_doubt_ = creates_in_doubt_ || made == nullptr;
  const bool sequential = is_ephemeral_sequential(create);
  // A recipe's prefix is unique, and the recipe uses it again only after a fence has shown that the first create failed.
  if (sequential && by.internal) ephemerals_.remove_unnamed(create.path);
  if (sequential && made == nullptr) {
    if (by.internal) recipe_znodes_.created(create.path, 0);  // for name_ephemeral()
    return ephemerals_.add_unnamed(create.path);
  }
  const auto path = sequential ? made->path : create.path;
  if (!by.internal) {
    recipe_znodes_.disown(path);
  } else if (made != nullptr ||
             !ephemerals_.may_own(path)) {  // otherwise it may have failed on the znode that is in use
    recipe_znodes_.created(path, last_zxid_);
  }
  ephemerals_.add(path);
}

void client_core::name_ephemeral(std::string_view path) {
  const auto prefix = ephemerals_.name(path);
  if (prefix && recipe_znodes_.is_of_a_recipe(*prefix)) recipe_znodes_.created(path, 0);
}

void client_core::count_deletion(const call& by, std::string_view path, errc code) {
  if (code != errc::ok && code != errc::no_node) return;
  if (code == errc::ok && by.internal) name_ephemeral(path);
  if (ephemerals_.remove(path)) recipe_znodes_.deleted(path);
}

// A read is how a recipe learns the outcome of a write whose reply was lost, or that another client has deleted its znode.
void client_core::count_read(const call& one, errc code, const wire::reply& body) {
  if (!one.internal || creates_in_doubt_ || (code != errc::ok && code != errc::no_node)) return;
  const auto count = [&](std::string_view path, const auto& answer) {
    stat_t stat;
    if (const auto* found = std::get_if<wire::stat_reply>(&answer)) stat = found->stat;
    if (const auto* found = std::get_if<wire::get_data_reply>(&answer)) stat = found->stat;
    if (code != errc::ok || stat.ephemeral_owner != machine_.info().id) return count_deletion(one, path, errc::no_node);
    name_ephemeral(path);
    recipe_znodes_.seen(path, stat.czxid);
  };
  if (one.type != wire::opcode::multi_read) return count(one.path, body);
  const auto* const answers = code == errc::ok ? std::get_if<wire::multi_reply>(&body) : nullptr;
  if (answers == nullptr) return;
  const auto request = one.encode();
  const auto& reads = std::get<wire::multi_read_request>(request).operations;
  for (std::size_t i = 0; i < std::min(reads.size(), answers->results.size()); ++i) {
    const auto* const read = std::get_if<wire::get_data_request>(&reads[i]);
    const auto* const failed = std::get_if<wire::error_result>(&answers->results[i]);
    if (read != nullptr && (failed == nullptr || failed->code == errc::no_node)) count(read->path, answers->results[i]);
  }
}

void client_core::continue_recount() {
  while (auto asked = ephemerals_.next_question()) {
    auto read = std::make_shared<question_call>(weak_from_this(), &client_core::on_recount_answer, *std::move(asked),
                                                machine_.info());
    read->submitted = runtime().clock().now();
    queue_.add(std::move(read));
  }
  hold_queue_if_needed();
}

void client_core::on_recount_answer(const question_call& one) {
  const section held(*this);
  const auto& info = machine_.info();
  if (one.generation != info.generation || info.state == session_state::closed || !ephemerals_.recounting()) return;
  ephemerals_.take_answer(one.asked(), one.found());
  continue_recount();
}

}  // namespace zkr::detail
