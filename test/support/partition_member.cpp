// partition_member PATH COUNT STANDBYS [checkpoints]: members of a partition group, for test/ensemble/partition_chaos.py and
// bench/partitions. Each member has a client of its own, with the options of the environment (ZKR_SERVERS and so on).
//
// Commands on standard input: `join ID WEIGHT ZONE`, `drain ID` and `restart ID` (leave_for_restart). The program exits at
// the end of its input. It prints these lines, with times in nanoseconds on CLOCK_BOOTTIME:
//
//   joined ID, left ID, failed ID REASON
//   gained ID PARTITION TOKEN TIME VALID_UNTIL CHECKPOINT
//   ended ID PARTITION TOKEN TIME WAS_HELD
//
// With `checkpoints`, it also stores checkpoints of the form TOKEN:SEQUENCE, and prints:
//
//   renewed ID PARTITION TOKEN VALID_UNTIL
//   saved ID PARTITION TOKEN SEQUENCE        once the server has confirmed the checkpoint

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <zkrecipes/recipes/partition_group.hpp>

namespace {

using namespace std::chrono_literals;

template <typename... Words>
void print(const Words&... words) {
  std::ostringstream line;
  ((line << words << ' '), ...);
  // One write for each line: a buffer that exit() flushes at the same time could be written twice.
  const auto text = line.str() + '\n';
  if (::write(STDOUT_FILENO, text.data(), text.size()) < 0) std::_Exit(1);
}

std::int64_t ns(zkr::time_point at) { return at.time_since_epoch().count(); }

class member {
 public:
  member(zkr::partition_group_options options, bool checkpoints)
      : id_(options.id),
        checkpoints_(checkpoints),
        client_(zkr::client::connect(zkr::client_options::from_env().value(), {.timeout = 2min}).value()),
        group_(client_, std::move(options)) {
    group_.async_join({.on_assigned = [this](zkr::partition owned) { gain(std::move(owned)); },
                       .on_revoked = [this](int number) { give_up(number); }},
                      report("joined"), {.timeout = 3min});
  }

  void drain() { group_.async_drain(report("left")); }
  void restart() { group_.async_leave_for_restart(3s, report("left")); }
  void close() { client_.close(); }

  /// Reports renewed leases, and stores the checkpoints of a few partitions.
  void work(int round) {
    const std::scoped_lock lock(mutex_);
    for (auto& [number, one] : owned_) {
      const auto until = one.partition.valid_until();
      if (!one.partition.held()) continue;
      const auto token = one.partition.fencing_token();
      if (std::exchange(one.until, until) != until) print("renewed", id_, number, token, ns(until));
      if ((number + round) % 16 != 0) continue;
      auto checkpoint = next_checkpoint(one);
      one.partition.async_save_checkpoint(
          std::move(checkpoint), [this, number = number, token, sequence = one.sequence](const zkr::result<void>& end) {
            if (end) print("saved", id_, number, token, sequence);
          });
    }
  }

 private:
  struct term {
    zkr::partition partition;
    zkr::time_point until{};
    int sequence = 0;
  };

  static std::string next_checkpoint(term& one) {
    return std::to_string(one.partition.fencing_token()) + ':' + std::to_string(++one.sequence);
  }

  [[nodiscard]] zkr::handler<void> report(const char* success) const {
    return [id = id_, success](const zkr::result<void>& end) {
      // A member that has lost a checkpoint on its way out has left all the same.
      if (end || end.error().code() == zkr::errc::ownership_lost) return print(success, id);
      print("failed", id, end.error().message());
    };
  }

  void gain(zkr::partition owned) {
    const auto now = zkr::boot_clock::now();
    const auto until = owned.valid_until();
    const auto checkpoint = owned.checkpoint();
    const int number = owned.number();
    const std::scoped_lock lock(mutex_);
    print("gained", id_, number, owned.fencing_token(), ns(now), ns(owned.held() ? until : now),
          checkpoint.empty() ? "0:0" : checkpoint);
    owned_[number] = {std::move(owned), until};
  }

  void give_up(int number) {
    const std::scoped_lock lock(mutex_);
    auto one = std::move(owned_.extract(number).mapped());
    const auto now = zkr::boot_clock::now();
    const auto token = one.partition.fencing_token();
    print("ended", id_, number, token, ns(now), one.partition.held());
    const auto session = client_.session().id;
    if (!checkpoints_ || !one.partition.set_checkpoint(next_checkpoint(one))) return;
    one.partition.async_release([this, number, token, session, sequence = one.sequence](const zkr::result<void>& end) {
      // A release also ends with the session. It has stored the checkpoint only if the session has outlived it.
      if (!end) return;
      client_.async_exists("/", [this, number, token, session, sequence](const auto& root) {
        if (root && client_.session().id == session) print("saved", id_, number, token, sequence);
      });
    });
  }

  const std::string id_;
  const bool checkpoints_;
  std::mutex mutex_;
  zkr::client client_;
  std::map<int, term> owned_;  // guarded by mutex_
  zkr::partition_group group_;
};

}  // namespace

int main(int argc, char** argv) try {
  if (argc < 4) return 2;
  const bool checkpoints = argc > 4;
  std::mutex mutex;
  std::map<std::string, std::unique_ptr<member>> members;
  const std::jthread worker([&](const std::stop_token& stop) {
    for (int round = 0; checkpoints && !stop.stop_requested(); ++round) {
      std::this_thread::sleep_for(100ms);
      const std::scoped_lock lock(mutex);
      for (const auto& [id, one] : members) one->work(round);
    }
  });
  for (std::string command, id; std::cin >> command >> id;) {
    const std::scoped_lock lock(mutex);
    if (command == "drain") members.at(id)->drain();
    if (command == "restart") members.at(id)->restart();
    if (command != "join") continue;
    zkr::partition_group_options options{.path = argv[1],
                                         .id = id,
                                         .standbys = std::stoi(argv[3]),
                                         .drain_timeout = std::nullopt,
                                         .id_wait = 2min,
                                         .initial_count = std::stoi(argv[2])};
    std::cin >> options.weight >> options.zone;
    members.emplace(id, std::make_unique<member>(std::move(options), checkpoints));
  }
  for (const auto& [id, one] : members) one->close();
  std::_Exit(0);  // handlers may still refer to the members
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  std::_Exit(1);
}
