// Another client, which changes all data while a sample of the manual runs. samples_test.py describes the test.
//
// The linker's --wrap option connects this file to programs that know nothing of it: it sees each client that they
// connect, and each character or literal that they print. It does nothing unless SAMPLE_CHANGES is set:
//
// - `background`: a thread rewrites all znodes continuously.
// - a number N: from the program's Nth output on, each output waits until all znodes are rewritten, each configuration
//   store has a new generation, and the program's clients have seen these changes.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <sstream>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <typeinfo>
#include <utility>
#include <vector>

#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/tree.hpp"

// The names are those of client::connect and two overloads of operator<<, as the linker sees them.
#define ZKRECIPES_CONNECT_SYMBOL "_ZN3zkr6client7connectENS_14client_optionsENS_12call_optionsE"
#define ZKRECIPES_PRINT_SYMBOL "_ZStlsISt11char_traitsIcEERSt13basic_ostreamIcT_ES5_"
zkr::result<zkr::client> real_connect(zkr::client_options, zkr::call_options) asm("__real_" ZKRECIPES_CONNECT_SYMBOL);
zkr::result<zkr::client> wrap_connect(zkr::client_options, zkr::call_options) asm("__wrap_" ZKRECIPES_CONNECT_SYMBOL);
std::ostream& real_print(std::ostream&, char) asm("__real_" ZKRECIPES_PRINT_SYMBOL "c");
std::ostream& wrap_print(std::ostream&, char) asm("__wrap_" ZKRECIPES_PRINT_SYMBOL "c");
std::ostream& real_print(std::ostream&, const char*) asm("__real_" ZKRECIPES_PRINT_SYMBOL "PKc");
std::ostream& wrap_print(std::ostream&, const char*) asm("__wrap_" ZKRECIPES_PRINT_SYMBOL "PKc");

namespace {

using namespace std::chrono_literals;

class other_client {
 public:
  /// Returns null unless the test asks for changes.
  static other_client* get() {
    static const char* const mode = std::getenv("SAMPLE_CHANGES");
    static auto* const instance = mode != nullptr ? new other_client(mode) : nullptr;  // outlives all that prints
    return instance;
  }

  void follow(const zkr::client& sample, zkr::client_options options) {
    const std::scoped_lock lock(mutex_);
    samples_.push_back(sample);
    if (options_) return;
    options.observer = nullptr;
    options.session_file.clear();  // The sample has locked it.
    options_ = std::move(options);
    if (first_output_ != 0) return;
    change(false);  // connects, so that the sample cannot finish before the thread has begun
    background_ = std::thread([this] { keep_changing(); });
    std::atexit([] {
      get()->exiting_.request_stop();
      get()->background_.join();
    });
  }

  void before_output(const std::ostream& to) {
    // Samples print to the standard streams or to a std::ostringstream. GoogleTest uses a std::stringstream.
    if (first_output_ == 0 || (&to != &std::cout && &to != &std::cerr && typeid(to) != typeid(std::ostringstream)))
      return;
    const std::unique_lock lock(mutex_, std::try_to_lock);  // A handler must not wait for the changes.
    if (!lock || samples_.empty() || zkr::recipes::why_not_block(samples_.front(), "print")) return;
    if (++outputs_ < first_output_) return;
    std::fprintf(stderr, "other client: output %d\n", outputs_);
    change(true);
    for (auto& sample : samples_) catch_up(sample);
  }

 private:
  explicit other_client(std::string_view mode)
      : first_output_(mode == "background" ? 0 : std::stoi(std::string(mode))) {}

  [[nodiscard]] zkr::call_options limit() const { return {.timeout = 2s, .stop = exiting_.get_token()}; }

  void keep_changing() {
    while (!exiting_.stop_requested()) {
      change(false);
      std::this_thread::sleep_for(1ms);  // lets conditional writes succeed now and then
    }
  }

  /// The data stays the same, so that samples can still parse it, but caches replace their copies of it.
  void change(bool publishes) {
    if (!client_) {
      auto connected = real_connect(*options_, limit());
      if (!connected) return;
      client_ = *std::move(connected);
      std::fputs("other client: connected\n", stderr);
    }
    const auto all =
        zkr::read_tree(*client_, "/", {.read = zkr::read_tree_options::content::data, .keep_going = true}, limit());
    if (!all) return;
    for (const auto& one : *all) {
      // A write to a claim or its epoch ends the term, and the controller begins its work only after some seconds.
      if (one.path.starts_with("/zookeeper") || one.path.starts_with("/controller")) continue;
      // It is no fault if the sample was faster, or if an ACL protects the znode.
      (void)client_->set(one.path, one.data, one.stat.version, limit());
      if (!publishes || one.data.empty()) continue;
      zkr::config_store store(*client_, {.path = one.path});
      // Unchanged content gets no new generation, so a key comes and goes.
      if (!store.history(limit())) continue;
      (void)store.publish({{"other.client", "1"}}, {}, limit());
      (void)store.publish({{"other.client", std::nullopt}}, {}, limit());
    }
  }

  /// Gives a client the round trips that it needs to get a notification, read an index, load the content and show it.
  void catch_up(zkr::operations& sample) const {
    for (int round = 0; round < 5 && sample.sync("/", limit()); ++round) {
      const auto handled = std::make_shared<std::promise<void>>();
      const auto done = handled->get_future();
      zkr::recipes::run_handler(sample, [handled] { handled->set_value(); });
      done.wait_for(2s);
    }
  }

  const int first_output_;  // 0 in the background mode
  std::stop_source exiting_;
  std::thread background_;
  std::optional<zkr::client> client_;  // used by the background thread if there is one, and otherwise under mutex_

  std::mutex mutex_;
  std::optional<zkr::client_options> options_;  // of the program's first client; guarded by mutex_, as the next two
  std::vector<zkr::operations> samples_;
  int outputs_ = 0;
};

}  // namespace

zkr::result<zkr::client> wrap_connect(zkr::client_options options, zkr::call_options wait) {
  auto connected = real_connect(options, std::move(wait));
  auto* const other = other_client::get();
  if (other != nullptr && connected && options.start == zkr::start_mode::wait)
    other->follow(*connected, std::move(options));
  return connected;
}

std::ostream& wrap_print(std::ostream& to, char letter) {
  if (auto* const other = other_client::get()) other->before_output(to);
  return real_print(to, letter);
}

std::ostream& wrap_print(std::ostream& to, const char* text) {
  if (auto* const other = other_client::get()) other->before_output(to);
  return real_print(to, text);
}
