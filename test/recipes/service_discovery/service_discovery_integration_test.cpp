#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/utsname.h>

#include <future>
#include <mutex>

#include "conformance/any_server.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/observer.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"

// Services with real threads and libzookeeper, on the bundled server; run-on-apache runs the same program with Apache's.
namespace zkr::testing {
namespace service_discovery_integration_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

const duration session_timeout = 1s * time_factor();

template <typename T>
errc code_of(const result<T>& outcome) {
  return outcome ? errc::ok : outcome.error().code();
}

struct problems final : observer {
  void on_background_error(const error& problem) override {
    const std::scoped_lock lock(mutex);
    all.push_back(std::to_string(static_cast<int>(problem.code())) + " " + problem.path());
  }
  std::vector<std::string> heard() {
    const std::scoped_lock lock(mutex);
    return all;
  }
  std::mutex mutex;
  std::vector<std::string> all;
};

struct Services : ::testing::Test {
  const std::string base = own_folder() + "/services";
  const std::shared_ptr<problems> told = std::make_shared<problems>();
  client one = connect();
  client two = connect(told);
  service_discovery ours{one, {.base_path = base}};
  service_discovery theirs{two, {.base_path = base}};

  static client connect(std::shared_ptr<observer> tells = nullptr) {
    return client::connect(
               {.hosts = server_under_test(), .session_timeout = session_timeout, .observer = std::move(tells)})
        .value();
  }
  static service_instance shop(const std::string& id) {
    return {.name = "shop", .id = id, .address = "10.0.0.7", .port = 8080, .registration_time = 17};
  }
  std::vector<std::string> ids(const std::vector<discovered_instance>& of) {
    std::vector<std::string> all;
    for (const auto& found : of) all.push_back(found.instance.id);
    return all;
  }
};

TEST_F(Services, an_instance_is_registered_found_and_unregistered) {
  EXPECT_THAT(theirs.services().value(), IsEmpty());
  EXPECT_THAT(theirs.instances("shop").value(), IsEmpty());
  EXPECT_EQ(code_of(theirs.instance("shop", "a")), errc::no_node);
  auto kept = ours.register_service(shop("a")).value();
  EXPECT_EQ(kept.path(), base + "/shop/a");
  EXPECT_THAT(theirs.services().value(), ElementsAre("shop"));
  const discovered_instance expected{"a", kept.status().czxid, kept.status().czxid, shop("a")};
  EXPECT_THAT(theirs.instances("shop").value(), ElementsAre(expected));
  EXPECT_EQ(theirs.instance("shop", "a").value(), expected);
  EXPECT_EQ(two.get(kept.path()).value().stat.ephemeral_owner, one.session().id);
  kept.remove().value();
  EXPECT_THAT(theirs.instances("shop").value(), IsEmpty());
}

TEST_F(Services, the_asynchronous_forms_do_the_same) {
  std::promise<result<service_registration>> registered;
  ours.async_register_service(shop("a"), [&](auto outcome) { registered.set_value(std::move(outcome)); });
  auto kept = registered.get_future().get().value();
  std::promise<void> updated;
  auto changed = shop("a");
  changed.payload = "7";
  kept.async_update(changed, [&](const result<void>& outcome) {
    EXPECT_TRUE(outcome);
    updated.set_value();
  });
  updated.get_future().get();
  std::promise<std::vector<std::string>> services;
  theirs.async_services([&](auto found) { services.set_value(std::move(found).value()); });
  EXPECT_THAT(services.get_future().get(), ElementsAre("shop"));
  std::promise<std::vector<discovered_instance>> instances;
  theirs.async_instances("shop", [&](auto found) { instances.set_value(std::move(found).value()); });
  EXPECT_THAT(ids(instances.get_future().get()), ElementsAre("a"));
  std::promise<discovered_instance> instance;
  theirs.async_instance("shop", "a", [&](auto found) { instance.set_value(std::move(found).value()); });
  EXPECT_EQ(instance.get_future().get().instance, changed);

  std::promise<errc> refused;
  theirs.async_register_service({.name = "a/b"}, [&](const auto& outcome) { refused.set_value(code_of(outcome)); });
  EXPECT_EQ(refused.get_future().get(), errc::invalid_path);
  std::promise<errc> nowhere;
  theirs.async_instances("a/b", [&](const auto& outcome) { nowhere.set_value(code_of(outcome)); });
  EXPECT_EQ(nowhere.get_future().get(), errc::invalid_path);
  std::promise<errc> none;
  theirs.async_instance("a", "", [&](const auto& outcome) { none.set_value(code_of(outcome)); });
  EXPECT_EQ(none.get_future().get(), errc::invalid_path);
}

TEST_F(Services, id_and_time_are_given_where_they_are_missing) {
  const auto before =
      std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  const auto first = ours.register_service({.name = "shop"}).value();
  const auto second = ours.register_service({.name = "shop"}).value();
  EXPECT_EQ(first.instance().id.size(), 36U);
  EXPECT_NE(first.instance().id, second.instance().id);
  EXPECT_GE(first.instance().registration_time, before.count());
  EXPECT_EQ(theirs.instance("shop", first.instance().id).value().instance, first.instance());
}

TEST_F(Services, a_missing_or_wildcard_address_is_filled_in_and_an_unusable_endpoint_is_reported) {
  utsname host{};
  ASSERT_EQ(::uname(&host), 0);
  auto kept = theirs.register_service({.name = "shop", .id = "a", .port = 80}).value();
  EXPECT_EQ(kept.instance().address, host.nodename);
  kept.update({.name = "shop", .port = 81}).value();
  EXPECT_EQ(theirs.instance("shop", "a").value().instance.address, host.nodename);
  const auto bound = theirs.register_service({.name = "shop", .id = "b", .address = "0.0.0.0"}).value();
  kept.update({.name = "shop", .address = "::"}).value();
  for (const char* id : {"a", "b"}) EXPECT_EQ(theirs.instance("shop", id).value().instance.address, host.nodename);
  EXPECT_THAT(told->heard(), IsEmpty());
  EXPECT_TRUE(kept.update({.name = "shop", .ssl_port = 0}));
  const auto unusable = std::to_string(static_cast<int>(errc::invalid_argument)) + " " + base;
  EXPECT_THAT(told->heard(), ElementsAre(unusable + "/shop/a"));
}

TEST_F(Services, an_update_keeps_who_it_is) {
  auto kept = ours.register_service(shop("a")).value();
  auto changed = shop("another");
  changed.name = "market";
  changed.type = service_type::permanent;
  changed.registration_time = 0;
  changed.payload = R"({"shelves":3})";
  changed.enabled = false;
  kept.update(changed).value();
  auto expected = shop("a");
  expected.payload = changed.payload;
  expected.enabled = false;
  EXPECT_EQ(theirs.instance("shop", "a").value().instance, expected);
  two.remove(kept.path()).value();
  ASSERT_TRUE(eventually([&] { return theirs.instance("shop", "a").has_value(); })) << "it is made again";
  EXPECT_EQ(theirs.instance("shop", "a").value().instance, expected);
  changed.payload = "{";
  EXPECT_EQ(code_of(kept.update(changed)), errc::invalid_argument);
  EXPECT_EQ(theirs.instance("shop", "a").value().instance, expected);
}

TEST_F(Services, unregistering_never_removes_anothers_node) {
  auto first = ours.register_service(shop("a")).value();
  service_discovery impatient(two, {.base_path = base, .rival = rival_node::fail});
  EXPECT_EQ(code_of(impatient.register_service(shop("a"))), errc::node_exists);
  EXPECT_EQ(code_of(theirs.register_service(shop("a"), {.timeout = 100ms})), errc::timed_out);
  EXPECT_EQ(theirs.instance("shop", "a").value().czxid, first.status().czxid) << "both have left it alone";
}

TEST_F(Services, permanent_and_fixed_ones_outlive_their_session) {
  auto first = ours.register_service({.name = "shop", .id = "p", .type = service_type::permanent}).value();
  auto second = ours.register_service({.name = "shop", .id = "s", .type = service_type::fixed}).value();
  EXPECT_EQ(two.get(base + "/shop/p").value().stat.ephemeral_owner, 0);
  EXPECT_EQ(two.get(base + "/shop/s").value().stat.ephemeral_owner, 0);
  one.close();
  EXPECT_THAT(ids(theirs.instances("shop").value()), ElementsAre("p", "s"));
  auto again = theirs.register_service({.name = "shop", .id = "p", .type = service_type::permanent}).value();
  again.remove().value();
  EXPECT_THAT(ids(theirs.instances("shop").value()), ElementsAre("s"));
}

TEST_F(Services, what_is_no_instance_is_reported_once_and_left_out) {
  const auto kept = ours.register_service(shop("a")).value();
  one.create(base + "/shop/broken", "{").value();
  EXPECT_THAT(ids(theirs.instances("shop").value()), ElementsAre("a"));
  const auto report = std::to_string(static_cast<int>(errc::data_inconsistency)) + " " + base + "/shop/broken";
  EXPECT_THAT(told->heard(), ElementsAre(report));
  EXPECT_EQ(code_of(theirs.instance("shop", "broken")), errc::data_inconsistency);

  const auto view = theirs.observe("shop");
  ASSERT_TRUE(eventually([&] { return ids(view.instances().instances) == std::vector<std::string>{"a"}; }));
  for (int i = 0; i < 10; ++i) (void)view.instances();
  EXPECT_THAT(told->heard(), ElementsAre(report, report)) << "once for the reading, once for the view";
  one.set(base + "/shop/broken", to_json(shop("mended")).value()).value();
  ASSERT_TRUE(eventually([&] { return view.instances().instances.size() == 2; }));
  one.set(base + "/shop/broken", "worse").value();
  ASSERT_TRUE(eventually([&] { return view.instances().instances.size() == 1; }));
  EXPECT_EQ(told->heard().size(), 3U);
}

TEST_F(Services, a_view_tells_what_changes) {
  std::mutex mutex;
  std::vector<std::string> seen;
  auto view = theirs.observe("shop", [&](const service_change& change) {
    const std::scoped_lock lock(mutex);
    for (const auto& event : change.events) seen.push_back(std::string(to_string(event.what)) + " " + event.who.node);
  });
  const auto heard = [&](const std::string& what) {
    return eventually([&] {
      const std::scoped_lock lock(mutex);
      return !seen.empty() && seen.back() == what;
    });
  };
  auto kept = ours.register_service(shop("a")).value();
  ASSERT_TRUE(heard("joined a"));
  auto changed = shop("a");
  changed.port = 9090;
  kept.update(changed).value();
  ASSERT_TRUE(heard("updated a"));
  kept = {};
  ASSERT_TRUE(heard("left a"));
}

TEST_F(Services, a_provider_picks_until_failures_mark_one_as_down) {
  const auto a = ours.register_service(shop("a")).value();
  auto b = ours.register_service(shop("b")).value();
  auto provider = theirs.provide("shop", {.failure_threshold = 1}).value();
  auto lenient = theirs.provide("shop", {.failure_threshold = 1, .down_time = 0s}).value();
  const auto first = provider.pick().value();
  const auto second = provider.pick().value();
  EXPECT_NE(first.node, second.node);
  provider.note_failure(first);
  lenient.note_failure(first);
  EXPECT_EQ(provider.pick().value().node, second.node);
  EXPECT_EQ(provider.pick().value().node, second.node);
  EXPECT_NE(lenient.pick().value().node, lenient.pick().value().node);

  auto disabled = shop("b");
  disabled.enabled = false;
  b.update(disabled).value();
  ASSERT_TRUE(eventually([&] {
    const auto all = lenient.instances().instances;
    return all.size() == 2 && !all[1].instance.enabled;
  })) << "it is shown";
  EXPECT_EQ(lenient.pick().value().node, "a") << "but not picked";
  EXPECT_EQ(lenient.pick().value().node, "a");
}

TEST_F(Services, what_is_picked_is_known_also_after_the_client_was_closed) {
  const auto kept = ours.register_service(shop("a")).value();
  auto provider = theirs.provide("shop").value();
  EXPECT_EQ(provider.pick().value().node, "a") << "it has been read";
  EXPECT_EQ(provider.instances().freshness, freshness::fresh);
  two.close();
  ASSERT_TRUE(eventually([&] { return provider.instances().freshness == freshness::suspended; }));
  ASSERT_TRUE(eventually([&] { return provider.instances().problem.has_value(); }));
  EXPECT_EQ(provider.pick().value().node, "a");
}

TEST_F(Services, a_provider_is_there_when_the_instances_were_read_or_says_why_not) {
  auto nobody = ours.provide("nobody").value();
  EXPECT_FALSE(nobody.pick()) << "there need not be any";
  EXPECT_EQ(nobody.instances().freshness, freshness::fresh);

  one.create(base, {}).value();
  one.create(base + "/secret", {}, {.acl = {{perms::create, "world", "anyone"}}}).value();
  EXPECT_EQ(code_of(ours.provide("secret")), errc::no_auth);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(code_of(ours.provide("shop", {}, {.stop = stop.get_token()})), errc::cancelled);

  std::promise<service_provider> provided;
  theirs.async_provide("nobody", {}, [&](auto outcome) { provided.set_value(std::move(outcome).value()); });
  EXPECT_TRUE(provided.get_future().get().valid());
  std::promise<errc> refused;
  theirs.async_provide("a/b", {}, [&](const auto& outcome) { refused.set_value(code_of(outcome)); });
  EXPECT_EQ(refused.get_future().get(), errc::invalid_path);
}

TEST_F(Services, instances_and_directories_have_their_acls) {
  const acl_list nodes = {{perms::all, "world", "anyone"}};
  const acl_list parents = {{perms::all & ~perms::admin, "world", "anyone"}};
  service_discovery guarded(one, {.base_path = base, .acl = nodes, .parent_acl = parents});
  const auto kept = guarded.register_service(shop("a")).value();
  EXPECT_EQ(two.get_acl(kept.path()).value().acl, nodes);
  EXPECT_EQ(two.get_acl(base + "/shop").value().acl, parents);
  service_discovery forbidden(one, {.base_path = base, .acl = {{perms::all, "digest", "x:y"}}});
  EXPECT_EQ(code_of(forbidden.register_service(shop("b"))), errc::no_auth) << "a node that we may not read";
}

TEST_F(Services, what_makes_no_sense_is_refused) {
  EXPECT_EQ(code_of(ours.register_service({.name = ""})), errc::invalid_path);
  EXPECT_EQ(code_of(ours.register_service({.name = "a/b"})), errc::invalid_path);
  EXPECT_EQ(code_of(ours.register_service({.name = "a", .id = "b/c"})), errc::invalid_path);
  EXPECT_EQ(code_of(ours.register_service({.name = "..", .id = "x"})), errc::invalid_path);
  EXPECT_EQ(code_of(ours.register_service({.name = "s", .type = service_type::dynamic_sequential})),
            errc::invalid_argument);
  EXPECT_EQ(code_of(ours.register_service({.name = "s", .payload = "words"})), errc::invalid_argument);
  EXPECT_EQ(code_of(ours.instances("")), errc::invalid_path);
  EXPECT_EQ(code_of(ours.instance("s", "")), errc::invalid_path);
  EXPECT_EQ(code_of(ours.provide("")), errc::invalid_path);
  EXPECT_EQ(code_of(ours.provide("s", {.failure_threshold = 0})), errc::invalid_argument);
  EXPECT_EQ(code_of(ours.provide("s", {.down_time = -1s})), errc::invalid_argument);
  EXPECT_EQ(code_of(one.exists(base)), errc::no_node) << "nothing was made";
  EXPECT_FALSE(service_provider().pick());
  EXPECT_THAT(service_view().instances().instances, IsEmpty());
  one.close();
  EXPECT_EQ(code_of(ours.register_service(shop("a"))), errc::closed);
  EXPECT_EQ(code_of(ours.provide("shop")), errc::closed);
}

}  // namespace service_discovery_integration_test
}  // namespace zkr::testing
