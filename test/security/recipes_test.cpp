#include <gtest/gtest.h>
#include <unistd.h>

#include "security/secure_server.hpp"
#include "support/code_of.hpp"
#include "support/native_client.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/tree.hpp"

// What a user's recipes leave on the servers is his: another user can neither take it nor break it (docs/client/security.md).
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

/// Anything that is held, for as long as it is.
template <typename T>
std::shared_ptr<void> keep(result<T> held) {
  return std::make_shared<T>(std::move(held).value());
}

/// A recipe as one user holds it, and another wants it. `with`: lists for nodes and for the directories above.
struct subject {
  const char* name;
  std::shared_ptr<void> (*hold)(client& owner, const std::string& path, const acl_list& with);
  errc (*take)(client& other, const std::string& path);
};

const broker_info a_broker{.endpoints = {broker_endpoint{.host = "localhost", .port = 9092}}};

call_options soon() { return {.timeout = 2s}; }

const subject subjects[] = {
    {"mutex",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(mutex(zk, {.path = path, .acl = with, .parent_acl = with}).acquire());
     },
     [](client& zk, const std::string& path) { return code_of(mutex(zk, {.path = path}).acquire(soon())); }},
    {"shared_mutex",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(shared_mutex(zk, {.path = path, .acl = with, .parent_acl = with}).acquire_shared());
     },
     [](client& zk, const std::string& path) {
       return code_of(shared_mutex(zk, {.path = path}).acquire_shared(soon()));
     }},
    {"semaphore",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(semaphore(zk, {.path = path, .permits = 2, .acl = with, .parent_acl = with}).acquire());
     },
     [](client& zk, const std::string& path) {
       return code_of(semaphore(zk, {.path = path, .permits = 2}).acquire(soon()));
     }},
    {"leader_election",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(leader_election(zk, {.path = path, .acl = with, .parent_acl = with}).campaign());
     },
     [](client& zk, const std::string& path) { return code_of(leader_election(zk, {.path = path}).campaign(soon())); }},
    {"claim_election",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(claim_election(zk, {.path = path + "/one", .acl = with, .parent_acl = with}).campaign());
     },
     [](client& zk, const std::string& path) {
       return code_of(claim_election(zk, {.path = path + "/one"}).campaign(soon()));
     }},
    {"counter",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(counter(zk, {.path = path, .acl = with, .parent_acl = with}).add(5));
     },
     [](client& zk, const std::string& path) { return code_of(counter(zk, {.path = path}).add(1, soon())); }},
    {"shared_value",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(shared_value(zk, {.path = path, .acl = with, .parent_acl = with}).set("his"));
     },
     [](client& zk, const std::string& path) { return code_of(shared_value(zk, {.path = path}).set("mine", soon())); }},
    {"barrier",
     [](client& zk, const std::string& path, const acl_list& with) {
       barrier(zk, {.path = path + "/one", .acl = with, .parent_acl = with}).set().value();
       return std::shared_ptr<void>();
     },
     [](client& zk, const std::string& path) { return code_of(barrier(zk, {.path = path + "/one"}).lift(soon())); }},
    {"double_barrier",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(
           double_barrier(zk, {.path = path, .member_count = 1, .id = "a", .acl = with, .parent_acl = with}).enter());
     },
     [](client& zk, const std::string& path) {
       return code_of(double_barrier(zk, {.path = path, .member_count = 1, .id = "b"}).enter(soon()));
     }},
    {"membership",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(membership(zk, {.path = path, .acl = with, .parent_acl = with}).join("me"));
     },
     [](client& zk, const std::string& path) {
       return code_of(membership(zk, {.path = path}).join("other", "", soon()));
     }},
    {"persistent_node",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(persistent_node(zk, {.path = path + "/one", .acl = with, .parent_acl = with}).start());
     },
     [](client& zk, const std::string& path) {
       return code_of(persistent_node(zk, {.path = path + "/one"}).start(soon()));
     }},
    {"service_discovery",
     [](client& zk, const std::string& path, const acl_list& with) {
       service_instance one{.name = "shop", .id = "1"};
       return keep(service_discovery(zk, {.base_path = path, .acl = with, .parent_acl = with}).register_service(one));
     },
     [](client& zk, const std::string& path) {
       service_instance one{.name = "shop", .id = "2"};
       return code_of(service_discovery(zk, {.base_path = path}).register_service(one, soon()));
     }},
    {"config_store",
     [](client& zk, const std::string& path, const acl_list& with) {
       config_store store(zk, {.path = path, .acl = with, .parent_acl = with});
       return keep(store.replace({{"a", "1"}}));
     },
     [](client& zk, const std::string& path) {
       config_store store(zk, {.path = path});
       return code_of(store.replace({{"a", "2"}}, {}, soon()));
     }},
    {"change_notifications",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(change_notifications(zk, {.path = path, .acl = with, .parent_acl = with}).publish("his"));
     },
     [](client& zk, const std::string& path) {
       return code_of(change_notifications(zk, {.path = path}).publish("mine", {}, soon()));
     }},
    {"broker_registry",
     [](client& zk, const std::string& path, const acl_list& with) {
       return keep(broker_registry(zk, {.root = path, .acl = with, .parent_acl = with}).register_broker(1, a_broker));
     },
     [](client& zk, const std::string& path) {
       return code_of(broker_registry(zk, {.root = path}).register_broker(2, a_broker, soon()));
     }},
};

TEST(recipes, are_their_users_alone_by_tls_and_login) {
  const std::filesystem::path folder = ::testing::TempDir() + "zkr-recipes-" + std::to_string(::getpid());
  std::filesystem::create_directories(folder);
  const test_authority ours(folder, "ours");
  const secure_server zookeeper({.certificate = ours.issue("server"),
                                 .trusted = ours.file(),
                                 .clients = client_certificates::ignored,
                                 .sasl = true});
  const auto connect = [&](const char* user, const char* password) {
    return connect_natively({.hosts = zookeeper.hosts(),
                             .session_timeout = 30s,
                             .tls = tls_options{.ca_file = ours.file()},
                             .login = login_options{.user = user, .password = password},
                             .default_acl = open_acl()})
        .value();
  };
  client bob = connect("bob", "secret");
  client other = connect("jörg", "gr\"ün€");
  const acl_list& his = creator_all_acl();
  for (const subject& one : subjects) {
    SCOPED_TRACE(one.name);
    const std::string path = "/his/" + std::string(one.name);  // of which the first recipe makes the directory
    const auto held = one.hold(bob, path, his);
    const auto before = read_tree(bob, path).value();
    EXPECT_EQ(one.take(other, path), errc::no_auth);
    EXPECT_EQ(code_of(other.get(path)), errc::no_auth);
    // Nor can he take away what stands there: not even the names are his to see.
    EXPECT_EQ(code_of(remove_tree(other, path)), errc::no_auth);
    for (const tree_node& node : before) EXPECT_NE(code_of(other.remove(node.path)), errc::ok) << node.path;
    EXPECT_TRUE(bob.exists(path));
  }
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace zkr::testing
