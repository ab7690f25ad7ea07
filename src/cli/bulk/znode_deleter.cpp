#include "cli/bulk/znode_deleter.hpp"

namespace zkr::cli {

bool znode_deleter::fit_together(std::size_t znodes, std::size_t path_bytes, grouping how) {
  constexpr std::size_t bytes_beside_path = 17;  // the operation's header, the path's length, and the version
  const std::size_t most_bytes = how == grouping::any ? 32'768 : 524'288;  // at most half of the servers' usual limit
  return path_bytes + znodes * bytes_beside_path < most_bytes;
}

void znode_deleter::send(std::span<const std::string_view> paths, grouping how) {
  for (std::size_t count = 0; !paths.empty() && window_.admit(); paths = paths.subspan(std::exchange(count, 0))) {
    transaction writes;
    for (std::size_t bytes = 0; count < paths.size() && fit_together(count, bytes, how); ++count) {
      bytes += paths[count].size();
      writes.remove(std::string(paths[count]));
    }
    if (!goes_on_(count)) return window_.fail(error(errc::cancelled, "remove", {}, "interrupted by a signal"));
    const auto take = [this, how, batch = paths.first(count)](const auto& reply) {
      removed += reply ? batch.size() : 0;
      if (reply) return;
      const bool is_unknown = reply.error().outcome() == outcome::unknown;
      if (how == grouping::any && window_.ok()) return delete_singly(batch, is_unknown);
      unknown += is_unknown ? batch.size() : 0;
      window_.fail(reply.error());
    };
    on_.async_commit(std::move(writes), window_.then<std::vector<transaction_result>>(take), window_.wait());
  }
}

void znode_deleter::delete_singly(std::span<const std::string_view> paths, bool may_be_deleted) {
  const auto take = [&](const result<void>& gone) {
    const auto code = code_of(gone);
    if (gone || (code == errc::no_node && may_be_deleted)) ++removed;
    if (code == errc::not_empty && first_left.empty()) first_left = gone.error().path();
    if (gone || code == errc::no_node || code == errc::not_empty) return;
    if (may_be_deleted || gone.error().outcome() == outcome::unknown) ++unknown;
    window_.fail(gone.error());
  };
  request_window singles(on_, timeout_);
  for (const auto path : paths) {
    if (singles.admit()) {
      on_.async_remove(std::string(path), any_version, singles.then<void>(take), singles.wait());
    } else if (may_be_deleted) {
      ++unknown;
    }
  }
  (void)singles.finish();
}

}  // namespace zkr::cli
