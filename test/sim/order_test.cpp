#include <algorithm>

#include "client/calls/call_queue.hpp"
#include "sim/one_client.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::testing {
namespace {

/// Asks for more than may be in flight at once, and notes which is answered when.
class many_reads final : public recipes::settled_machine {
 public:
  explicit many_reads(std::vector<std::size_t>& answered) : settled_machine("reads", "/"), answered_(answered) {}

 private:
  static constexpr std::size_t count = zkr::detail::call_queue::max_internal_in_flight + 10;

  void begin() override {
    for (std::size_t i = 0; i < count; ++i) {
      ask(recipes::check_exists{"/"}, [this, i] {
        answered_.push_back(i);
        if (answered_.size() == count) succeed();
      });
    }
  }
  std::vector<std::size_t>& answered_;
};

TEST(sim_order, reads_that_are_repeated_stay_before_requests_that_had_not_left) {
  std::vector<std::size_t> answered;
  one_client at;
  at.world.lose_next_request(at.process);
  ASSERT_TRUE(at.wait<void>(
      [&](auto done) { recipes::run_machine(at.zk, std::make_unique<many_reads>(answered), std::move(done), {}); }));
  EXPECT_EQ(at.zk.session().connection, 2U);
  EXPECT_TRUE(std::is_sorted(answered.begin(), answered.end())) << "the first was " << answered.front();
}

}  // namespace
}  // namespace zkr::testing
