#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// The default of `multiRead.maxOps` in Apache ZooKeeper 3.8.8, 3.9.7 and later.
inline constexpr std::size_t most_batched_reads = 1000;

/// Whether a batch has failed in a way that separate reads would not. A server replies with `bad_arguments` if a batch
/// exceeds its `multiRead.maxOps` or `multiRead.maxResponseBytes`.
[[nodiscard]] inline bool needs_separate_reads(errc code) noexcept {
  return code == errc::unsupported || code == errc::bad_arguments;
}

/// Like operations::async_get_all(), for a caller that does not need the results to be from one moment. If the server
/// rejects the batch, this function reads the znodes one by one.
void async_get_batch(const operations& from, std::vector<std::string> paths, handler<std::vector<result<node>>> done,
                     call_options wait = {});
/// Blocking form of async_get_batch().
[[nodiscard]] result<std::vector<result<node>>> get_batch(const operations& from, std::vector<std::string> paths);

/// Reads the data of several znodes in one request, and returns the server's result for each. It needs ZooKeeper 3.6 and
/// the native transport, and fails with `unsupported` otherwise.
void async_read_all(const operations& from, std::vector<std::string> paths, handler<std::vector<result<node>>> done,
                    call_options wait = {});

/// Reads a znode by its absolute path on the servers, ignoring the client's chroot. The libzookeeper transport cannot
/// do that, and still prepends the chroot.
void async_get_beyond_chroot(const operations& from, const std::string& path, handler<node> done);

}  // namespace zkr::detail
