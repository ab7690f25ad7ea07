#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "recipes/support/actions_text.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes::testing {

/// The actions of one event, as lines.
using lines = std::vector<std::string>;

/// Tells a machine one event after the other and shows what it answers: a row of a table is a line of a test.
class machine_script {
 public:
  static constexpr std::int64_t session = 0x51;

  explicit machine_script(std::unique_ptr<machine> algorithm) { restart(std::move(algorithm)); }
  machine_script(const machine_script&) = delete;
  machine_script& operator=(const machine_script&) = delete;

  /// From the beginning, with another machine.
  void restart(std::unique_ptr<machine> algorithm) {
    machine_ = std::move(algorithm);
    uuids_ = 0;
    with_ = {.session_id = session, .make_uuid = &make_uuid_};
    asked_.clear();
    disowned.clear();
  }

  /// Tells an event; requests are remembered under their text.
  lines tell(const event& what) {
    actions out;
    machine_->on(what, with_, out);
    return noted(out);
  }
  /// The same for a message from driver::tell().
  lines message(const std::any& what) {
    actions out;
    machine_->on_message(what, with_, out);
    return noted(out);
  }
  /// Whether a caller who gave up now would be told that a write may have been applied.
  [[nodiscard]] bool may_have_written() const {
    return dynamic_cast<const settled_machine&>(*machine_).interruption(errc::cancelled).outcome() == outcome::unknown;
  }

  /// Answers the last request whose text is this, or else begins so.
  lines answer(std::string_view request_text, result<reply_value> value) {
    return tell(reply{tag_of(request_text), std::move(value)});
  }
  lines answer(std::string_view request_text, errc code) { return answer(request_text, error(code)); }
  /// Answers it by connection_loss; a write's outcome is unknown.
  lines lose(std::string_view request_text) {
    return answer(request_text, error(errc::connection_loss).set_sent(outcome::unknown));
  }
  /// @param path  of a watch for a whole tree; else it is that of the request.
  lines fire(std::string_view request_text, watch_event_type type, std::string path = {}) {
    const auto& [text, which] = asked(request_text);
    if (path.empty()) path = text.substr(text.find('/'), text.find(' ', text.find('/')) - text.find('/'));
    return tell(watch_fired{which, type, std::move(path)});
  }
  lines elapse() { return tell(timer_fired{tag_of("timer")}); }

  /// A new session under another id.
  lines begin_session(std::int64_t id) {
    with_.session_id = id;
    return tell(session_begun{});
  }

  /// The path and the number of creates of each emit_disowned.
  lines disowned;

 private:
  lines noted(const actions& out) {
    lines said;
    for (const auto& it : out) {
      // These concern only the client's search for strays.
      const auto* const note = std::get_if<emit_action>(&it);
      if (note != nullptr && note->what == emit_disowned)
        disowned.push_back(note->text + ' ' + std::to_string(note->number));
      if (note != nullptr && (note->what == emit_adopted || note->what == emit_disowned)) continue;
      said.push_back(to_text(it));
      if (const auto* asked = std::get_if<request>(&it)) asked_.emplace_back(said.back(), asked->tag);
      if (const auto* timer = std::get_if<start_timer>(&it)) asked_.emplace_back(said.back(), timer->tag);
    }
    return said;
  }
  [[nodiscard]] std::pair<std::string, tag> asked(std::string_view text) const {
    for (auto it = asked_.rbegin(); it != asked_.rend(); ++it) {
      if (it->first == text) return *it;
    }
    for (auto it = asked_.rbegin(); it != asked_.rend(); ++it) {
      if (it->first.starts_with(text)) return *it;
    }
    ADD_FAILURE() << "the machine has not asked for: " << text;
    return {"nothing /", 0};
  }
  [[nodiscard]] tag tag_of(std::string_view text) const { return asked(text).second; }

  std::unique_ptr<machine> machine_;
  int uuids_ = 0;
  unique_function<std::string()> make_uuid_ = [this] { return "u" + std::to_string(++uuids_); };
  context with_;
  std::vector<std::pair<std::string, tag>> asked_;
};

inline stat_t stat_of(std::int64_t owner, std::int64_t czxid, std::int32_t version = 0, std::int64_t mzxid = 0) {
  stat_t stat;
  stat.ephemeral_owner = owner;
  stat.czxid = czxid;
  stat.mzxid = mzxid == 0 ? czxid : mzxid;
  stat.version = version;
  return stat;
}

inline constexpr std::int64_t ours = machine_script::session;
inline constexpr std::int64_t others = 0x99;

inline reply_value names(std::vector<std::string> all) { return child_list{std::move(all), {}}; }

}  // namespace zkr::recipes::testing
