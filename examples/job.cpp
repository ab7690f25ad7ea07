// job: copies files under a lock, and exits with 0 only if it has copied all of them. It connects to ZKR_SERVERS. See
// docs/getting_started/job.md.
#include <array>
#include <chrono>
#include <iostream>
#include <string_view>
#include <thread>
#include <zkrecipes/recipes/mutex.hpp>
#include <zkrecipes/service.hpp>

namespace {

constexpr std::array<std::string_view, 3> files{"customers", "orders", "stock"};

// Put your own work here.
void copy(std::string_view file) {
  std::cout << "copying " << file << std::endl;
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
}

}  // namespace

// sample
int main() {
  return zkr::run_job([](const std::stop_token& stop) {  // SIGTERM fires `stop`
    auto client = zkr::client::connect(zkr::client_options::from_env().value(), {.stop = stop}).value();
    const auto work = [](zkr::held_lock& lock) {
      for (const auto file : files) {
        if (!lock.go_on()) return zkr::work_outcome::stopped;
        copy(file);
      }
      return zkr::work_outcome::done;
    };
    return zkr::mutex(client, {.path = "/jobs/backup"}).run(work, {.stop = stop});
  });
}
// end
