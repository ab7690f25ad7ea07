#include "recipes/config_store/publish_machine.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

publish_machine::publish_machine(publish_settings settings, std::shared_ptr<publish_progress> progress,
                                 std::shared_ptr<void> open)
    : settled_machine("config_store", settings.path),
      settings_(std::move(settings)),
      progress_(std::move(progress)),
      open_(std::move(open)) {}

// ---- writing --------------------------------------------------------------------------------------------------------

void publish_machine::begin() {
  if (!entry_.uuid.empty()) return clear();  // Find out whether the previous session has written the index.
  entry_.generation = settings_.seen.current() + 1;
  entry_.uuid = numbered_uuid(uuid(), entry_.generation);
  entry_.parts = settings_.parts.size();
  std::string text;
  for (const auto& part : settings_.parts) text += part;
  entry_.bytes = text.size();
  entry_.checksum = checksum_of(text);
  enter("uploading");
  uploading_ = true;
  unanswered_ = settings_.parts.size() + 1;
  transaction first;
  first.create(mark(), {}, {.mode = create_mode::ephemeral, .acl = settings_.acl});
  first.create(below(part_node(entry_.uuid, 0)), settings_.parts.front(), {.acl = settings_.acl});
  // If the reply is lost, start again with a new UUID. A delayed copy of this transaction could otherwise recreate our
  // marker znode after clear() has deleted it.
  send_write<operation>(commit{std::move(first)}, late_copy::use_new_name(mark()), &publish_machine::on_uploaded,
                        [this] {
                          entry_.uuid.clear();
                          begin();
                        });
  ask_behind(check_exists{path()}, &publish_machine::on_marked);
}

/// Checks by its czxid that the index is still the znode that we have read. A recreated index could have the same version,
/// which our later write would not notice. From now on the index cannot be deleted, because our marker znode is its child.
///
/// We send the remaining data znodes only after this reply. If the server throttled the marker's create, they could otherwise
/// be created first. Other publishers would then delete them, because they have no marker.
void publish_machine::on_marked(settled<stat_t> index) {
  if (!index || index->czxid != settings_.seen_stat.czxid) {
    index ? conclude({emit_beaten}) : failed(own_error(index.error()));
    return clear();
  }
  for (std::size_t part = 1; part < settings_.parts.size(); ++part) {
    send_write<operation>(
        create_node{below(part_node(entry_.uuid, part)), settings_.parts[part], {.acl = settings_.acl}},
        late_copy::accepted("It can leave an unused part, which the next publication deletes."),
        &publish_machine::on_uploaded);
  }
  count_upload();
}

void publish_machine::on_uploaded(settled<reply_value> made) {
  if (!made && !made.is(errc::node_exists)) {  // An existing znode is ours, because the name is unique.
    failed(own_error(made.error()));
    return clear();
  }
  count_upload();
}

void publish_machine::count_upload() {
  if (--unanswered_ == 0) switch_over();
}

void publish_machine::switch_over() {
  enter("switching");
  uploading_ = false;
  const auto next = with_next(settings_.seen, settings_.seen_stat.mtime, entry_, settings_.history);
  transaction both;
  set_at(both, settings_.path, to_text(next), settings_.seen_stat.version);
  both.remove(mark());
  may_have_written();
  // After a lost reply, clear() deletes the marker znode, which makes a delayed copy of this transaction fail.
  send_write(commit{std::move(both)}, late_copy::use_new_name(mark()), &publish_machine::on_switched,
             &publish_machine::clear);
}

void publish_machine::on_switched(settled<committed> switched) {
  if (switched) {
    published();
  } else if (switched.is(errc::bad_version)) {
    conclude({emit_beaten});
    return withdraw();
  } else if (switched.is(errc::no_node) && switched.error().failed_operation() != 0U) {
    failed(own_error(errc::ownership_lost, "another client deleted the publisher's marker znode"));
  } else {
    failed(own_error(switched.error()));
  }
  clear();
}

/// Deletes our own parts after another publisher has won. No index has ever named them. The full cleanup is left to the
/// winner, because otherwise every loser would try to delete the parts of all the other losers.
void publish_machine::withdraw() {
  enter("withdrawing");
  transaction own;
  for (std::size_t part = 0; part < settings_.parts.size(); ++part) own.remove(below(part_node(entry_.uuid, part)));
  own.remove(mark());
  send_write(
      commit{std::move(own)}, late_copy::use_new_name(mark()),
      [this](settled<committed> removed) { removed ? end() : clear(); }, &publish_machine::clear);
}

