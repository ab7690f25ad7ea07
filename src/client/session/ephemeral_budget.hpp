#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/session/ephemeral_query.hpp"
#include "client/session/path_set.hpp"
#include "zkrecipes/clock.hpp"
#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// Keeps an upper bound on the total size of the paths of one session's ephemeral znodes (`max_ephemeral_bytes`).
///
/// The bound is too high if another client has deleted one of the znodes, or if a create whose reply was lost was never
/// applied. Before the client refuses a create, it therefore recounts: it asks the server which of the znodes still exist. A
/// recount uses only requests that every server knows, except in a session that was resumed from another process.
///
/// The class performs no I/O and is not synchronized. Paths are relative to the chroot.
class ephemeral_budget {
 public:
  ephemeral_budget(std::size_t limit, std::size_t chroot_bytes) noexcept : limit_(limit), chroot_bytes_(chroot_bytes) {}

  /// The size of a path in the server's log, including the number that a sequential create appends.
  [[nodiscard]] std::size_t cost(std::string_view path, bool sequential = false) const noexcept;
  [[nodiscard]] std::size_t used() const noexcept { return state_.counted + state_.reserved; }
  [[nodiscard]] bool has_paths() const noexcept { return state_.counted != 0; }
  [[nodiscard]] bool may_own_any() const noexcept { return state_.inherited || used() != 0; }
  /// Whether the session may own the znode, according to this client's requests. Znodes that another process has created in
  /// a resumed session are not covered.
  [[nodiscard]] bool may_own(std::string_view path) const {
    return state_.paths.contains(path) || unnamed_prefix(path);
  }

  /// Reserves room for a request that is about to be sent. Returns false if there is none, or if that is not known yet.
  [[nodiscard]] bool reserve(std::size_t bytes) noexcept;
  /// Frees a reservation, after its request has been answered or was not sent.
  void release(std::size_t bytes) noexcept { state_.reserved -= bytes; }
  /// Counts a znode that the session owns, or may own.
  void add(std::string_view path);
  /// Counts a sequential create whose reply was lost, so that the znode's name is unknown.
  void add_unnamed(std::string_view prefix);
  /// If `path` can be the result of a sequential create whose reply was lost, counts the path instead of that create,
  /// and returns the create's prefix. Otherwise, or if the path is counted already, it does nothing.
  std::optional<std::string_view> name(std::string_view path);
  /// Stops counting the creates with this prefix whose replies were lost. Returns false if there were none.
  bool remove_unnamed(std::string_view prefix);
  /// Returns false if the znode was not counted.
  bool remove(std::string_view path);

  /// The session comes from another process, and may already own znodes.
  void session_resumed() noexcept { state_.inherited = true; }
  void session_over() { state_ = {}; }

  // ---- recounts ----

  using query = ephemeral_query;
  using answer = ephemeral_answer;

  /// Starts a recount for a request of `bytes`. Returns false if a recount cannot help, if one has begun since the request
  /// was submitted, or if there have been too many.
  [[nodiscard]] bool begin_recount(std::size_t bytes, time_point submitted, time_point now);
  [[nodiscard]] bool recounting() const noexcept { return state_.asked > 0 || !state_.to_ask.empty(); }
  /// The next read to send, if any. Each must be answered by one call of take_answer(), unless the session ends.
  [[nodiscard]] std::optional<query> next_query();
  void take_answer(const query& asked, const answer& found);

 private:
  /// Returns the prefix of a sequential create whose reply was lost and that could have made this path, if any.
  [[nodiscard]] std::optional<std::string_view> unnamed_prefix(std::string_view path) const;
  void name_children(const std::string& parent, const std::vector<std::string>& names);

  struct session_state {
    path_set paths;
    /// For each prefix, the number of sequential creates whose replies were lost.
    std::map<std::string, std::size_t, std::less<>> unnamed;
    std::size_t counted = 0;   ///< The cost of `paths` and `unnamed`.
    std::size_t reserved = 0;  ///< The cost of the creates in flight.
    bool inherited = false;
    std::deque<query> to_ask;
    std::size_t asked = 0;
    std::size_t freed = 0;  ///< The bytes that the latest recount has freed.
    time_point recounted_at = time_point::min();
    /// Limits the rate of recounts. Each recount adds `recount_interval` to this time. No recount starts while this time is
    /// too far in the future.
    time_point rested_at = time_point::min();
  };

  const std::size_t limit_;
  const std::size_t chroot_bytes_;
  session_state state_;
};

}  // namespace zkr::detail
