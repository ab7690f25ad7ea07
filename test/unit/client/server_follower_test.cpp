#include "client/core/server_follower.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

TEST(ServersOfConfiguration, are_where_clients_find_them) {
  EXPECT_EQ(servers_of_configuration("server.1=zk1:2888:3888:participant;0.0.0.0:2181\n"
                                     "server.2=zk2:2888:3888:observer;10.0.0.2:2182\n"
                                     "server.3=[fd00::3]:2888:3888;[::]:2183\n"
                                     "server.4=zk4:2888:3888|zk4b:2888:3888;2184\n"
                                     "version=100000003"),
            "zk1:2181,10.0.0.2:2182,[fd00::3]:2183,zk4:2184");
}

TEST(ServersOfConfiguration, have_their_tls_ports_after_a_second_semicolon) {
  const std::string both =
      "server.1=zk1:2888:3888:participant;0.0.0.0:2181;0.0.0.0:2281\nserver.2=zk2:2888:3888;2182;[fd00::2]:2282\n";
  EXPECT_EQ(servers_of_configuration(both), "zk1:2181,zk2:2182");
  EXPECT_EQ(servers_of_configuration(both, true), "zk1:2281,[fd00::2]:2282");
  const std::string only_tls = "server.3=zk3:2888:3888;;2283";
  EXPECT_EQ(servers_of_configuration(only_tls), std::nullopt);
  EXPECT_EQ(servers_of_configuration(only_tls, true), "zk3:2283");
  EXPECT_EQ(servers_of_configuration(both + "server.3=zk3:2888:3888;2183", true), std::nullopt);
  EXPECT_EQ(servers_of_configuration("server.1=keeper1:9234;participant;1", true), std::nullopt);
}

TEST(ServersOfConfiguration, are_unknown_where_one_does_not_say_it) {
  for (const char* const text : {"", "version=0", "server.1=zk1:2888:3888:participant\nversion=0",
                                 "server.1=zk1:2888:3888;2181\nserver.2=zk2:2888:3888"}) {
    EXPECT_EQ(servers_of_configuration(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace zkr::detail
