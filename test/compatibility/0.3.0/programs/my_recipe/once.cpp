#include "my_recipe/once.hpp"

#include <zkrecipes/recipes/run_machine.hpp>

namespace my {
namespace {

using namespace zkr::recipes;

// sample
/// The process that creates the marker znode gets the job. The UUID in the znode identifies it after a lost reply.
class once_machine final : public settled_machine {
 public:
  enum : int { ours = 1, taken };
  explicit once_machine(const std::string& marker) : settled_machine("once", marker) {}

 private:
  void begin() override { create_once({path(), uuid(), {}}, &once_machine::on_created); }

  void on_created(settled<zkr::created> marker) {
    if (marker) return succeed({ours});
    if (marker.is(zkr::errc::node_exists)) return succeed({taken});
    fail(marker.error());
  }
};
// end

// sample run
void run(const zkr::operations& client, const std::string& marker, zkr::handler<bool> done, zkr::call_options wait) {
  run_machine(client, std::make_unique<once_machine>(marker), std::move(done), std::move(wait),
              [](const verdict& end) { return end.said.what == once_machine::ours; });
}
// end

}  // namespace

// sample interface
zkr::result<bool> once::take(zkr::call_options wait) {
  return block_on<bool>(client_, "once", [&](auto done) { run(client_, marker_, std::move(done), wait); });
}

void once::async_take(zkr::handler<bool> done, zkr::call_options wait) {
  run(client_, marker_, on_handlers(client_, std::move(done)), std::move(wait));
}
// end

}  // namespace my
