#include "recipes/common/write_machine.hpp"

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

write_machine::write_machine(write_settings settings, std::shared_ptr<receipts> box,
                             std::shared_ptr<write_progress> progress)
    : receipted_machine({settings.recipe, settings.path, settings.path, settings.acl, true}, std::move(box)),
      settings_(std::move(settings)),
      progress_(std::move(progress)) {}

transaction write_machine::writes() {
  transaction all;
  value_at_ = set_at(all, settings_.path, settings_.data, settings_.seen.version);
  value_operations_ = all.operations().size();
  // If the value's znode may be a container, give it a permanent child. Otherwise the server would delete the container, and
  // thus the value, once it has no children. A stat does not show whether a znode is a container. We assume that it is one if
  // it has no data, was never written, and has had children.
  const bool may_be_container =
      settings_.seen.version == 0 && settings_.seen.data_length == 0 && settings_.seen.cversion != 0;
  if (may_be_container) all.create(join_path(settings_.path, "keep-" + uuid()), {}, {.acl = settings_.acl});
  return all;
}

void write_machine::on_applied(const committed& results) {
  progress_->written = results[value_at_].stat;
  if (progress_->written == stat_t{}) {  // the reply was lost
    const auto& receipt = results.back().stat;
    // Others may have written since, so reconstruct the stat that the value had after our transaction.
    progress_->written = settings_.seen;
    progress_->written.version = version_after(settings_.seen.version);
    progress_->written.mzxid = receipt.mzxid;
    progress_->written.mtime = receipt.mtime;
    progress_->written.data_length = static_cast<std::int32_t>(settings_.data.size());
  }
  succeed({emit_written});
}

void write_machine::on_refused(const error& why, std::size_t at) {
  if (at < value_operations_ && why.code() == errc::bad_version) return succeed({emit_beaten});
  if (why.outcome() == outcome::not_applied) return fail(own_error(why));
  if (why.code() != errc::no_node) return fail(interruption(why.code(), why.detail()));
  fail(interruption(why.code(),
                    "the znode was deleted, together with any marker that would show whether the write was applied"));
}

}  // namespace zkr::recipes
