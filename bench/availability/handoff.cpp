// The candidates of bench/handoff. They connect to the servers in ZKR_SERVERS.
//
// `bench_handoff service PATH` is a service with one primary. It prints a line when its term begins.
//
// `bench_handoff group PATH` runs candidates with a session and a thread each. Their IDs count from 0. Each line of its
// standard input is a command, which it answers with one number:
//
//   join [PRIORITY]  Add a candidate at the back of the queue. Prints its ID.
//   pause, resume    Call that function. Prints the time of the call in ns.
//   handoff ID       Hand off to that candidate. Prints the time of the call in ns.
//   id POSITION      Print the ID of the candidate at that position, where 0 is the leader.
//   await LENGTH     Wait until the queue has at least that length. Prints the length.
//   stop             Make the leader resign and close its session. Prints the number of terms so far.
//   crash            The same without resigning, as when the companion closes the session of a dead process.
//   term NUMBER      Wait for that term, counted from 0. Prints when it began, in ns on CLOCK_MONOTONIC.
//   go_on CALLS      Call go_on() that often in the current term. Prints the time per call in ns.
//   slot1 CALLS      The same for grant_slot::get().
//   slot8 CALLS      The same, with the calls spread over 8 threads. Prints the elapsed time per call in ns.
#include <fmt/format.h>

#include <atomic>
#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <mutex>
#include <sstream>
#include <thread>
#include <vector>

#include "zkrecipes/grant_slot.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/service.hpp"

namespace {

using namespace std::chrono_literals;
using bench_clock = std::chrono::steady_clock;
using nanoseconds = std::chrono::duration<double, std::nano>;

constexpr auto time_limit = 60s;

std::string server_list() {
  const char* hosts = std::getenv("ZKR_SERVERS");
  if (hosts == nullptr) throw std::invalid_argument("ZKR_SERVERS is not set");
  return hosts;
}

/// The long session keeps lease renewals out of the counts.
zkr::client connect() { return zkr::client::connect({.hosts = server_list(), .session_timeout = 10min}).value(); }

template <typename Call>
double time_of(Call call) {
  const auto began = bench_clock::now();
  call();
  return nanoseconds(bench_clock::now() - began).count();
}

class group {
 public:
  explicit group(std::string path) : path_(std::move(path)), election_(client_, {.path = path_}) {}
  /// The last candidate leaves first, so that its departure wakes no other.
  ~group() {
    while (!candidates_.empty()) candidates_.pop_back();
  }

  double obey(const std::string& command, std::optional<int> number) {
    if (command == "join") return join(number);
    if (command == "pause") return time_of([&] { (void)election_.pause(10min).value(); });
    if (command == "resume") return time_of([&] { election_.resume({.timeout = time_limit}).value(); });
    if (command == "stop" || command == "crash") return remove_leader(command == "crash");
    if (!number) throw std::invalid_argument("unknown command, or its number is missing: " + command);
    if (command == "id") return std::stod(id_at(*number));
    if (command == "await") return await_length(*number);
    if (command == "term") return start_of_term(static_cast<std::size_t>(*number));
    if (command == "go_on") return time_go_on(*number);
    if (command == "slot1" || command == "slot8") return time_slot(*number, command == "slot1" ? 1 : 8);
    if (command != "handoff") throw std::invalid_argument("unknown command: " + command);
    return time_of([&] { (void)election_.hand_off(std::to_string(*number), {.timeout = time_limit}).value(); });
  }

 private:
  struct candidate {
    zkr::client client = connect();
    std::jthread thread = {};
  };

  std::int32_t queue_length() {
    const auto parent = client_.exists(path_);
    return !parent && parent.error().code() == zkr::errc::no_node ? 0 : parent.value().num_children;
  }

  std::int32_t await_length(std::int32_t least) {
    for (const auto until = bench_clock::now() + time_limit; bench_clock::now() < until;) {
      if (const auto length = queue_length(); length >= least) return length;
      std::this_thread::sleep_for(200us);
    }
    throw std::runtime_error("a candidate has not joined");
  }

  std::string id_at(int position) { return election_.participants().value().at(static_cast<std::size_t>(position)).id; }

