#pragma once

#include <sstream>
#include <string>

#include "zkrecipes/client.hpp"
#include "zkrecipes/tree.hpp"

// What both programs here write alike: that of the earlier release, and that of today.
namespace zkr::testing {

/// This file is also compiled against releases up to 0.6.0, whose get_acl() returns only the list.
template <typename Reply>
acl_list entries_of(const Reply& reply) {
  if constexpr (requires { reply.acl; }) {
    return reply.acl;
  } else {
    return reply;
  }
}

/// All nodes of a server, a line each, with whatever a client can see of them.
inline std::string tree_text(client& zk) {
  std::ostringstream text;
  const auto all = read_tree(zk, "/", {.read = read_tree_options::content::data}).value();
  for (const auto& one : all) {
    const auto acl =
        one.path == "/zookeeper/config" ? acl_list() : entries_of(zk.get_acl(one.path).value());  // not everybody's
    text << one.path << ' ' << one.stat.czxid << ' ' << one.stat.mzxid << ' ' << one.stat.ctime << ' '
         << one.stat.version << ' ' << one.stat.cversion << ' ' << one.stat.aversion << ' ' << one.stat.ephemeral_owner
         << " [";
    for (const auto& entry : acl) text << entry.perms << ':' << entry.scheme << ':' << entry.id << ' ';
    text << "] ";
    for (const char byte : one.data)
      text << (byte >= ' ' && byte <= '~' ? std::string(1, byte) : "\\" + std::to_string(byte & 0xff));
    text << '\n';
  }
  return text.str();
}

}  // namespace zkr::testing
