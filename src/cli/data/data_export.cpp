
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <limits>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/data/data_request.hpp"
#include "cli/transfer/export_file.hpp"
#include "server/storage/checksum.hpp"
#include "server/storage/inspection.hpp"

namespace zkr::cli {
namespace {

exported_node exported(const backend::database& of, const backend::node& which) {
  exported_node node{.path = std::string(which.path), .data = which.data, .acl = of.acl_of(which)};
  if (which.null_data) node.data.reset();
  // A counter that has wrapped around is exhausted.
  node.next_sequence = which.creations < 0 ? std::numeric_limits<std::int32_t>::max() : which.creations;
  switch (which.kind) {
    case backend::node_kind::persistent: break;
    case backend::node_kind::ephemeral: node.kind = create_mode::ephemeral; break;
    case backend::node_kind::container: node.kind = create_mode::container; break;
    case backend::node_kind::ttl:
      node.kind = create_mode::ttl;
      node.ttl_ms = backend::ttl_of(which.owner);
      break;
  }
  return node;
}

}  // namespace

int export_folder(const folder_request& asked) {
  const looked_at at(asked);
  backend::database state;
  const auto start = backend::preview_recovery(at.folder(), state, {.may_be_written = at.probe()});
  if (!start) return print_error(start.error());
  if (start->fresh) {
    return print_error(error(errc::io_error, "export", at.folder().snapshots(),
                             "the directory contains no snapshot and no transaction log"));
  }
  looked_at::print_notes(*start);
  if (const int status = require_complete(at.is_complete(*start), asked); status != exit_status::ok) return status;
  if (state.nodes().find(asked.path) == nullptr) return print_error(error(errc::no_node, "export", asked.path));

  std::vector<const backend::node*> nodes;
  backend::walk(state.nodes(), [&](const backend::node& one) {
    if (is_at_or_below(one.path, asked.path) && !is_of_server(one.path)) nodes.push_back(&one);
  });
  std::sort(nodes.begin(), nodes.end(),
            [](const backend::node* a, const backend::node* b) { return comes_before(a->path, b->path); });
  export_file to(asked.output);
  int status = to.open();
  for (auto one = nodes.begin(); status == exit_status::ok && one != nodes.end(); ++one) {
    status = to.add(exported(state, **one));
  }
  return status == exit_status::ok ? to.finish() : status;
}

}  // namespace zkr::cli