/// Only the upload can be cancelled. Once the write of the index has been sent, the machine waits for its outcome.
void publish_machine::on_cancel() {
  if (!uploading_) return;
  failed(*blamed());
  clear();
}

void publish_machine::on_session_over() {
  if (uploading_) failed(own_error(errc::session_lost));
  if (has_concluded()) end();  // The marker expires with the session, and the next publication deletes the parts.
}

// ---- resolving the outcome and cleaning up --------------------------------------------------------------------------

/// Deletes our marker znode, after which our write of the index can no longer be applied. Then it reads the index after a
/// write barrier, to find out whether that write was applied.
void publish_machine::clear() {
  enter("clearing");
  uploading_ = false;
  refused_.reset();
  const auto note = [this](settled<reply_value> answer) {
    if (!answer && !answer.is(errc::no_node)) refused_ = answer.error();
  };
  send_write<operation>(remove_node{mark()}, late_copy::use_new_name(mark()), note);
  ask_behind(read_operation(fence{path()}), note);
  // List before reading the index, so that a generation published between the two requests is in the index.
  ask_behind(list_children{path()}, [this](settled<child_list> children) {
    if (children) children_ = children->names;
    if (!children) refused_ = children.error();
  });
  ask_behind(read_node{path()}, &publish_machine::on_index);
}

void publish_machine::on_index(settled<node> index) {
  if (!index) refused_ = index.error();
  if (refused_) {
    failed(interruption(refused_->code(), refused_->detail()));
    return end();
  }
  if (!has_concluded()) judge(*index);
  if (std::ranges::any_of(children_, is_publisher_node)) act(emit_action{.what = emit_notice});
  // If the index is damaged, the data znodes are the only record of the history.
  const auto now = intact_index(*index);
  auto names = leftovers(children_, now.value_or(config_index()));
  // If the index is damaged, delete only our own data znodes, and only if the index has certainly never named them. If we
  // left them, a later repair of the index would mistake them for a published generation.
  const bool unused = index->stat.mzxid == settings_.seen_stat.mzxid || index->stat.czxid != settings_.seen_stat.czxid;
  if (!now) std::erase_if(names, [&](const auto& name) { return !unused || uuid_of_part(name) != entry_.uuid; });
  unanswered_ = names.size();
  for (const auto& name : names) {
    // Delete the part only if the index is unchanged. The servers may be restored from a backup before this request arrives,
    // and the restored index may need the part.
    transaction unless_changed;
    unless_changed.check(path(), index->stat.version).remove(below(name));
    send_write(commit{std::move(unless_changed)}, late_copy::use_new_name(below(name)),
               [this](settled<committed> removed) {
                 if (removed.is(errc::bad_version)) return clear();
                 if (--unanswered_ == 0) end();
               });
  }
  if (names.empty()) end();
}

void publish_machine::judge(const node& index) {
  const auto now = parse_index(index.data);
  const bool awaits_repair =
      !now && index.stat.mzxid == settings_.seen_stat.mzxid && index.stat.version == settings_.seen_stat.version;
  if (awaits_repair) return failed(own_error(errc::connection_loss));
  if (!now || index.stat.czxid != settings_.seen_stat.czxid) {
    return failed(interruption(errc::connection_loss, "the index znode was deleted or overwritten"));
  }
  if (now->find_publication(entry_.uuid) != nullptr) return published();
  if (now->current() < entry_.generation) return failed(own_error(errc::connection_loss));
  if (now->find(entry_.generation) != nullptr) return conclude({emit_beaten});
  failed(interruption(errc::connection_loss, "the generation is no longer in the store's history"));
}

void publish_machine::published() {
  progress_->entry = entry_;
  conclude({emit_published});
}

/// Reports the failure to the caller immediately, without waiting for the cleanup.
void publish_machine::failed(error why) { conclude({.what = emit_failed, .problem = std::move(why)}); }

std::string publish_machine::below(const std::string& name) const { return join_path(path(), name); }

}  // namespace zkr::recipes
