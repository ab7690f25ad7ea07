#include "recipes/config_store/index_recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {
namespace {

/// The complete generations, by the czxid of their first data znode. `generation` is 0 if the UUID contains no number.
using found_generations = std::multimap<std::int64_t, config_entry>;

/// Lists a store's pieces, and reads them one generation at a time.
class recovery_machine final : public settled_machine {
 public:
  recovery_machine(std::string path, bool may_be_new, std::shared_ptr<found_generations> into)
      : settled_machine("config_store", std::move(path)), may_be_new_(may_be_new), into_(std::move(into)) {}

 private:
  /// Lists the pieces after a write barrier. A lagging server could omit a generation, which the repair would then delete.
  void begin() override {
    enter("listing");
    into_->clear();
    unread_.clear();
    fence_off();
    ask_behind(list_children{path()}, &recovery_machine::on_listed);
  }

  void on_listed(settled<child_list> children) {
    if (!children) return fail(own_error(children.error()));
    // If the empty index has been written since we read it, the children may belong to later publications.
    if (may_be_new_ && (children->stat.version != 0 || !shows_publication(children->names))) return succeed();
    for (const auto& name : leftovers(children->names, {})) ++unread_[std::string(uuid_of_part(name))];
    read_next();
  }

  void read_next() {
    if (unread_.empty()) return succeed();
    enter("recovering");
    const auto& [uuid, count] = *unread_.begin();
    pieces_.assign(count, {});
    missing_ = count;
    for (std::size_t i = 0; i < count; ++i) {
      ask(read_node{join_path(path(), part_node(uuid, i))}, [this, i](settled<node> piece) { on_piece(i, piece); });
    }
  }

  void on_piece(std::size_t which, settled<node> piece) {
    if (!piece && !piece.is(errc::no_node)) return fail(piece.error());
    if (piece) {
      pieces_.at(which) = *piece;
      if (--missing_ != 0) return;
      take_generation(unread_.begin()->first);
    }
    unread_.erase(unread_.begin());
    read_next();
  }

  void take_generation(const std::string& uuid) {
    const auto& first = pieces_.front().stat;
    std::string text;
    for (const auto& one : pieces_) text += one.data;
    if ((!text.empty() && !text.ends_with('\n')) || !parse_config(text).has_value()) return;
    into_->emplace(first.czxid, config_entry{generation_in(uuid), uuid, pieces_.size(), text.size(), checksum_of(text),
                                             first.ctime});
  }

  const bool may_be_new_;  // The index is empty and has version 0, as in a new or copied store.
  const std::shared_ptr<found_generations> into_;
  std::map<std::string, std::size_t> unread_;  // the number of pieces, by UUID
  std::vector<node> pieces_;                   // the pieces of the first entry in unread_
  std::size_t missing_ = 0;
};

/// Builds an index in which each generation has a distinct number. Most UUIDs contain the number. Any other generation is
/// numbered one below its successor, or `version` - 1 if it is the newest. That works because each publication raised the
/// index's version by one, and so did the write that destroyed the index.
config_index index_of(const found_generations& found, std::int32_t version) {
  config_index all;
  auto successor = static_cast<std::uint64_t>(std::max(version, 1));
  for (auto one = found.rbegin(); one != found.rend(); ++one) {
    auto& entry = all.entries.emplace_back(one->second);
    if (entry.generation == 0) entry.generation = std::max<std::uint64_t>(successor - 1, 1);
    successor = entry.generation;
  }
  std::stable_sort(all.entries.begin(), all.entries.end(),
                   [](const auto& left, const auto& right) { return left.generation > right.generation; });
  std::uint64_t previous = 0;
  for (auto one = all.entries.rbegin(); one != all.entries.rend(); ++one)
    previous = one->generation = std::max(one->generation, previous + 1);
  return all;
}

}  // namespace

void recover_index(const operations& client, const std::string& path, const node& index, handler<config_index> done,
                   call_options wait) {
  const auto found = std::make_shared<found_generations>();
  auto rebuild = [found, path, version = index.stat.version,
                  is_empty = index.data.empty()](const verdict&) -> result<config_index> {
    if (found->empty() && !is_empty) return error(errc::data_inconsistency, "config_store", path, not_a_config_store);
    return index_of(*found, version);
  };
  run_machine(client, std::make_unique<recovery_machine>(path, index.data.empty() && index.stat.version == 0, found),
              std::move(done), std::move(wait), std::move(rebuild));
}

error overwritten_index(const std::string& path, const config_index& recovered) {
  const auto oldest = recovered.entries.back().generation;
  const auto kept = oldest == recovered.current() ? fmt::format("generation {}", oldest)
                                                  : fmt::format("generations {} to {}", oldest, recovered.current());
  return error(errc::data_inconsistency, "config_store", path,
               "the store's znode was overwritten, but its children still hold " + kept +
                   "; to repair it, roll back to a generation, or replace the whole configuration");
}

}  // namespace zkr::recipes
