#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>

#include "server/raw_client.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/server.hpp"

// A server with a folder, on sockets and a real disk.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class durable_server : public ::testing::Test {
 protected:
  durable_server() {
    std::string pattern = (std::filesystem::temp_directory_path() / "zkr's durable-XXXXXX").string();
    folder = ::mkdtemp(pattern.data());
    options.data_dir = folder / "data";
    options.tick_time = 50ms;
    options.max_session_timeout = 60'000ms;
  }
  ~durable_server() override { std::filesystem::remove_all(folder); }

  static errc create(raw_client& client, std::string_view path, std::int32_t flags = 0) {
    client.send(wire::create_request{wire::opcode::create, path, "data", open_acl(), flags});
    return client.receive_code();
  }
  static errc exists(raw_client& client, std::string_view path) {
    client.send(wire::exists_request{path, false});
    return client.receive_code();
  }
  std::size_t files(const std::string& prefix) const {
    std::size_t count = 0;
    for (const auto& one : std::filesystem::directory_iterator(folder / "data" / "version-2")) {
      if (one.path().filename().string().rfind(prefix, 0) == 0) ++count;
    }
    return count;
  }

  enum class choice { saved_znodes, other_files };
  /// Expects the server to refuse to start, and runs one of the two commands in its message.
  void choose(choice which) const {
    const auto refused = server::start(options);
    ASSERT_FALSE(refused);
    std::istringstream message(refused.error().message());
    std::vector<std::string> parts;
    for (std::string part; std::getline(message, part, '`');) parts.push_back(part);
    ASSERT_GE(parts.size(), 4U) << message.str();
    ASSERT_EQ(std::system(parts[which == choice::saved_znodes ? 1 : 3].c_str()), 0);
  }

  std::filesystem::path folder;
  server_options options;
};

