// The library's worker in test/ensemble/queue_chaos.py. Usage: queue_worker HOSTS PATH SESSION_TIMEOUT_MS
#include <iostream>
#include <thread>

#include "zkrecipes/recipes/work_queue.hpp"

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, argv + argc);
  const std::chrono::milliseconds session_timeout(std::stoi(words.at(3)));
  const auto client = zkr::client::connect({.hosts = words[1], .session_timeout = session_timeout},
                                           {.timeout = std::chrono::minutes(1)})
                          .value();
  zkr::work_queue queue(client, {.path = words[2], .max_attempts = 1000, .retry_delay = {}});
  for (;;) {
    auto tasks = queue.take_many(8).value();
    for (auto& task : tasks) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));  // the work
      zkr::transaction writes;
      writes.create(
          "/done/" + std::to_string(task.id() % 10) + '/' + task.data() + '-' + std::to_string(task.attempt()) + '-',
          {}, {.mode = zkr::create_mode::persistent_sequential});
      (void)task.finish(std::move(writes));
    }
  }
} catch (const std::exception& why) {
  std::cerr << "queue_worker: " << why.what() << '\n';
  return 1;
}
