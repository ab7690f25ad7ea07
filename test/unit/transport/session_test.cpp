#include <gmock/gmock.h>

#include <vector>

#include "client/dispatch/strand.hpp"
#include "core/digest_md5.hpp"
#include "core/virtual_scheduler.hpp"
#include "transport/native_session.hpp"
#include "unit/transport/test_stream.hpp"

// A session on virtual time, over streams that a test looks into.
namespace zkr::transport {
namespace {

using namespace std::chrono_literals;

TEST(native_session, few_requests_leave_at_once_and_many_together) {
  detail::virtual_scheduler clock;
  auto wire = std::make_shared<test_stream>(clock);
  connections hears;
  const auto tested = std::make_shared<native_session>(
      transport_options{.hosts = "127.0.0.1:2181", .chroot = {}, .session_timeout = 12s}, hears,
      session_environment{.clock = clock, .connect = [&](const auto&) { return wire; }, .random = [] { return 0U; }});
  ASSERT_TRUE(tested->open());
  clock.run_for(1ms);
  ASSERT_EQ(wire->writes.size(), 1U) << "the handshake";
  for (std::uint64_t id = 1; id <= 1000; ++id) {
    ASSERT_EQ(tested->submit(id, wire::exists_request{"/a"}, watch_mode::none), errc::ok);
    if (id == 1) {
      EXPECT_EQ(wire->writes.size(), 2U) << "who waits for one answer waits for no other thread";
    }
  }
  EXPECT_LT(wire->writes.size(), 20U);
  clock.run_for(0s);
  EXPECT_LT(wire->writes.size(), 21U);
  EXPECT_GT(wire->writes.back(), 15'000U);
  tested->abandon();
  clock.run_for(2s);
}

/// Handlers in a row, each of which submits a request.
struct handlers_that_submit : ::testing::Test {
  struct by_hand final : executor {
    void execute(unique_function<void()> work) override { waiting = std::move(work); }
    unique_function<void()> waiting;
  };

  void SetUp() override {
    ASSERT_TRUE(tested->open());
    clock.run_for(1ms);
  }
  void TearDown() override {
    tested->abandon();
    clock.run_for(2s);
  }

  void run(int count, unique_function<void()> last) {
    const auto thread = std::make_shared<by_hand>();
    const auto handlers = std::make_shared<detail::strand>(thread, nullptr);
    for (int i = 0; i < count; ++i) {
      handlers->run(
          [this] { EXPECT_EQ(tested->submit(++id, wire::exists_request{"/a"}, watch_mode::none), errc::ok); });
    }
    handlers->run(std::move(last));
    thread->waiting();
  }
  /// Behind the handshake.
  [[nodiscard]] std::size_t writes() const { return stream->writes.size() - 1; }

  detail::virtual_scheduler clock;
  std::shared_ptr<test_stream> stream = std::make_shared<test_stream>(clock);
  connections hears;
  std::uint64_t id = 0;
  std::shared_ptr<native_session> tested = std::make_shared<native_session>(
      transport_options{.hosts = "127.0.0.1:2181", .chroot = {}, .session_timeout = 12s}, hears,
      session_environment{
          .clock = clock, .connect = [this](const auto&) { return stream; }, .random = [] { return 0U; }});
};

TEST_F(handlers_that_submit, wait_for_nothing_where_they_are_few) {
  run(3, [this] { EXPECT_EQ(writes(), 3U); });
}

TEST_F(handlers_that_submit, share_one_write_where_they_are_many) {
  for (std::size_t round = 1; round <= 2; ++round) {
    run(64, [] {});
    EXPECT_EQ(writes(), round);
  }
}

TEST_F(handlers_that_submit, wait_a_millisecond_for_one_that_blocks) {
  for (std::size_t round = 1; round <= 2; ++round) {
    run(64, [&] {
      clock.run_for(1ms);
      EXPECT_EQ(writes(), round);
    });
  }
}

TEST_F(handlers_that_submit, leave_the_sending_to_a_close_that_comes_between) {
  run(64, [this] { tested->close([] {}); });
  EXPECT_EQ(writes(), 0U) << "the scheduler may be gone by the end of the batch";
  clock.run_for(0s);
  ASSERT_EQ(writes(), 1U);
  EXPECT_GT(stream->writes.back(), 64U * 19);
}

TEST_F(handlers_that_submit, may_be_rejected_for_good_while_the_session_closes) {
  run(1, [] {});
  bool is_closed = false;
  tested->close([&] { is_closed = true; });
  clock.run_for(0s);
  stream->fail_request(1, errc::session_closed_require_auth);
  EXPECT_TRUE(is_closed);
}

TEST(native_session, connects_only_after_open_even_if_the_list_was_replaced) {
  detail::virtual_scheduler clock;
  connections hears;
  const auto stream = std::make_shared<test_stream>(clock);
  std::vector<std::uint16_t> ports;
  const auto connect = [&](const server_address& to) {
    ports.push_back(to.port);
    return std::shared_ptr<wire::stream>(stream);
  };
  const auto tested = std::make_shared<native_session>(
      transport_options{.hosts = "127.0.0.1:1", .chroot = {}, .session_timeout = 60s}, hears,
      session_environment{.clock = clock, .connect = connect, .random = [] { return 0U; }});
  ASSERT_TRUE(tested->set_servers("127.0.0.1:2"));
  clock.run_for(1ms);
  EXPECT_EQ(hears.made, 0U);
  ASSERT_TRUE(tested->open());
  clock.run_for(1ms);
  EXPECT_THAT(ports, ::testing::ElementsAre(2));
  tested->abandon();
  clock.run_for(2s);
}

TEST(native_session, new_servers_are_tried_at_once_also_in_a_pause) {
  detail::virtual_scheduler clock;
  connections all;
  std::vector<std::shared_ptr<test_stream>> streams;
  const auto connect = [&](const server_address& to) {
    return streams.emplace_back(std::make_shared<test_stream>(clock, to.port == 1));
  };
  const auto tested = std::make_shared<native_session>(
      transport_options{.hosts = "127.0.0.1:1", .chroot = {}, .session_timeout = 60s}, all,
      session_environment{.clock = clock, .connect = connect, .random = [] { return 0U; }});
  ASSERT_TRUE(tested->open());
  clock.run_for(10s);
  const auto refused = streams.size();
  clock.run_for(100ms);
  EXPECT_EQ(streams.size(), refused) << "it pauses";
  ASSERT_TRUE(tested->set_servers("127.0.0.1:2"));
  clock.run_for(1ms);
  EXPECT_EQ(all.made, 1U);
  tested->abandon();
  clock.run_for(2s);
}

/// A holder's first server fails for the reason `why`, and its second one works.
struct second_server {
  explicit second_server(const wire::ending& why) {
    hears.lease = clock.now() + 8s;
    const auto connect = [this, why](const server_address& to) {
      streams.push_back(std::make_shared<test_stream>(clock, to.port == 1));
      streams.back()->ending = why;
      return streams.back();
    };
    tested = std::make_shared<native_session>(
        transport_options{.hosts = "127.0.0.1:1,127.0.0.1:2", .chroot = {}, .session_timeout = 12s}, hears,
        session_environment{
            .clock = clock, .connect = connect, .names = {.arrange = [](auto&) {}}, .random = [] { return 0U; }});
    EXPECT_TRUE(tested->open());
    clock.run_for(1ms);
  }
  ~second_server() {
    tested->abandon();
    clock.run_for(2s);
  }
  second_server(const second_server&) = delete;
  second_server& operator=(const second_server&) = delete;

  detail::virtual_scheduler clock;
  connections hears;
  std::vector<std::shared_ptr<test_stream>> streams;
  std::shared_ptr<native_session> tested;
};

// A `prohibit` route gives EACCES, a `blackhole` route EINVAL, and a firewall EPERM.
TEST(native_session, a_holder_does_not_take_an_unreachable_server_for_an_election) {
  for (const int number : {EACCES, EINVAL, EPERM, EMFILE, EHOSTUNREACH, ENETUNREACH, ECONNREFUSED, ETIMEDOUT}) {
    const second_server at(wire::ending_of(number));
    EXPECT_EQ(at.hears.made, 1U) << number;
    EXPECT_EQ(at.hears.trouble, "127.0.0.1:1: " + std::generic_category().message(number));
  }
}

TEST(native_session, a_holder_pauses_after_a_server_has_closed_the_connection_whatever_the_words) {
  for (const auto& why : {wire::ending{}, wire::ending_of(ECONNRESET), wire::ending_of(EPIPE),
                          wire::ending{wire::end_cause::closed, "Connection refused"}}) {
    second_server at(why);
    EXPECT_EQ(at.hears.made, 0U) << why.text;
    EXPECT_THAT(at.hears.trouble, ::testing::HasSubstr(why.text + " before the handshake response"));
    at.clock.run_for(600ms);
    EXPECT_EQ(at.hears.made, 1U) << why.text;
  }
}

TEST(native_session, reports_another_protocol_as_a_notice) {
  EXPECT_THAT(second_server({wire::end_cause::other_protocol, "any words"}).hears.notices,
              ::testing::ElementsAre(notice::other_protocol));
  EXPECT_THAT(second_server({wire::end_cause::closed, "invalid handshake response"}).hears.notices,
              ::testing::IsEmpty());
}

TEST(native_session, leaves_a_server_that_was_removed_during_the_authentication) {
  detail::virtual_scheduler clock;
  connections hears;
  std::vector<std::uint16_t> ports;
  std::vector<std::shared_ptr<test_stream>> streams;
  const auto connect = [&](const server_address& to) {
    ports.push_back(to.port);
    return streams.emplace_back(std::make_shared<test_stream>(clock));
  };
  const auto tested = std::make_shared<native_session>(
      transport_options{
          .hosts = "127.0.0.1:1", .chroot = {}, .session_timeout = 12s, .login = login_options{"bob", "secret"}},
      hears, session_environment{.clock = clock, .connect = connect, .random = [] { return 0U; }});
  ASSERT_TRUE(tested->open());
  clock.run_for(1ms);
  const auto first = streams.front();
  first->records = true;
  first->reply(1, wire::sasl_reply{"realm=\"r\",nonce=\"n\""});
  ASSERT_TRUE(tested->set_servers("127.0.0.1:2"));
  clock.run_for(1ms);
  ASSERT_EQ(ports.size(), 1U);
  const auto said = detail::read_directives(first->recorded.substr(first->recorded.find("charset=")));
  ASSERT_TRUE(said);
  const auto proof =
      "rspauth=" + detail::digest_md5_response(detail::digest_md5_secret("bob", "r", "secret"),
                                               {"n", said->at("cnonce"), std::string(detail::sasl_uri)}, "");
  first->reply(2, wire::sasl_reply{proof});
  EXPECT_EQ(hears.made, 1U);
  EXPECT_THAT(ports, ::testing::ElementsAre(1, 2));
  tested->abandon();
  clock.run_for(2s);
}

TEST(native_session, fails_at_once_if_no_name_exists_whatever_addresses_it_knows) {
  for (const bool is_first : {true, false}) {
    detail::virtual_scheduler clock;
    connections hears;
    auto stream = std::make_shared<test_stream>(clock);
    const auto start_lookups = [](const auto& servers, const resolver& how, const auto& report) {
      report(progress_of(servers, {{"zk1", error(errc::resolve_failed)}}, how));
      return true;
    };
    transport_options options{.hosts = "zk1", .chroot = {}, .session_timeout = 12s};
    if (!is_first) options.known_addresses = {{"127.0.0.1", default_port, "zk1"}};
    const auto tested =
        std::make_shared<native_session>(options, hears,
                                         session_environment{.clock = clock,
                                                             .connect = [&](const auto&) { return stream; },
                                                             .random = [] { return 0U; },
                                                             .start_lookups = start_lookups});
    ASSERT_TRUE(tested->open());
    clock.run_for(1ms);
    EXPECT_EQ(hears.open_failure, errc::resolve_failed);
    clock.run_for(1min);
    EXPECT_EQ(hears.made, 0U);
    tested->abandon();
    clock.run_for(2s);
  }
}

/// Three names, each with an IPv6 address that refuses connections and an IPv4 address that works.
struct three_names : ::testing::Test {
  ~three_names() override {
    for (const auto& one : sessions) one->abandon();
    clock.run_for(2s);
  }

  native_session& open(transport_options options = {}) {
    options.hosts = "zk1,zk2,zk3";
    options.session_timeout = 12s;
    const auto connect = [this](const server_address& to) {
      dialed.push_back(to.ip);
      return streams.emplace_back(std::make_shared<test_stream>(clock, to.ip.starts_with("::")));
    };
    const auto start_lookups = [](const auto& servers, const resolver&, const auto& report) {
      lookup_answers answers;
      for (const std::string n : {"1", "2", "3"}) answers.emplace("zk" + n, std::vector{"::" + n, "127.0.0." + n});
      report(progress_of(servers, answers, {.arrange = [](auto&) {}}));
      return true;
    };
    sessions.push_back(std::make_shared<native_session>(
        options, hears,
        session_environment{
            .clock = clock, .connect = connect, .random = [] { return 0U; }, .start_lookups = start_lookups}));
    EXPECT_TRUE(sessions.back()->open());
    clock.run_for(1ms);
    return *sessions.back();
  }

  detail::virtual_scheduler clock;
  connections hears;
  std::vector<std::string> dialed;
  std::vector<std::shared_ptr<test_stream>> streams;
  std::vector<std::shared_ptr<native_session>> sessions;
};

TEST_F(three_names, a_recovery_does_not_return_to_a_dead_address_family) {
  auto& first = open();
  ASSERT_TRUE(first.leave_server());
  clock.run_for(1ms);
  EXPECT_THAT(std::exchange(dialed, {}), ::testing::ElementsAre("::1", "127.0.0.1", "127.0.0.2"));
  transport_options next;
  next.known_addresses = first.addresses();
  next.follows_session = true;
  open(next);
  EXPECT_THAT(dialed, ::testing::ElementsAre("127.0.0.2", "127.0.0.3")) << "the second one confirms the session";
  EXPECT_EQ(hears.made, 3U);
  EXPECT_THAT(hears.notices, ::testing::ElementsAre(notice::awaits_confirmation));
}

}  // namespace
}  // namespace zkr::transport
