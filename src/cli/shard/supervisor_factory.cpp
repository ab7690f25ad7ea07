#include "cli/shard/supervisor_factory.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "cli/common/text.hpp"
#include "cli/supervisor/reaper_process.hpp"
#include "cli/supervisor/supervisor_messages.hpp"

namespace zkr::cli {
namespace {

/// A message of one byte that carries one descriptor.
class descriptor_message {
 public:
  descriptor_message() {
    header_.msg_iov = &part_;
    header_.msg_iovlen = 1;
    header_.msg_control = control_.data();
    header_.msg_controllen = sizeof control_;
  }
  descriptor_message(const descriptor_message&) = delete;
  descriptor_message& operator=(const descriptor_message&) = delete;
  ~descriptor_message() = default;

  bool send(int socket, int fd) {
    cmsghdr* const rights = CMSG_FIRSTHDR(&header_);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(sizeof fd);
    std::memcpy(CMSG_DATA(rights), &fd, sizeof fd);
    return sendmsg(socket, &header_, MSG_NOSIGNAL) == 1;
  }

  /// @return false if the peer has exited. `fd` stays empty if this process has too many open files.
  bool receive(int socket, detail::descriptor& fd) {
    if (recvmsg(socket, &header_, MSG_CMSG_CLOEXEC) != 1) return false;
    if (const cmsghdr* const rights = CMSG_FIRSTHDR(&header_); rights && rights->cmsg_len == CMSG_LEN(sizeof(int))) {
      int received = -1;
      std::memcpy(&received, CMSG_DATA(rights), sizeof received);
      fd = detail::descriptor(received);
    }
    return true;
  }

 private:
  char byte_ = 0;
  iovec part_{&byte_, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control_{};
  msghdr header_{};
};

class factory_loop {
 public:
  factory_loop(detail::descriptor requests, detail::descriptor all_clear, const command_spec& command)
      : requests_(std::move(requests)), all_clear_(std::move(all_clear)), command_(command) {}

  void run() {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, nullptr);
    setpgid(0, 0);  // a SIGKILL for the tool's group must not reach us
    prctl(PR_SET_NAME, "zkr-factory");
    sigemptyset(&all);
    sigaddset(&all, SIGCHLD);
    child_signals_ = detail::descriptor(signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK));
    while (requests_.get() >= 0 || !reapers_.empty()) {
      std::vector<pollfd> polled;
      polled.reserve(reapers_.size() + 2);
      for (const auto& one : reapers_) polled.push_back({one.all_clear.get(), POLLIN, 0});
      polled.push_back({child_signals_.get(), POLLIN, 0});
      polled.push_back({requests_.get(), POLLIN, 0});
      if (poll(polled.data(), polled.size(), -1) < 0 && errno != EINTR) _exit(1);
      resume_stopped_reapers();
      for (auto i = reapers_.size(); i-- > 0;) {
        if (polled[i].revents != 0) read_report(i);
      }
      if (polled.back().revents != 0) serve_request();
    }
    if (!unsupervised_) report_all_clear(all_clear_.get());
  }

 private:
  struct reaper {
    pid_t pid = 0;
    detail::descriptor all_clear;
    bool is_clear = false;
  };

  /// Sends SIGCONT to every stopped reaper (the parent process of a supervisor). A stopped supervisor would let its command
  /// outlive the lease, and only a running reaper resumes such a supervisor.
  void resume_stopped_reapers() const {
    for (signalfd_siginfo info{}; ::read(child_signals_.get(), &info, sizeof info) > 0;) {
    }
    for (siginfo_t child{}; waitid(P_ALL, 0, &child, WSTOPPED | WNOHANG) == 0 && child.si_pid != 0; child = {}) {
      ::kill(child.si_pid, SIGCONT);
    }
  }

  void read_report(std::size_t index) {
    auto& one = reapers_[index];
    if (char byte = 0; ::read(one.all_clear.get(), &byte, 1) == 1) {
      one.is_clear = true;
      return;
    }
    unsupervised_ |= !one.is_clear;  // the reaper and its supervisor were both killed
    waitpid(one.pid, nullptr, 0);
    reapers_.erase(reapers_.begin() + static_cast<std::ptrdiff_t>(index));
  }

  void serve_request() {
    detail::descriptor socket;
    if (!descriptor_message().receive(requests_.get(), socket)) return requests_.reset();
    int ends[2] = {-1, -1};
    const bool has_pipe = socket.get() >= 0 && pipe2(ends, O_CLOEXEC) == 0;
    detail::descriptor reader(ends[0]);
    const detail::descriptor writer(ends[1]);
    const pid_t pid = has_pipe ? fork() : -1;
    if (pid == 0) {
      requests_.reset();
      all_clear_.reset();
      child_signals_.reset();
      reapers_.clear();
      reader.reset();
      run_reaper(std::move(socket), writer.get(), command_);
    }
    if (pid > 0) return reapers_.push_back({.pid = pid, .all_clear = std::move(reader)});
    print_message("cannot start a supervisor process: {}", std::strerror(socket.get() < 0 ? EMFILE : errno));
    if (socket.get() >= 0) notify_tool(socket.get(), {.what = from_supervisor::kind::vanished});
  }

  detail::descriptor requests_;
  detail::descriptor all_clear_;
  detail::descriptor child_signals_;
  const command_spec& command_;
  std::vector<reaper> reapers_;
  bool unsupervised_ = false;
};

}  // namespace

result<supervisor_factory> supervisor_factory::start(const command_spec& command,
                                                     const std::function<void()>& clean_up) {
  auto process = supervising_child::start([&](detail::descriptor requests, detail::descriptor all_clear) {
    factory_loop(std::move(requests), std::move(all_clear), command).run();
    clean_up();
  });
  if (!process) return process.error();
  return supervisor_factory(std::move(*process));
}

result<supervisor> supervisor_factory::new_supervisor() const {
  auto sockets = packet_socket_pair();
  if (!sockets) return sockets.error();
  process_.resume();
  if (!descriptor_message().send(process_.socket(), sockets->second.get())) {
    return error(errc::io_error, "start a supervisor", {}, std::strerror(errno));
  }
  return supervisor(std::move(sockets->first), command_kind::detached);
}

}  // namespace zkr::cli
