#include "zkrecipes/recipes/counter.hpp"

#include "recipes/common/versioned_node.hpp"
#include "recipes/counter/counter_text.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr {
namespace {

using recipes::from_node_data;
using recipes::to_node_data;
using recipes::update_kind;
using recipes::versioned_node;
using recipes::versioned_node_settings;

constexpr std::string_view recipe = "counter";

/// The number to write, std::nullopt if there is no write, or an error.
using next_number = result<std::optional<std::int64_t>>;
using step = unique_function<next_number(std::int64_t now)>;

error does_not_fit(const std::string& path) {
  return error(errc::invalid_argument, recipe, path, "the number does not fit into the counter's format");
}

versioned_node_settings settings_of(counter_options options) {
  auto initial = to_node_data(options.initial, options.format);
  versioned_node_settings all{.recipe = recipe,
                              .path = std::move(options.path),
                              .initial = initial.value_or(std::string()),
                              .acl = std::move(options.acl),
                              .parent_acl = std::move(options.parent_acl),
                              .merges = true};
  if (!initial) all.refusal = does_not_fit(all.path);
  return all;
}

/// Parses the number in a counter's znode.
struct counter_reader {
  std::string path;
  std::string initial;
  counter_format format;

  result<std::int64_t> operator()(const node& seen) const {
    if (seen.data.empty() && seen.stat.version != 0) {
      return error(errc::data_inconsistency, recipe, path,
                   "another client has emptied the znode, so its number is lost; give it a number with set()");
    }
    // An empty znode that was never written counts as a new counter. An operator may have created it in advance, to set its
    // ACL.
    if (const auto number = from_node_data(seen.data.empty() ? initial : seen.data, format)) return *number;
    return error(errc::data_inconsistency, recipe, path,
                 "the znode's data is not a number in the counter's format; give all clients the same format");
  }
};

counter_reader reader_of(const versioned_node& on, counter_format format) {
  return {on.settings().path, on.settings().initial, format};
}

error bad_count(const std::string& path) {
  return error(errc::invalid_argument, recipe, path, "count: must be at least 1");
}

versioned_node::change in_terms_of_nodes(counter_reader read, step how) {
  using change = result<std::optional<std::string>>;
  return [read = std::move(read), how = std::move(how)](const node& seen) mutable -> change {
    const auto now = read(seen);
    if (!now.has_value()) return now.error();
    const auto next = how(*now);
    if (!next.has_value()) return next.error();
    if (!*next) return change(std::nullopt);
    auto data = to_node_data(**next, read.format);
    if (!data) return does_not_fit(read.path);
    return change(std::move(data));
  };
}

step stay() {
  return [](std::int64_t) { return next_number(std::nullopt); };
}

step plus(std::int64_t delta, const std::string& path) {
  if (delta == 0) return stay();
  return [delta, path](std::int64_t now) -> next_number {
    const auto total = recipes::sum(now, delta);
    if (!total) return does_not_fit(path);
    return total;
  };
}

/// Returns a change that sets the counter to `value`. It writes even if the number seems right, because the read may have
/// come from a lagging server. It repairs an emptied znode, but does not overwrite data in another format.
versioned_node::change become(counter_reader read, std::int64_t value) {
  using change = result<std::optional<std::string>>;
  return [read = std::move(read), value](const node& seen) -> change {
    if (const auto now = read(seen); !now.has_value() && !seen.data.empty()) return now.error();
    auto data = to_node_data(value, read.format);
    if (!data) return does_not_fit(read.path);
    return change(std::move(data));
  };
}

/// `*met` receives whether the number was `expected` in the last attempt.
step exchange(std::int64_t expected, std::int64_t next, std::shared_ptr<bool> met) {
  return [expected, next, met = std::move(met)](std::int64_t now) {
    *met = now == expected;
    return next_number(*met ? std::optional(next) : std::nullopt);
  };
}

/// Returns a function that extracts the number from a znode that an update has already parsed or written.
auto number_in(counter_reader read) {
  return [read = std::move(read)](const node& of) { return read(of).value_or(0); };
}

auto block_before(counter_reader read, std::int64_t count) {
  return [number = number_in(std::move(read)), count](const node& of) { return id_block{number(of) - count, count}; };
}

result<void> without_value(const result<node>& answer) { return answer ? result<void>() : answer.error(); }

/// Returns a handler that converts a znode with `value`, and passes the result to `done`.
template <typename T, typename Value>
handler<node> in_terms_of(handler<T> done, Value value) {
  return [done = std::move(done), value = std::move(value)](result<node> answer) mutable {
    done(std::move(answer).transform(value));
  };
}

result<node> run(versioned_node& on, counter_format format, step how, call_options wait,
                 update_kind kind = update_kind::at_most_once) {
  return on.update(in_terms_of_nodes(reader_of(on, format), std::move(how)), kind, std::move(wait));
}

void start(versioned_node& on, counter_format format, step how, handler<node> done, call_options wait,
           update_kind kind = update_kind::at_most_once) {
  on.async_update(in_terms_of_nodes(reader_of(on, format), std::move(how)), kind, std::move(done), std::move(wait));
}

/// Sends a sync before a compare-and-set. If the comparison fails, the call writes nothing, so no version check would reveal
/// that it has read a stale number. The sync shares its round trip with the read that follows.
void catch_up(const versioned_node& on, const call_options& wait) {
  if (!on.why_refused()) operations(on.client()).async_sync(on.settings().path, nullptr, wait);
}

}  // namespace

