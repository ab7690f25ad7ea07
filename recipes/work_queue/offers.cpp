#include "recipes/work_queue/offers.hpp"

#include <algorithm>
#include <utility>

#include "recipes/common/checksum.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Returns the tasks in an offer's data, or none if their number or size differs from the offer's name.
std::vector<std::string_view> tasks_of(const offer_name& name, std::string_view data) {
  std::vector<std::string_view> all;
  std::size_t bytes = 0;
  while (!data.empty()) {
    const auto space = data.find(' ');
    const auto size = parse_number(data.substr(0, space));
    if (space == std::string_view::npos || !size || std::cmp_greater(*size, data.size() - space - 1)) return {};
    bytes += all.emplace_back(data.substr(space + 1, static_cast<std::size_t>(*size))).size();
    data.remove_prefix(space + 1 + all.back().size());
  }
  if (all.size() != name.tasks || bytes != name.bytes) return {};
  return all;
}

}  // namespace

std::string offer_name::prefix() const {
  return marker + '.' + std::to_string(static_cast<std::uint32_t>(version)) + '.' + std::to_string(tasks) + '.' +
         std::to_string(bytes) + '.' + std::to_string(kind) + '-';
}

std::optional<offer_name> offer_name::parse(std::string_view name) {
  const auto marker = name.substr(0, name.find('.'));
  const auto numbers = numbers_in(name.substr(marker.size()));
  if (numbers.size() != 5) return std::nullopt;
  const auto field = [&numbers](std::size_t i) { return static_cast<std::uint32_t>(numbers[i]); };
  offer_name found{std::string(marker), static_cast<std::int32_t>(field(0)), field(1), field(2), field(3)};
  if (marker.empty() || !name.starts_with(found.prefix())) return std::nullopt;
  return found;
}

std::uint64_t acl_digest(const acl_list& acl) {
  std::vector<std::string> entries;
  for (const auto& one : acl) {
    const auto id = one.scheme == "digest" ? one.id.substr(0, one.id.find(':')) : one.id;
    entries.push_back(std::to_string(one.perms) + ' ' + one.scheme + ' ' + id + '\n');
  }
  std::sort(entries.begin(), entries.end());
  std::string text;
  for (const auto& one : entries) text += one;
  return checksum_of(text) | 1U;
}

std::uint32_t offer_kind(std::uint64_t acl, std::size_t capacity, std::int32_t acl_version) {
  const auto sum =
      checksum_of(std::to_string(acl) + ' ' + std::to_string(capacity) + ' ' + std::to_string(acl_version));
  return static_cast<std::uint32_t>(sum ^ (sum >> 32U));
}

std::string offer_data(const queue_calls& calls) {
  std::string all;
  for (const auto& call : calls) {
    for (const auto& task : call->data) all.append(std::to_string(task.size())).append(1, ' ').append(task);
  }
  return all;
}

transaction permission_probe(const queue_setup& setup) {
  const auto& at = setup.at;
  const create_options persistent{.acl = setup.options.acl};
  const auto trial = at.offers + "/0";
  transaction writes;
  writes.check(at.offers).create(trial, {}, persistent).remove(trial).set(at.tasks, {});
  writes.create(at.task(0), {}, persistent).create(at.task(0), {}, persistent);
  return writes;
}

std::vector<offer> choose_offers(const queue_setup& setup, const std::vector<std::string>& waiting_list,
                                 std::size_t position, std::uint32_t kind) {
  std::vector<offer> chosen;
  std::size_t bytes = 0;
  for (auto i = std::max<std::size_t>(position, 1) - 1; i < waiting_list.size(); ++i) {
    auto name = offer_name::parse(waiting_list[i]);
    if (!name || name->kind != kind) continue;
    const auto more = name->bytes + name->tasks * setup.create_bytes + 2 * setup.remove_bytes + waiting_list[i].size();
    if (bytes + more > most_shared_bytes && !chosen.empty()) break;
    bytes += more;
    chosen.push_back({setup.at.offers + '/' + waiting_list[i], *std::move(name)});
  }
  return chosen;
}

void add_offers(transaction& writes, const queue_setup& setup, const std::vector<offer>& offers, known_tail end) {
  const auto& at = setup.at;
  const auto capacity = setup.options.capacity;
  for (auto one = offers.rbegin(); one != offers.rend(); ++one) {
    if (one->data) writes.remove(one->path);
  }
  std::vector<std::string_view> accepted;
  for (const auto& one : offers) {
    const auto tasks = one.data ? tasks_of(one.name, *one.data) : std::vector<std::string_view>();
    if (tasks.empty() || end.stored + accepted.size() + tasks.size() > capacity) continue;
    set_at(writes, at.marker(one.name.marker), std::to_string(end.next + std::ssize(accepted)), one.name.version);
    accepted.insert(accepted.end(), tasks.begin(), tasks.end());
  }
  if (accepted.empty()) return;
  const tail moved{end.next + std::ssize(accepted), static_cast<std::int64_t>(capacity)};
  set_at(writes, at.tasks, moved.text(), end.version);
  for (const auto task : accepted) writes.create(at.task(end.next++), std::string(task), {.acl = setup.options.acl});
}

}  // namespace zkr::recipes::tasks
