#include "cli/supervisor/descendants.hpp"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <thread>

#include "cli/supervisor/supervisor.hpp"
#include "support/eventually.hpp"

namespace zkr::cli {
namespace {

/// The test process is the subreaper.
class descendants : public ::testing::Test {
 protected:
  void SetUp() override { prctl(PR_SET_CHILD_SUBREAPER, 1); }
  void TearDown() override {
    EXPECT_TRUE(kill_all(best_child_lookup()));
    prctl(PR_SET_CHILD_SUBREAPER, 0);
    signals_.restore();
  }

  static pid_t start_shell(const char* line) {
    const pid_t shell = fork();
    if (shell != 0) return shell;
    execl("/bin/sh", "sh", "-c", line, nullptr);
    _exit(127);
  }

  static bool kill_all(child_lookup lookup) {
    return testing::eventually([lookup] {
      kill_descendants(lookup);
      while (waitpid(-1, nullptr, WNOHANG) > 0) {
      }
      return !has_children();
    });
  }

  static std::vector<process_info> running(const std::string& name, child_lookup lookup = best_child_lookup()) {
    auto found = list_descendants(lookup);
    std::erase_if(found, [&](const process_info& process) { return process.zombie || process.name != name; });
    return found;
  }

  const inherited_signals signals_ = inherited_signals::take_over();
};

TEST_F(descendants, both_lookups_find_and_kill_other_groups_sessions_and_orphans) {
  for (const auto lookup : {best_child_lookup(), child_lookup::scan}) {
    ASSERT_GT(start_shell("timeout 600 sleep 600 & setsid sleep 600 & (setsid sleep 600 &); wait"), 0);
    EXPECT_TRUE(testing::eventually([&] { return running("sleep", lookup).size() == 3; }));
    for (const auto& process : list_descendants(lookup)) EXPECT_NE(process.pid, getpid());
    EXPECT_TRUE(kill_all(lookup));
    EXPECT_TRUE(list_descendants(lookup).empty());
  }
}

TEST_F(descendants, a_process_name_cannot_forge_the_other_fields) {
  const std::string name = "a) Z 1 1 (\n";
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_NAME, name.c_str());
    for (;;) pause();
  }
  ASSERT_TRUE(testing::eventually([&] { return running(name, child_lookup::scan).size() == 1; }));
  EXPECT_EQ(running(name).front().parent, getpid());
}

TEST_F(descendants, a_process_runs_until_its_last_thread_has_exited) {
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_NAME, "threaded");
    std::thread([] {
      for (;;) pause();
    }).detach();
    syscall(SYS_exit, 0);  // This ends only the main thread.
  }
  const auto stat = "/proc/" + std::to_string(child) + "/stat";
  ASSERT_TRUE(testing::eventually([&] { return detail::read_proc_file(stat).find(") Z ") != std::string::npos; }));
  EXPECT_EQ(running("threaded").size(), 1U);
  kill(child, SIGKILL);
  siginfo_t ignored{};
  ASSERT_EQ(waitid(P_PID, static_cast<id_t>(child), &ignored, WEXITED | WNOWAIT), 0);
  const auto exited = read_process(child);
  EXPECT_TRUE(exited && exited->zombie);
}

TEST_F(descendants, a_reused_pid_is_not_signalled) {
  const pid_t shell = start_shell("sleep 600 & wait $! 2>/dev/null");
  ASSERT_TRUE(testing::eventually([&] { return running("sleep").size() == 1; }));
  const auto grandchild = running("sleep").front();
  auto earlier_owner = grandchild;
  --earlier_owner.start_time;
  signal_process(earlier_owner, SIGKILL);
  signal_process(grandchild, SIGTERM);
  int status = 0;
  ASSERT_EQ(waitpid(shell, &status, 0), shell);
  EXPECT_EQ(WEXITSTATUS(status), 128 + SIGTERM);
}

TEST_F(descendants, the_command_dies_with_both_supervising_processes) {
  auto runner = supervisor::start({"sleep", "600"}, signals_);
  ASSERT_TRUE(runner);
  runner->run(no_deadline, {}, {});
  ASSERT_TRUE(testing::eventually([&] { return running("sleep").size() == 1; }));
  const process_info command = running("sleep").front();
  // A stopped reaper cannot react to the death of the supervisor.
  kill(runner->pid(), SIGSTOP);
  ASSERT_EQ(waitpid(runner->pid(), nullptr, WUNTRACED), runner->pid());
  kill(command.parent, SIGKILL);
  kill(runner->pid(), SIGKILL);
  // A listing of descendants can miss a process while it moves to a new parent, so only its exit status is proof.
  int status = 0;
  ASSERT_TRUE(testing::eventually([&] { return waitpid(command.pid, &status, WNOHANG) == command.pid; }));
  EXPECT_EQ(WTERMSIG(status), SIGKILL);
  EXPECT_TRUE(testing::eventually([&] {
    const auto report = runner->read();
    return report && report->what == supervisor::report::kind::unsupervised;
  }));
}

}  // namespace
}  // namespace zkr::cli