counter::counter(operations client, counter_options options)
    : client_(client),
      format_(options.format),
      node_(std::make_shared<versioned_node>(std::move(client), settings_of(std::move(options)))) {}

result<std::int64_t> counter::get(call_options wait) {
  return run(*recipes::node_of(node_), format_, stay(), std::move(wait), update_kind::read)
      .transform(number_in(reader_of(*recipes::node_of(node_), format_)));
}

void counter::async_get(handler<std::int64_t> done, call_options wait) {
  start(*recipes::node_of(node_), format_, stay(),
        in_terms_of(std::move(done), number_in(reader_of(*recipes::node_of(node_), format_))), std::move(wait),
        update_kind::read);
}

result<std::int64_t> counter::add(std::int64_t delta, call_options wait) {
  return run(*recipes::node_of(node_), format_, plus(delta, recipes::node_of(node_)->settings().path), std::move(wait))
      .transform(number_in(reader_of(*recipes::node_of(node_), format_)));
}

void counter::async_add(std::int64_t delta, handler<std::int64_t> done, call_options wait) {
  start(*recipes::node_of(node_), format_, plus(delta, recipes::node_of(node_)->settings().path),
        in_terms_of(std::move(done), number_in(reader_of(*recipes::node_of(node_), format_))), std::move(wait));
}

result<id_block> counter::allocate(std::int64_t count, call_options wait) {
  const auto& path = recipes::node_of(node_)->settings().path;
  if (count < 1) return bad_count(path);
  return run(*recipes::node_of(node_), format_, plus(count, path), std::move(wait), update_kind::at_least_once)
      .transform(block_before(reader_of(*recipes::node_of(node_), format_), count));
}

void counter::async_allocate(std::int64_t count, handler<id_block> done, call_options wait) {
  const auto& path = recipes::node_of(node_)->settings().path;
  if (count < 1) {
    return recipes::run_handler(client_, [done = std::move(done), path]() mutable { done(bad_count(path)); });
  }
  start(*recipes::node_of(node_), format_, plus(count, path),
        in_terms_of(std::move(done), block_before(reader_of(*recipes::node_of(node_), format_), count)),
        std::move(wait), update_kind::at_least_once);
}

result<void> counter::set(std::int64_t value, call_options wait) {
  auto& on = *recipes::node_of(node_);
  return without_value(on.update(become(reader_of(on, format_), value), update_kind::at_most_once, std::move(wait)));
}

void counter::async_set(std::int64_t value, handler<void> done, call_options wait) {
  auto answer = [done = std::move(done)](const result<node>& got) mutable { done(without_value(got)); };
  auto& on = *recipes::node_of(node_);
  on.async_update(become(reader_of(on, format_), value), update_kind::at_most_once, std::move(answer), std::move(wait));
}

result<bool> counter::compare_and_set(std::int64_t expected, std::int64_t next, call_options wait) {
  const auto met = std::make_shared<bool>(false);
  catch_up(*recipes::node_of(node_), wait);
  return run(*recipes::node_of(node_), format_, exchange(expected, next, met), std::move(wait))
      .transform([&](const node&) { return *met; });
}

void counter::async_compare_and_set(std::int64_t expected, std::int64_t next, handler<bool> done, call_options wait) {
  const auto met = std::make_shared<bool>(false);
  catch_up(*recipes::node_of(node_), wait);
  start(*recipes::node_of(node_), format_, exchange(expected, next, met),
        in_terms_of(std::move(done), [met](const node&) { return *met; }), std::move(wait));
}

subscription counter::watch(unique_function<void(const counter_change&)> handler) {
  const auto& on = *recipes::node_of(node_);
  auto report = [read = reader_of(on, format_), handler = std::move(handler)](const node_change& now) mutable {
    if (!now.node) return handler({.value = std::nullopt, .problem = now.problem});
    const auto number = read(*now.node);
    if (!number.has_value()) return handler({.value = std::nullopt, .problem = number.error()});
    handler({.value = *number, .problem = now.problem});
  };
  return client_.watch(on.settings().path, std::move(report));
}

}  // namespace zkr
