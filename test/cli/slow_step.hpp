// The work that service_test.py puts into the guide's primary: a child process works for 3 s, and is then stopped.
#pragma once

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <iostream>
#include <string>
#include <thread>

inline void slow_step() {
  std::string program = "cat";  // It waits for its standard input.
  std::array<char*, 2> words{program.data(), nullptr};
  pid_t child = 0;
  if (posix_spawnp(&child, words[0], nullptr, nullptr, words.data(), environ) != 0) return;
  std::cout << "the step begins" << std::endl;
  std::this_thread::sleep_for(std::chrono::seconds(3));
  kill(child, SIGTERM);
  int status = 0;
  waitpid(child, &status, 0);
  std::cout << "the child has ended by signal " << WTERMSIG(status) << std::endl;
}