TEST_F(durable_server, has_nodes_and_sessions_when_it_comes_back) {
  std::int64_t session = 0;
  std::string password;
  {
    server one = server::start(options).value();
    EXPECT_TRUE(one.recovery().snapshot.empty());
    raw_client client(one.port());
    session = client.greet();
    password = client.password;
    EXPECT_EQ(create(client, "/kept"), errc::ok);
    EXPECT_EQ(create(client, "/mine", 1), errc::ok);
  }
  server two = server::start(options).value();
  EXPECT_EQ(two.recovery().transactions, 3U);
  EXPECT_EQ(two.sessions(), std::vector<std::int64_t>{session});
  raw_client client(two.port());
  EXPECT_EQ(client.greet({0, 0, 10'000, session, password, false}), session);
  EXPECT_EQ(exists(client, "/kept"), errc::ok);
  EXPECT_EQ(exists(client, "/mine"), errc::ok);
  EXPECT_EQ(two.statistics().last_zxid, 3);
}

TEST_F(durable_server, takes_over_a_snapshot_for_good) {
  const std::string saved = [&] {
    server before = server::start({.tick_time = 50ms}).value();
    raw_client client(before.port());
    client.greet();
    EXPECT_EQ(create(client, "/saved"), errc::ok);
    return before.snapshot();
  }();
  {
    server one = server::start(options).value();
    raw_client client(one.port());
    client.greet();
    for (const char* path : {"/former", "/also"}) EXPECT_EQ(create(client, path), errc::ok);
    EXPECT_EQ(one.restore(saved).value(), 4) << "a transaction of its own, behind all others";
    EXPECT_TRUE(client.is_closed());
    raw_client next(one.port());
    next.greet();
    EXPECT_EQ(exists(next, "/former"), errc::no_node);
    EXPECT_EQ(exists(next, "/saved"), errc::ok);
    EXPECT_EQ(create(next, "/later"), errc::ok);
  }
  const server two = server::start(options).value();
  raw_client client(two.port());
  client.greet();
  EXPECT_EQ(exists(client, "/saved"), errc::ok);
  EXPECT_EQ(exists(client, "/later"), errc::ok);
  EXPECT_EQ(exists(client, "/former"), errc::no_node);
  EXPECT_EQ(files("snapshot."), 2U);
  EXPECT_EQ(files("log."), 3U) << "what was before stays on the disk";
}

TEST_F(durable_server, refuses_to_undo_a_restore_whose_snapshot_is_damaged) {
  {
    server one = server::start(options).value();
    const std::string empty = one.snapshot();
    raw_client client(one.port());
    client.greet();
    EXPECT_EQ(create(client, "/undone"), errc::ok);
    EXPECT_EQ(one.restore(empty).value(), 3);
  }
  const auto damaged = folder / "data" / "version-2" / "snapshot.3";
  std::filesystem::resize_file(damaged, 100);
  const auto refused = server::start(options);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message(), HasSubstr("snapshot.3: "));
  EXPECT_THAT(refused.error().message(), HasSubstr("move it out of the directory"));

  std::filesystem::remove(damaged);
  const server older = server::start(options).value();
  raw_client client(older.port());
  client.greet();
  EXPECT_EQ(exists(client, "/undone"), errc::ok);
}

TEST_F(durable_server, restores_only_after_the_leases_of_the_holders) {
  options.max_session_timeout = 600ms;
  server one = server::start(options).value();
  const std::string empty = one.snapshot();
  raw_client holder(one.port());
  holder.greet();
  const auto sent = std::chrono::steady_clock::now();
  EXPECT_EQ(create(holder, "/lock", 1), errc::ok);
  EXPECT_TRUE(one.restore(empty));
  EXPECT_GE(std::chrono::steady_clock::now() - sent, options.max_session_timeout.value());
  EXPECT_TRUE(holder.is_closed());
  raw_client next(one.port());
  next.greet();
  EXPECT_EQ(exists(next, "/lock"), errc::no_node);
}

TEST_F(durable_server, acknowledges_no_write_after_its_log_was_deleted) {
  const server one = server::start(options).value();
  raw_client client(one.port());
  client.greet();
  EXPECT_EQ(create(client, "/before"), errc::ok);
  std::filesystem::remove_all(folder / "data");
  client.send(wire::create_request{wire::opcode::create, "/after", "data", open_acl(), 0});
  EXPECT_TRUE(client.is_closed());
  ASSERT_TRUE(one.failure());
  EXPECT_THAT(one.failure()->message(), HasSubstr("the file was deleted"));
}

TEST_F(durable_server, loses_no_acknowledged_write_whatever_happens_to_a_file) {
  namespace fs = std::filesystem;
  const std::function<void(const fs::path&)> changes[] = {
      [](const fs::path& file) { fs::remove(file); },
      [](const fs::path& file) { fs::resize_file(file, 0); },
      [](const fs::path& file) { fs::remove_all(file.parent_path()); },
      [](const fs::path& file) { fs::copy_file(file, file.string() + ".bak"); },
      [](const fs::path& file) { std::ofstream(file) << "this is neither log nor snapshot"; },
      [](const fs::path& file) { fs::resize_file(file, fs::file_size(file) - 9); },
      [&](const fs::path& file) {
        fs::rename(file, folder / "moved");
        fs::copy_file(folder / "moved", file);
      }};
  for (const char* name : {"snapshot.0", "log.1", "log.3"}) {
    for (std::size_t kind = 0; kind < 2 * std::size(changes); ++kind) {
      SCOPED_TRACE(std::string(name) + ", " + std::to_string(kind));
      fs::remove_all(folder / "data");
      std::vector<std::string> written;
      for (const std::string path : {"/0", "/1", "/2", "/3"}) {
        if (path == "/2" && files("zkrecipes-undecided.") != 0) choose(choice::saved_znodes);
        const auto one = server::start(options);
        ASSERT_TRUE(one) << one.error().message();
        raw_client client(one->port());
        client.greet();
        for (const auto& earlier : written) EXPECT_EQ(exists(client, earlier), errc::ok) << earlier;
        EXPECT_EQ(create(client, written.emplace_back(path)), errc::ok);
        if (path != "/1") continue;
        changes[kind / 2](folder / "data" / "version-2" / name);
        if (kind % 2 == 0) continue;
        client.send(wire::create_request{wire::opcode::create, "/late", "data", open_acl(), 0});
        if (!client.is_closed()) written.emplace_back("/late");
      }
    }
  }
}

TEST_F(durable_server, notices_a_deleted_snapshot_while_it_is_idle) {
  const server one = server::start(options).value();
  std::filesystem::remove(folder / "data" / "version-2" / "snapshot.0");
  ASSERT_TRUE(eventually([&] { return one.failure().has_value(); }));
  EXPECT_THAT(one.failure()->message(), HasSubstr("snapshot.0"));
}

TEST_F(durable_server, overwrites_nothing_in_the_directory_of_another_server) {
  for (const bool keeps_running : {true, false}) {
    std::filesystem::remove_all(folder / "data");
    server first = server::start(options).value();
    raw_client client(first.port());
    client.greet();
    EXPECT_EQ(create(client, "/first"), errc::ok);
    std::filesystem::remove_all(folder / "data");
    std::optional second = server::start(options).value();
    if (!keeps_running) second.reset();
    first.stop();
    EXPECT_TRUE(first.failure());
    EXPECT_EQ(files("snapshot."), 1U);
  }
}

TEST_F(durable_server, stops_and_changes_no_data_file_if_a_copy_replaces_a_directory) {
  namespace fs = std::filesystem;
  const auto sizes_in = [](const fs::path& directory) {
    std::map<fs::path, std::uintmax_t> sizes;
    for (const auto& file : fs::directory_iterator(directory / "version-2")) {
      const auto name = file.path().filename().string();
      if (!name.starts_with("zkrecipes-undecided.")) sizes[name] = file.file_size();
    }
    return sizes;
  };
  for (const std::string replaced : {"data", "data beside logs", "logs"}) {
    for (const bool writes : {false, true}) {
      SCOPED_TRACE(replaced + (writes ? ", with a write" : ""));
      for (const char* name : {"data", "logs", "old"}) fs::remove_all(folder / name);
      options.data_log_dir = replaced == "data" ? "" : folder / "logs";
      const fs::path directory = folder / replaced.substr(0, 4);
      server one = server::start(options).value();
      fs::copy(directory, folder / "copy", fs::copy_options::recursive);
      fs::rename(directory, folder / "old");
      fs::rename(folder / "copy", directory);
      if (writes && replaced != "data beside logs") {
        EXPECT_EQ(raw_client(one.port()).greet(), 0);
      }
      ASSERT_TRUE(eventually([&] { return one.failure().has_value(); }));
      EXPECT_THAT(one.failure()->message(), HasSubstr(directory.string()));
      one.stop();
      EXPECT_EQ(sizes_in(directory), sizes_in(folder / "old"));
    }
  }
}

TEST_F(durable_server, does_not_override_a_backup_whose_first_log_is_being_copied) {
  server one = server::start(options).value();
  std::filesystem::create_directories(folder / "copy" / "version-2");
  std::ofstream(folder / "copy" / "version-2" / "log.1") << "ZKLG";
  std::filesystem::rename(folder / "data", folder / "old");
  std::filesystem::rename(folder / "copy", folder / "data");
  one.stop();
  EXPECT_TRUE(one.failure());
  EXPECT_EQ(files("snapshot."), 0U);
}

TEST_F(durable_server, loses_no_acknowledged_write_whichever_files_are_deleted_with_the_lock_file) {
  namespace fs = std::filesystem;
  const std::string names[] = {"snapshot.0", "log.1", "log.3"};
  const std::string written[] = {"/0", "/1"};
  const fs::path directory = folder / "data" / "version-2";
  for (unsigned deleted = 0; deleted < 8; ++deleted) {
    SCOPED_TRACE(deleted);
    fs::remove_all(folder / "data");
    for (const auto& path : written) {
      server one = server::start(options).value();
      raw_client client(one.port());
      client.greet();
      EXPECT_EQ(create(client, path), errc::ok);
      if (path == "/0") continue;
      for (unsigned i = 0; i < 3; ++i) ASSERT_TRUE((deleted >> i & 1U) == 0 || fs::remove(directory / names[i]));
      fs::remove(directory / "zkrecipes-lock");
      one.stop();
      EXPECT_TRUE(one.failure());
    }
    EXPECT_EQ(files("snapshot."), 1 - deleted % 2);
    choose(choice::saved_znodes);
    const auto two = server::start(options);
    ASSERT_TRUE(two) << two.error().message();
    raw_client client(two->port());
    client.greet();
    for (const auto& path : written) EXPECT_EQ(exists(client, path), errc::ok) << path;
  }
}

TEST_F(durable_server, does_not_override_a_backup_that_has_a_part_of_its_current_log) {
  std::optional one = server::start(options).value();
  raw_client client(one->port());
  client.greet();
  EXPECT_EQ(create(client, "/saved"), errc::ok);
  std::filesystem::copy(folder / "data", folder / "copy", std::filesystem::copy_options::recursive);
  EXPECT_EQ(create(client, "/later"), errc::ok);
  std::filesystem::rename(folder / "data", folder / "old");
  std::filesystem::rename(folder / "copy", folder / "data");
  one.reset();

  choose(choice::other_files);
  const server two = server::start(options).value();
  raw_client next(two.port());
  next.greet();
  EXPECT_EQ(exists(next, "/saved"), errc::ok);
  EXPECT_EQ(exists(next, "/later"), errc::no_node);
}

TEST_F(durable_server, does_not_mix_its_znodes_with_a_longer_log_that_is_copied_over_its_own) {
  namespace fs = std::filesystem;
  const char* const saved[] = {"/0", "/1", "/2", "/3"};
  {
    const server earlier = server::start(options).value();
    raw_client client(earlier.port());
    client.greet();
    for (const char* path : saved) EXPECT_EQ(create(client, path), errc::ok);
  }
  fs::rename(folder / "data", folder / "backup");
  {
    const server one = server::start(options).value();
    raw_client client(one.port());
    client.greet();
    EXPECT_EQ(create(client, "/live"), errc::ok);
    fs::copy(folder / "backup", folder / "data", fs::copy_options::recursive | fs::copy_options::overwrite_existing);
    client.send(wire::create_request{wire::opcode::create, "/late", "data", open_acl(), 0});
    EXPECT_TRUE(client.is_closed());
  }
  choose(choice::other_files);
  const server two = server::start(options).value();
  raw_client client(two.port());
  client.greet();
  for (const char* path : saved) EXPECT_EQ(exists(client, path), errc::ok) << path;
  EXPECT_EQ(exists(client, "/live"), errc::no_node);
}

TEST_F(durable_server, serves_the_chosen_data_after_a_restore_into_its_directories) {
  namespace fs = std::filesystem;
  options.data_dir = folder / "live/data";
  for (const char* logs : {"live/data", "live/data/", "live/data/../data", "live/link", "live/logs"}) {
    for (const auto which : {choice::saved_znodes, choice::other_files}) {
      SCOPED_TRACE(logs);
      for (const char* name : {"live", "backup"}) fs::remove_all(folder / name);
      fs::create_directory(folder / "live");
      fs::create_directory_symlink("data", folder / "live/link");
      options.data_log_dir = folder / logs;
      {
        const server one = server::start(options).value();
        raw_client client(one.port());
        client.greet();
        EXPECT_EQ(create(client, "/early"), errc::ok);
        fs::copy(folder / "live", folder / "backup", fs::copy_options::recursive | fs::copy_options::skip_symlinks);
        EXPECT_EQ(create(client, "/late"), errc::ok);
        fs::copy(folder / "backup", folder / "live",
                 fs::copy_options::recursive | fs::copy_options::overwrite_existing);
      }
      choose(which);
      const server two = server::start(options).value();
      raw_client client(two.port());
      client.greet();
      EXPECT_EQ(exists(client, "/early"), errc::ok);
      EXPECT_EQ(exists(client, "/late"), which == choice::saved_znodes ? errc::ok : errc::no_node);
    }
  }
}

TEST_F(durable_server, starts_beside_a_snapshot_that_release_0_2_has_saved) {
  server::start(options).value().stop();
  std::filesystem::copy_file(folder / "data/version-2/snapshot.0",
                             folder / "data/version-2/zkrecipes-saved.snapshot.0");
  const server one = server::start(options).value();
  EXPECT_THAT(one.recovery().notes, ::testing::ElementsAre(HasSubstr("zkrecipes-saved.snapshot.0 holds")));
}

TEST_F(durable_server, needs_no_choice_if_only_a_snapshot_could_not_be_written) {
  options.snap_count = 1;
  {
    const server one = server::start(options).value();
    std::ofstream(folder / "data/version-2/zkrecipes-new.snapshot.1") << "is in the way";
    raw_client(one.port()).greet();
    ASSERT_TRUE(eventually([&] { return one.failure().has_value(); }));
  }
  EXPECT_EQ(files("snapshot."), 1U);
  EXPECT_EQ(server::start(options).value().statistics().last_zxid, 1);
}

TEST_F(durable_server, keeps_a_second_server_out_after_its_lock_file_was_deleted) {
  const server one = server::start(options).value();
  std::filesystem::remove(folder / "data" / "version-2" / "zkrecipes-lock");
  const auto two = server::start(options);
  ASSERT_FALSE(two);
  EXPECT_THAT(two.error().message(), HasSubstr("another server is using"));
}

TEST_F(durable_server, frees_its_directory_when_it_is_stopped) {
  server one = server::start(options).value();
  one.stop();
  EXPECT_TRUE(server::start(options));
}

TEST_F(durable_server, has_its_folder_for_itself) {
  const server one = server::start(options).value();
  const auto two = server::start(options);
  ASSERT_FALSE(two);
  EXPECT_THAT(two.error().message(), HasSubstr("another server"));
}

TEST_F(durable_server, makes_snapshots_and_removes_old_files) {
  options.snap_count = 10;
  options.snapshots_kept = 2;
  options.data_log_dir = folder / "logs";
  std::size_t made = 0;
  {
    server one = server::start(options).value();
    raw_client client(one.port());
    client.greet();
    const auto is_there = [&](const std::string& name) {
      return std::filesystem::exists(std::filesystem::path(options.data_dir) / "version-2" / name);
    };
    EXPECT_TRUE(eventually([&] {
      EXPECT_EQ(create(client, "/node-" + std::to_string(made++)), errc::ok);
      return !is_there("snapshot.0") && made >= 50;
    }));
  }
  EXPECT_EQ(files("snapshot."), 2U);
  EXPECT_EQ(files("log."), 0U);
  server two = server::start(options).value();
  EXPECT_LT(two.recovery().transactions, made - 10) << "what the older snapshots held is not read back";
  EXPECT_EQ(two.statistics().nodes, made + 4);
}

TEST_F(durable_server, ends_without_a_word_when_it_cannot_write) {
  std::atomic<int> failures = 0;
  options.on_failure = [&](const error& why) {
    EXPECT_EQ(why.code(), errc::io_error);
    ++failures;
  };
  server one = server::start(options).value();
  // The first log cannot be made any more.
  std::filesystem::remove_all(options.data_dir);
  raw_client client(one.port());
  EXPECT_EQ(client.greet(), 0) << "its session would not have lived on";
  EXPECT_TRUE(client.is_closed());
  EXPECT_TRUE(eventually([&] { return failures == 1; }));
  ASSERT_TRUE(one.failure());
  EXPECT_THAT(one.failure()->message(), HasSubstr("version-2"));
  EXPECT_EQ(one.statistics().connections, 0U);
  one.stop();
  EXPECT_EQ(failures, 1);
}

TEST_F(durable_server, refuses_what_makes_no_sense) {
  const auto code = [](const server_options& given) { return server::start(given).error().code(); };
  server_options bad = options;
  bad.snap_count = 0;
  EXPECT_EQ(code(bad), errc::invalid_argument);
  bad = options;
  bad.snapshots_kept = 0;
  EXPECT_EQ(code(bad), errc::invalid_argument);
  bad = options;
  bad.data_dir.clear();
  bad.data_log_dir = folder;
  EXPECT_EQ(code(bad), errc::invalid_argument);
  bad = options;
  bad.data_dir = "/proc/nowhere";
  EXPECT_EQ(code(bad), errc::io_error);
}

}  // namespace
}  // namespace zkr::testing
