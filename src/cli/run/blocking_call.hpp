#pragma once

#include <thread>

#include "cli/common/exit_status.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/run/holder.hpp"

namespace zkr::cli {

/// Makes one blocking call on a thread, while the loop handles signals, and reports what the tool is waiting for.
class blocking_call final : public command_loop {
 public:
  /// Returns the tool's exit status.
  using function = std::function<int(client&, const call_options&)>;
  using command_loop::loop_options;

  /// @param path  The path of the recipe.
  blocking_call(const connection_settings& connection, loop_options options, std::string path, function call)
      : command_loop(connection, std::move(options)), path_(std::move(path)), call_(std::move(call)) {}

 private:
  int begin() override {
    thread_ = std::jthread([this, post = poster(), wait = remaining_wait()] {
      post([this, status = call_(client_, wait)] { status_ = status; });
    });
    return exit_status::ok;
  }
  bool release() override { return false; }
  void on_background_error(const error& problem) override {
    if (!concerns_other_child(problem, path_) || connection_.verbose) command_loop::on_background_error(problem);
  }

  const std::string path_;
  const function call_;
  std::jthread thread_;
};

}  // namespace zkr::cli
