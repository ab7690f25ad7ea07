// The zkrecipes side of bench/work-queue. Usage: bench_queue HOST:PORT PATH drain|steady DEPTH SECONDS CLIENTS THREADS BATCH
//
// It fills a queue, prints READY, waits for a line, works, and prints the number of finished tasks and the time as JSON.
// `drain` empties the queue. `steady` first puts as many tasks as it then takes, so that the depth stays the same.
// Each client has one work_queue, which its threads share.
#include <fmt/format.h>

#include <atomic>
#include <cmath>
#include <iostream>
#include <thread>

#include "zkrecipes/recipes/work_queue.hpp"

namespace {

using namespace std::chrono_literals;
using bench_clock = std::chrono::steady_clock;

struct workload {
  bool steady = false;
  std::size_t depth = 0;
  std::size_t batch = 0;
  bench_clock::time_point until;
  std::atomic<std::size_t> taken = 0;
  std::atomic<std::size_t> finished = 0;
};

void put_tasks(zkr::work_queue& queue, std::size_t count) {
  for (std::size_t put = 0; put < count; put += 500) {
    (void)queue.put_many(std::vector(std::min<std::size_t>(count - put, 500), std::string(100, 'x'))).value();
  }
}

/// Takes the next batch while the finishes of the previous one are in flight.
void work(zkr::work_queue& queue, workload& all) {
  const auto unfinished = std::make_shared<std::atomic<std::size_t>>(0);
  const auto await_finishes = [&](std::size_t most) {
    for (auto now = unfinished->load(); now > most; now = unfinished->load()) unfinished->wait(now);
  };
  while (bench_clock::now() < all.until) {
    if (all.steady) put_tasks(queue, all.batch);
    const auto before = all.taken.fetch_add(all.batch);
    if (!all.steady && before >= all.depth) break;
    const auto share = all.steady ? all.batch : std::min(all.batch, all.depth - before);
    auto tasks = queue.take_many(share).value();
    if (all.batch == 1) {
      tasks.front().finish().value();
      ++all.finished;
      continue;
    }
    *unfinished += tasks.size();
    for (auto& task : tasks) {
      task.async_finish({}, [unfinished, &all](const zkr::result<void>& done) {
        if (done) ++all.finished;
        --*unfinished;
        unfinished->notify_one();
      });
    }
    await_finishes(all.batch);
  }
  await_finishes(0);
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, argv + argc);
  workload all;
  all.steady = words.at(3) == "steady";
  all.depth = std::stoul(words.at(4));
  all.batch = std::stoul(words.at(8));
  std::vector<zkr::client> clients;
  std::vector<zkr::work_queue> queues;
  for (auto left = std::stoi(words.at(6)); left > 0; --left) {
    clients.push_back(zkr::client::connect({.hosts = words[1], .session_timeout = 30s}).value());
    queues.emplace_back(clients.back(), zkr::work_queue_options{.path = words[2], .capacity = 20'000});
    put_tasks(queues.back(), 1);
    queues.back().take().value().finish().value();
  }
  put_tasks(queues.front(), all.depth);
  std::cout << "READY" << std::endl;
  std::cin.get();

  const auto began = bench_clock::now();
  all.until = began + std::chrono::milliseconds(std::lround(std::stod(words.at(5)) * 1000));
  {
    std::vector<std::jthread> workers;
    for (auto& queue : queues) {
      for (auto left = std::stoi(words.at(7)); left > 0; --left) workers.emplace_back([&] { work(queue, all); });
    }
  }
  const std::chrono::duration<double> took = bench_clock::now() - began;
  std::cout << fmt::format(R"({{"tasks": {}, "seconds": {}}})", all.finished.load(), took.count()) << std::endl;
  std::cin.get();
} catch (const std::exception& why) {
  std::cerr << "bench_queue: " << why.what() << '\n';
  return 1;
}