  double join(std::optional<int> priority) {
    const auto before = queue_length();
    const auto id = candidates_.size();
    auto& added = candidates_.emplace_back();
    added.thread = std::jthread([this, &added, id, priority](const std::stop_token& stop) {
      zkr::leader_election election(added.client, {.path = path_, .id = std::to_string(id), .priority = priority});
      (void)election.run([&](zkr::leadership& lead) { serve(added, lead); }, {.stop = stop});
    });
    await_length(before + 1);
    return static_cast<double>(id);
  }

  void serve(candidate& own, zkr::leadership& lead) {
    const auto began = bench_clock::now();
    std::unique_lock lock(mutex_);
    terms_.push_back(began);
    leader_ = &own;
    lead_ = &lead;
    lock.unlock();
    term_began_.notify_all();
    while (lead.go_on(200ms)) continue;
    lock.lock();
    if (lead_ == &lead) lead_ = nullptr;
  }

  template <typename Condition>
  std::unique_lock<std::mutex> await(Condition is_met) {
    std::unique_lock lock(mutex_);
    if (!term_began_.wait_for(lock, time_limit, is_met)) throw std::runtime_error("no candidate has become the leader");
    return lock;
  }

  double start_of_term(std::size_t number) {
    const auto lock = await([&] { return terms_.size() > number; });
    return nanoseconds(terms_[number].time_since_epoch()).count();
  }

  double remove_leader(bool crashes) {
    auto lock = await([&] { return lead_ != nullptr; });
    auto& leader = *leader_;
    const auto terms = terms_.size();
    lock.unlock();
    if (crashes) (void)leader.client.close();
    leader.thread = {};
    (void)leader.client.close();
    return static_cast<double>(terms);
  }

  double time_go_on(int calls) {
    const auto lock = await([&] { return lead_ != nullptr; });
    const auto total = time_of([&] {
      for (int left = calls; left > 0; --left) {
        if (!lead_->go_on()) throw std::runtime_error("the term has ended during the measurement");
      }
    });
    return total / calls;
  }

  double time_slot(int calls, int threads) {
    const auto lock = await([&] { return lead_ != nullptr; });
    zkr::grant_slot slot;
    slot.set(*lead_);
    const int share = calls / threads + 1;
    std::atomic<bool> was_empty = false;
    const auto call = [&] {
      for (int left = share; left > 0; --left) {
        if (!slot.get()) was_empty = true;
      }
    };
    const auto total = time_of([&] {
      std::vector<std::jthread> callers(static_cast<std::size_t>(threads));
      for (auto& one : callers) one = std::jthread(call);
    });
    if (was_empty) throw std::runtime_error("the term has ended during the measurement");
    return total / share / threads;
  }

  std::string path_;
  zkr::client client_ = connect();
  zkr::leader_election election_;
  std::mutex mutex_;
  std::condition_variable term_began_;
  std::vector<bench_clock::time_point> terms_;
  candidate* leader_ = nullptr;
  const zkr::leadership* lead_ = nullptr;  ///< Null between terms.
  std::deque<candidate> candidates_;
};

int serve_as_primary(const std::string& path) {
  return zkr::run_service([&](const std::stop_token& stop) {
    auto client = zkr::client::connect({.hosts = server_list()}, {.stop = stop}).value();
    zkr::leader_election election(client, {.path = path, .id = "service"});
    const auto term = [](zkr::leadership& lead) {
      std::cout << "leading" << std::endl;
      while (lead.go_on(200ms)) continue;
    };
    return election.run(term, {.stop = stop});
  });
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() != 3 || (words[1] != "service" && words[1] != "group")) {
    std::cerr << "usage: bench_handoff service|group PATH\n";
    return 2;
  }
  if (words[1] == "service") return serve_as_primary(words[2]);
  group all(words[2]);
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream fields(line);
    std::string command;
    int number = 0;
    const bool has_number = static_cast<bool>(fields >> command >> number);
    std::cout << fmt::format("{}", all.obey(command, has_number ? std::optional(number) : std::nullopt)) << std::endl;
  }
} catch (const std::exception& why) {
  std::cerr << "bench_handoff: " << why.what() << '\n';
  return 1;
}
