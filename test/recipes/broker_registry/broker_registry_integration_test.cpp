#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <mutex>

#include "recipes/broker_registry/broker_record.hpp"
#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"

// Brokers with real threads, libzookeeper and files, on the bundled server; run-on-apache runs the same with Apache's.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

const duration session_timeout = 1s * time_factor();

broker_info listening_at(const std::string& host) { return {.endpoints = {{.host = host, .port = 9092}}}; }

class problems final : public observer {
 public:
  void on_background_error(const error& problem) override {
    const std::scoped_lock lock(mutex_);
    all_ += problem.message() + "\n";
  }
  [[nodiscard]] std::string all() const {
    const std::scoped_lock lock(mutex_);
    return all_;
  }

 private:
  mutable std::mutex mutex_;
  std::string all_;
};

struct Brokers : with_any_server {
  explicit Brokers(std::shared_ptr<problems> observing = std::make_shared<problems>())
      : with_any_server({.session_timeout = session_timeout, .observer = observing}), told(std::move(observing)) {}

  const std::shared_ptr<problems> told;
  client& former = two;  ///< Whose session outlives its process, as it seems.
  std::string files = ::testing::TempDir() + "zkr-brokers-XXXXXX";

  void SetUp() override { ASSERT_NE(::mkdtemp(files.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(files); }

  broker_registry registry(const client& on, std::string file = {}, duration rival_timeout = 300ms) {
    return {on, {.root = folder, .session_file = std::move(file), .rival_timeout = rival_timeout}};
  }
  [[nodiscard]] std::string path() const { return folder + "/brokers/ids/7"; }
  /// The node of a broker that is gone without a word.
  void leave_behind(const std::string& json) {
    (void)former.create(folder + "/brokers");
    (void)former.create(folder + "/brokers/ids");
    former.create(path(), json, {.mode = create_mode::ephemeral}).value();
  }
};

std::string session_line(const client& of) {
  return fmt::format("zkrecipes-broker 1 {:016x}\n", static_cast<std::uint64_t>(of.session().id));
}

std::string content_of(const std::string& file) {
  std::ifstream in(file);
  return {std::istreambuf_iterator<char>(in), {}};
}

/// Of a process that has ended.
recipes::incarnation dead_incarnation() {
  auto it = recipes::this_incarnation(session_timeout);
  it.start_time -= 1;  // the number has been given out again, to us
  return it;
}

TEST_F(Brokers, registers_as_kafka_does) {
  const auto registered = registry(one).register_broker(7, listening_at("h1")).value();
  const auto read = one.get(path()).value();
  EXPECT_THAT(read.data, HasSubstr(R"("version":5)"));
  EXPECT_THAT(read.data, HasSubstr(R"("endpoints":["PLAINTEXT://h1:9092"])"));
  EXPECT_EQ(read.stat.ephemeral_owner, one.session().id);
  EXPECT_EQ(registered.status().czxid, read.stat.czxid);
  EXPECT_EQ(registered.status().generation, 1);
  EXPECT_EQ(one.get(folder + "/brokers/generations/7").value().data, "1");
  const auto brokers = registry(former).brokers().value();
  ASSERT_EQ(brokers.size(), 1U);
  EXPECT_EQ(brokers[0].id, 7);
  EXPECT_EQ(brokers[0].epoch, read.stat.czxid);
  EXPECT_EQ(brokers[0].info.endpoints, listening_at("h1").endpoints);
  EXPECT_GT(brokers[0].info.timestamp, 1'600'000'000'000);
}

TEST_F(Brokers, a_predecessor_that_is_proven_dead_is_replaced_at_once) {
  leave_behind(recipes::to_json(listening_at("old"), dead_incarnation()));
  const auto registered = registry(one).register_broker(7, listening_at("new"), {.timeout = 10s}).value();
  EXPECT_EQ(one.get(path()).value().stat.ephemeral_owner, one.session().id);
  EXPECT_EQ(former.session().state, session_state::connected) << "its session had not ended";
}

TEST_F(Brokers, a_predecessor_whose_lock_is_ours_is_replaced_at_once) {
  leave_behind(to_json(listening_at("old")));
  const auto file = files + "/broker-7";
  std::ofstream(file) << session_line(former);
  struct stat status {};
  ASSERT_EQ(::stat(file.c_str(), &status), 0);
  std::ofstream(file, std::ios::app) << "inode " << status.st_ino << '\n';
  auto registered = registry(one, file).register_broker(7, listening_at("new"), {.timeout = 5s}).value();
  EXPECT_EQ(one.get(path()).value().stat.ephemeral_owner, one.session().id);

  // And it leaves its own session to whoever comes next; as long as it lives, nobody does.
  EXPECT_TRUE(eventually([&] { return content_of(file).starts_with(session_line(one)); }));
  EXPECT_EQ(code_of(registry(one, file).register_broker(8, listening_at("new"))), errc::invalid_state);
  registered.remove().value();
  EXPECT_TRUE(registry(one, file).register_broker(8, listening_at("new")));
}

TEST_F(Brokers, a_copied_session_file_evicts_no_broker) {
  const auto holder = registry(former, files + "/original").register_broker(7, listening_at("old")).value();
  ASSERT_TRUE(eventually([&] { return content_of(files + "/original").starts_with(session_line(former)); }));
  std::filesystem::copy_file(files + "/original", files + "/copy");
  auto seeded = registry(one, files + "/copy");
  EXPECT_EQ(code_of(seeded.register_broker(7, listening_at("new"), {.timeout = 100ms * time_factor()})),
            errc::timed_out);
  EXPECT_TRUE(seeded.register_broker(8, listening_at("new")));
  EXPECT_EQ(one.get(path()).value().stat.ephemeral_owner, former.session().id);
}

TEST_F(Brokers, a_session_file_of_an_earlier_release_replaces_its_broker_at_once) {
  leave_behind(to_json(listening_at("old")));
  const auto file = files + "/of-0.4.0";
  std::ofstream(file) << session_line(former);
  const auto registered = registry(one, file).register_broker(7, listening_at("new"), {.timeout = 5s * time_factor()});
  ASSERT_EQ(code_of(registered), errc::ok);
  EXPECT_TRUE(eventually([&] { return content_of(file).starts_with(session_line(one) + "inode "); }));
}

TEST_F(Brokers, another_kind_of_file_is_not_overwritten) {
  const auto file = files + "/meta.properties";
  std::ofstream(file) << "broker.id=7\n";
  EXPECT_EQ(code_of(registry(one, file).register_broker(7, listening_at("h"))), errc::invalid_argument);
  EXPECT_EQ(content_of(file), "broker.id=7\n");
}

TEST_F(Brokers, a_missing_or_wildcard_host_is_filled_in_and_an_unusable_endpoint_is_reported) {
  auto registered = registry(one).register_broker(7, listening_at("")).value();
  EXPECT_EQ(registry(one).brokers().value().at(0).info.endpoints.at(0).host, recipes::this_incarnation(1s).host);
  const auto bound = registry(one).register_broker(8, listening_at("0.0.0.0")).value();
  EXPECT_TRUE(registered.set_data(to_json(listening_at("::"))));
  for (const auto& path : {registered.path(), bound.path()}) {
    const auto data = one.get(path).value().data;
    EXPECT_EQ(parse_broker(data).value().endpoints.at(0).host, recipes::this_incarnation(1s).host);
    EXPECT_THAT(data, ::testing::Not(::testing::AnyOf(HasSubstr("0.0.0.0"), HasSubstr("::"))));
  }
  EXPECT_EQ(told->all(), "");
  EXPECT_TRUE(registry(one).register_broker(9, {.endpoints = {{.host = "h"}}}));
  EXPECT_THAT(told->all(), HasSubstr("the port 0;"));
}

TEST_F(Brokers, a_holder_that_lives_is_waited_for_and_named) {
  const auto holder = registry(former).register_broker(7, listening_at("old")).value();
  const auto began = boot_clock::now();
  const auto refused = registry(one).register_broker(7, listening_at("new"));
  ASSERT_EQ(code_of(refused), errc::node_exists);
  EXPECT_GE(boot_clock::now() - began, session_timeout) << "as long as its record says, not rival_timeout";
  EXPECT_THAT(refused.error().message(), HasSubstr("held by session 0x"));
  EXPECT_THAT(refused.error().message(), HasSubstr("at old:9092"));
  EXPECT_THAT(told->all(), HasSubstr("waiting up to")) << "and it was said while it lasted";
  EXPECT_EQ(holder.status().presence, presence::present);
}

TEST_F(Brokers, a_holder_without_a_record_is_waited_for_as_long_as_said) {
  leave_behind(to_json(listening_at("java")));
  const auto began = boot_clock::now();
  const auto refused = registry(one, {}, 200ms).register_broker(7, listening_at("new"));
  EXPECT_EQ(code_of(refused), errc::node_exists);
  EXPECT_GE(boot_clock::now() - began, 200ms);
  EXPECT_THAT(told->all(), HasSubstr("waiting up to 200 ms"));
}

TEST_F(Brokers, a_holder_that_goes_while_it_is_waited_for_is_followed) {
  leave_behind(to_json(listening_at("java")));
  std::optional<result<registration>> outcome;
  std::mutex mutex;
  registry(one, {}, 1min).async_register_broker(7, listening_at("new"), [&](result<registration> done) {
    const std::scoped_lock lock(mutex);
    outcome = std::move(done);
  });
  ASSERT_TRUE(eventually([&] { return told->all().find("waiting up to 60000 ms") != std::string::npos; }));
  former.close();
  ASSERT_TRUE(eventually([&] {
    const std::scoped_lock lock(mutex);
    return outcome && outcome->has_value();
  }));
  const std::scoped_lock lock(mutex);
  outcome.reset();
}

TEST_F(Brokers, brokers_and_directories_have_their_acls) {
  const acl_list parents = {{perms::all & ~perms::admin, "world", "anyone"}};
  const acl_list own = {{perms::all, "world", "anyone"}};
  broker_registry with(one, {.root = folder, .acl = own, .parent_acl = parents});
  const auto registered = with.register_broker(7, listening_at("h")).value();
  EXPECT_EQ(one.get_acl(path()).value().acl, own);
  EXPECT_EQ(one.get_acl(folder + "/brokers").value().acl, parents);
  EXPECT_EQ(one.get_acl(folder + "/brokers/generations/7").value().acl, parents);
}

TEST_F(Brokers, refuses_what_makes_no_sense) {
  EXPECT_EQ(code_of(registry(one).register_broker(-1, listening_at("h"))), errc::invalid_argument);
  EXPECT_EQ(code_of(registry(one).register_broker(7, {})), errc::invalid_argument);
  EXPECT_EQ(code_of(registry(one).register_broker(7, {.endpoints = {{.host = "h", .protocol = "TLS"}}})),
            errc::invalid_argument);
  EXPECT_EQ(code_of(registry(one, {}, 0ms).register_broker(7, listening_at("h"))), errc::invalid_argument);
  EXPECT_EQ(code_of(registry(one, files + "/missing/x").register_broker(7, listening_at("h"))), errc::io_error);
}

}  // namespace
}  // namespace zkr::testing
