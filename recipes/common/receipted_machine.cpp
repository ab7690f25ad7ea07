#include "recipes/common/receipted_machine.hpp"

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

receipted_machine::receipted_machine(receipt_settings at, std::shared_ptr<receipts> box)
    : settled_machine(at.recipe, at.path), at_(std::move(at)), box_(std::move(box)) {}

void receipted_machine::begin() {
  enter("writing");
  receipt_ = box_->take(session_id());
  attempt();
}

void receipted_machine::attempt() {
  if (is_over()) return end();
  auto all = writes();
  receipt_at_ = all.operations().size();
  if (receipt_) {
    all.set(receipt_->path, {}, receipt_->stat.version);
  } else {
    if (fresh_.empty()) fresh_ = join_path(at_.directory, "receipt-" + uuid());
    all.create_with_stat(fresh_, {}, {.mode = create_mode::ephemeral, .acl = at_.acl});
  }
  writing_ = true;
  commit_once(std::move(all), &receipted_machine::on_committed, receipt_ ? receipt_->stat : stat_t{});
}

void receipted_machine::on_committed(settled<committed> results) {
  // A receipt (marker znode) cannot be reused while a delayed copy of this transaction may still write to it.
  writing_ = !results && results.error().outcome() == outcome::unknown;
  if (writing_ && !results.is(errc::no_node)) {
    const bool is_still_ours = receipt_ && !results.is(errc::connection_loss);
    if (is_still_ours && !receipt_->stays) discard(receipt_->path);
    if (!results.error().failed_operation())
      return fail(interruption(results.error().code(), results.error().detail()));
  }
  if (results) {
    if (!receipt_) receipt_ = receipt{fresh_, {}, may_commit_late() && !at_.raises_version};
    receipt_->stat = results->at(receipt_at_).stat;
    return on_applied(*results);
  }
  const auto at = results.error().failed_operation().value_or(0);
  const bool outdated = results.is(errc::bad_version) || results.is(errc::no_node);
  if (at != receipt_at_ || !receipt_ || !outdated || writing_) return on_refused(results.error(), at);
  receipt_.reset();  // Another client has deleted or changed it.
  attempt();
}

void receipted_machine::on_end() {
  if (receipt_ && !writing_) box_->put_back(*std::move(receipt_));
}

}  // namespace zkr::recipes
