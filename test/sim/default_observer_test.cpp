#include "client/dispatch/default_observer.hpp"

#include <algorithm>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// What a client without an observer prints.
namespace zkr::testing::default_observer_test {
namespace {

using namespace std::chrono_literals;
using detail::default_observer;
using ::testing::HasSubstr;
using ::testing::Not;

template <typename Work>
std::string printed_by(Work work) {
  ::testing::internal::CaptureStderr();
  work();
  return ::testing::internal::GetCapturedStderr();
}

std::size_t lines_in(const std::string& text) {
  return static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

void report(const client& zk, const std::string& operation, std::string path, errc code = errc::no_auth) {
  recipes::report_problem(zk, error(code, operation, std::move(path)));
}

TEST(background_errors, of_calls_without_a_handler_are_printed_once) {
  one_client at;
  work_queue queue(at.zk, {.path = "/queue"});
  const auto text = printed_by([&] {
    for (int i = 0; i < 89; ++i) queue.async_put(std::string(5000, 'x'), {});
    at.world.run_for(1s);
  });
  EXPECT_THAT(text, HasSubstr("event=background_error error=too_large"));
  EXPECT_EQ(lines_in(text), 1U) << text;
}

TEST(background_errors, that_go_on_are_printed_once_per_minute_with_the_number_of_omitted_ones) {
  one_client at;
  const auto text = printed_by([&] {
    for (int second = 0; second <= 120; ++second, at.world.run_for(1s)) report(at.zk, "job", "/a");
  });
  EXPECT_EQ(lines_in(text), 5U) << text;
  EXPECT_THAT(text, HasSubstr("event=background_errors_omitted count=59\n"));
}

TEST(background_errors, of_one_job_do_not_hide_those_of_another) {
  one_client at;
  const auto text = printed_by([&] {
    report(at.zk, "job", "/a");
    report(at.zk, "job", "/b");
    report(at.zk, "mutex", "/a");
    report(at.zk, "job", "/a", errc::timed_out);
  });
  EXPECT_EQ(lines_in(text), 4U) << text;
}

TEST(background_errors, with_ever_new_paths_are_limited_and_do_not_hide_another_recipe) {
  one_client at;
  const auto flood = printed_by([&] {
    for (int i = 0; i < 1000; ++i) report(at.zk, "queue", "/task-" + std::to_string(i));
  });
  EXPECT_EQ(lines_in(flood), default_observer::most_lines_per_operation);
  EXPECT_THAT(printed_by([&] { report(at.zk, "job", "/a"); }), HasSubstr("job /a"));
  at.world.run_for(1min);
  EXPECT_THAT(printed_by([&] { report(at.zk, "queue", "/late"); }), HasSubstr("queue /late"));
}

TEST(background_errors, with_ever_new_operations_are_limited_and_counted_at_the_end) {
  const auto text = printed_by([] {
    one_client at;
    for (int i = 0; i < 1000; ++i) report(at.zk, "recipe-" + std::to_string(i), "/a");
  });
  EXPECT_EQ(lines_in(text), default_observer::most_operations + 1);
  EXPECT_THAT(text, HasSubstr("event=background_errors_omitted count=900\n"));
}

TEST(background_errors, are_not_printed_if_the_client_has_an_observer) {
  struct quiet final : observer {};
  one_client at({.observer = std::make_shared<quiet>()});
  EXPECT_THAT(printed_by([&] { report(at.zk, "job", "/a"); }), Not(HasSubstr("job")));
}

}  // namespace
}  // namespace zkr::testing::default_observer_test
