#include "zkrecipes/recipes/leadership.hpp"

#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/turn.hpp"

namespace zkr {

std::int64_t leadership::epoch() const noexcept { return detail::epoch_of(*this); }

result<void> leadership::set_data(std::string data, call_options wait) {
  if (!held()) return error(errc::ownership_lost, "set_data", path());
  return recipes::block_on<void>(client(), "set_data", [&](handler<void> done) {
    detail::async_set_payload(*this, std::move(data), std::move(done), std::move(wait));
  });
}

void leadership::async_set_data(std::string data, handler<void> done, call_options wait) {
  if (!done) done = [](const result<void>&) {};
  detail::async_set_payload(*this, std::move(data), recipes::on_handlers(client(), std::move(done)), std::move(wait));
}

}  // namespace zkr
