// What foreign clients count and meet with: see small_test.py. Arguments: HOST:PORT, then
//   add FORMAT PATH TIMES             adds 1, so often
//   wait PATH                         waits at a barrier
//   set PATH, lift PATH               a barrier
//   rounds PATH COUNT ROUNDS JOURNAL  goes through double barriers PATH-0, PATH-1, ...
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <iostream>
#include <thread>
#include <zkrecipes/recipes/barrier.hpp>
#include <zkrecipes/recipes/counter.hpp>
#include <zkrecipes/recipes/double_barrier.hpp>

using namespace std::chrono_literals;

namespace {

zkr::counter_format format_of(const std::string& word) {
  if (word == "int32") return zkr::counter_format::int32;
  return word == "text" ? zkr::counter_format::text : zkr::counter_format::int64;
}

void go_through(const zkr::client& client, const std::string& path, int count, int rounds, const char* journal) {
  const auto write = [&](const char* word, int round) {
    std::ofstream(journal, std::ios::app) << std::string(word) + " " + std::to_string(round) + "\n" << std::flush;
  };
  const auto have_all_begun = [&](int round) {
    std::ifstream lines(journal);
    int begun = 0;
    for (std::string line; std::getline(lines, line);) begun += line == "begin " + std::to_string(round) ? 1 : 0;
    return begun == count;
  };
  for (int i = 0; i < rounds; ++i) {
    zkr::double_barrier barrier(
        client, {.path = path + "-" + std::to_string(i), .member_count = count, .id = std::to_string(getpid())});
    write("come", i);
    auto inside = barrier.enter({.timeout = 2min}).value();
    write("begin", i);
    // Curator's enter() waits for ever if another member has left before it lists the members.
    for (int polls = 0; polls < 12'000 && !have_all_begun(i); ++polls) std::this_thread::sleep_for(10ms);
    write("go", i);
    inside.leave({.timeout = 2min}).value();
    write("end", i);
  }
}

}  // namespace

int main(int argc, char** argv) try {
  const std::string what = argc > 3 ? argv[2] : "";
  auto client = zkr::client::connect({.hosts = argv[1], .session_timeout = 8s}).value();
  if (what == "add" && argc == 6) {
    zkr::counter number(client, {.path = argv[4], .format = format_of(argv[3])});
    for (int i = std::stoi(argv[5]); i > 0; --i) number.add(1, {.timeout = 2min}).value();
    return 0;
  }
  zkr::barrier barrier(client, {.path = argv[3]});
  if (what == "wait") {
    std::cout << "waiting" << std::endl;
    barrier.wait({.timeout = 2min}).value();
  } else if (what == "set") {
    barrier.set().value();
  } else if (what == "lift") {
    barrier.lift().value();
  } else if (what == "rounds" && argc == 7) {
    go_through(client, argv[3], std::stoi(argv[4]), std::stoi(argv[5]), argv[6]);
  } else {
    return 2;
  }
  return 0;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
