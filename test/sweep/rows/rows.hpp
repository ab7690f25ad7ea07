#pragma once

#include "sweep/sweep.hpp"

// The rows of the table, and the operations that several of its parts use.
namespace zkr::sweep {

using table = std::vector<row>;

/// Returns the rows of all the following parts.
table all_rows();

table client_rows();
table lock_rows();
table reservation_rows();
table election_rows();
table value_rows();
table registration_rows();
table cache_rows();
table queue_rows();
table job_rows();
table partition_rows();

/// Returns the operation under another name. A name is `class.function`, with `/variant` if there are several.
operation named(std::string name, operation what);

/// Returns the operation with its own effect as operation::is_stored.
operation accepting(operation what);

[[nodiscard]] inline bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

/// Writes the party's token into a znode, unconditionally.
operation set_znode(const std::string& path);
/// Creates a znode with the party's token.
operation create_znode(const std::string& path);

/// The path of every lock and election, and the name of its resource.
inline constexpr const char* lock_path = "/lock";

/// Returns the handler of a call that acquires `share` of the lock.
template <typename Grant>
handler<Grant> acquires(party& p, double share = 1) {
  return p.done<Grant>([&p, share](Grant& given) { p.hold(given, lock_path, share); });
}

/// Notes the znode and the fencing token of the holder's first grant in the target and the number of `p`.
void aim_at(party& p, party& holder);
/// Returns true if the znode that aim_at() has noted is gone.
bool target_is_gone(party& p);
/// Aims at the holder of the lock. If there is none, the party x acquires the lock first.
void aim_at_holder(party& p, const operation& acquire);

/// grant::release() of what `acquire` has given.
operation release(const std::string& variant, const operation& acquire);
/// `zkr break --lease` with the right session timeout.
operation break_lock(const std::string& variant, const operation& acquire, const std::string& epoch_path = {});

/// Returns the function to which the handler of a subscription passes what it sees. The first report completes the
/// call, and the last one has to equal `truth`.
std::function<void(std::string)> reports(party& p, std::function<std::string()> truth);

}  // namespace zkr::sweep
