#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>

#include "cli/common/exit_status.hpp"
#include "cli/common/read_file.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/temporary_directory.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/status/recognition.hpp"
#include "cli/trees/tree_commands.hpp"
#include "core/files/whole_file.hpp"
#include "core/saved_text.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Returns a suffix for the file name, such as "-app.json", from which editors can detect the language.
std::string suffix_of(const std::string& path) {
  const std::string name(node_name(path));
  const bool is_plain = name.size() < 100 && name.find_first_not_of(
                                                 "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                                 "0123456789._-") == std::string::npos;
  return is_plain ? "-" + name : "";
}

/// A temporary file with a znode's data for an editor. The destructor deletes it, unless it has the only copy of an
/// edit.
class edited_file {
 public:
  ~edited_file() {
    if (!name_.empty() && !is_kept_) ::unlink(name_.c_str());
  }
  edited_file() = default;
  edited_file(const edited_file&) = delete;
  edited_file& operator=(const edited_file&) = delete;

  /// Creates the file, which only its owner can read. @return false on failure, with errno set.
  bool write(const std::string& path, std::string_view data) {
    const std::string suffix = suffix_of(path);
    name_ = fmt::format("{}/zkr-XXXXXX{}", temporary_directory(), suffix);
    const detail::descriptor file(::mkostemps(name_.data(), static_cast<int>(suffix.size()), O_CLOEXEC));
    if (!file) {
      is_kept_ = true;  // there is no file to delete
      return false;
    }
    return detail::write_all(file.get(), data);
  }
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  void keep(bool really) noexcept { is_kept_ = really; }

 private:
  std::string name_;
  bool is_kept_ = false;
};

const char* editor() {
  for (const char* const variable : {"VISUAL", "EDITOR"}) {
    const char* const named = std::getenv(variable);
    if (named != nullptr && *named != '\0') return named;
  }
  return "vi";
}

/// Reads the znode into the file, and runs the editor on it.
class editor_loop final : public command_loop {
 public:
  editor_loop(const connection_settings& connection, std::string path, const inherited_signals& signals)
      : command_loop(connection, {.command = {{"/bin/sh", "-c", shell_line(), "sh"}, signals, command_kind::editor},
                                  .holds = false,
                                  .default_wait = default_timeout,
                                  .forwards_stop = false}),
        path_(std::move(path)) {}

  using command_loop::stop_signal_;
  node before;
  edited_file file;
  std::optional<int> editor_status;  ///< Set if the editor was started. It is not 0 if the tool has terminated it.
  bool is_interrupted = false;       ///< Ctrl-C has ended the editor.

 private:
  /// Returns the shell command that runs the editor. The file's name is passed in the environment, because the supervisor
  /// process is forked before the file exists. The traps keep the shell alive while the editor handles a signal, such as the
  /// SIGINT from Ctrl-G in Emacs.
  static std::string shell_line() {
    return fmt::format(R"(trap : INT QUIT TERM; set -- "$ZKR_FILE"; unset ZKR_FILE; {} "$@")", editor());
  }

  int begin() override {
    auto found = client_.get(path_);
    if (!found) return print_error(found.error());
    before = *std::move(found);
    if (const auto checked = check_overwrite(client_, path_); !checked) return print_error(checked.error());
    client_.close();
    if (!file.write(path_, before.data))
      return exit_with(exit_status::failure, "cannot write {}: {}", printable(file.name()), std::strerror(errno));
    editor_status = exit_status::signalled + SIGKILL;  // This status remains if the supervisor is killed.
    start(*command_, {.environment = {{"ZKR_FILE", file.name()}}, .on_end = [this](const command_end& end) {
                        editor_status = end.terminated ? exit_status::signalled + stop_signal_ : end.status;
                        is_interrupted = end.interrupt == SIGINT;
                        status_ = exit_status::ok;
                      }});
    return exit_status::ok;
  }

  void on_stop(int /*signal*/) override {
    status_ = exit_status::failure;
    command_->terminate(std::chrono::seconds(5));
  }

  const std::string path_;
};

/// Removes what an editor adds on its own: a byte order mark and a final line ending.
void undo_editor_additions(const std::string& original, std::string& edited) {
  constexpr std::string_view mark = detail::utf8_byte_order_mark;
  if (edited.starts_with(mark) && !original.starts_with(mark) && detail::is_utf8(original))
    edited.erase(0, mark.size());
  if (edited == original || original.ends_with('\n') || !edited.ends_with('\n')) return;
  edited.pop_back();
  if (edited.ends_with('\r') && !original.ends_with('\r')) edited.pop_back();
}

/// Writes the data only if the znode is unchanged. It compares the mzxid too, because the version of a recreated znode
/// starts again at 0.
result<stat_t> write_back(client& with, const std::string& path, std::string data, const stat_t& seen) {
  auto now = with.exists(path);
  if (!now) return now;
  if (now->mzxid != seen.mzxid) return error(errc::bad_version, "set", path);
  return with.set(path, std::move(data), seen.version);
}

int print_text_error(const edited_file& file, const std::string& why) {
  return exit_with(exit_status::failure, "{}; nothing was written; the edited text is in {}", printable(why),
                   printable(file.name()));
}

/// Writes the edited text to the znode if the editor's exit status, `ended`, is 0.
int finish_edit(const connection_settings& settings, const std::string& path, editor_loop& editing, int ended) {
  const node& before = editing.before;
  edited_file& file = editing.file;
  auto after = read_file(file.name());
  if (!after) {
    file.keep(true);
    return exit_status::failure;
  }
  undo_editor_additions(before.data, *after);
  const bool is_changed = *after != before.data;
  file.keep(is_changed);
  if (ended != exit_status::ok) {
    const auto why = fmt::format("edit: the editor exited with status {}", ended);
    if (is_changed) return print_text_error(file, why);
    return exit_with(exit_status::failure, "{}; nothing was written", why);
  }
  if (!is_changed) return exit_status::ok;
  if (after->find('\0') != std::string::npos && before.data.find('\0') == std::string::npos)
    return print_text_error(file, fmt::format("edit: {}", detail::nul_byte_message));

  auto with = connect_for_trees(settings);
  if (!with) return print_text_error(file, "edit: cannot connect to a server");
  const auto written = write_back(*with, path, *std::move(after), before.stat);
  if (!written && written.error().outcome() == outcome::unknown) {
    return exit_with(exit_status::failure,
                     "{}; check with zkr get whether the znode was written; the edited text is in {}",
                     printable(written.error().message()), printable(file.name()));
  }
  if (!written) return print_text_error(file, written.error().message());
  file.keep(false);
  return print_after_change(fmt::format("{}\n", written->version), path + " was written");
}

}  // namespace

int edit_node(const connection_settings& settings, const std::string& path, const inherited_signals& signals) {
  auto for_any_size = settings;
  for_any_size.other.max_request_bytes = unlimited_request_bytes;
  int status = exit_status::failure;
  {
    editor_loop editing(for_any_size, path, signals);
    editing.run();  // The signals stay blocked, so none ends the tool before the file is dealt with.
    if (!editing.editor_status && editing.stop_signal_ != 0)
      end_by(editing.stop_signal_);  // stops a calling script too
    if (!editing.editor_status) return exit_status::failure;
    status = finish_edit(settings, path, editing, *editing.editor_status);
    if (!editing.is_interrupted) return status;
  }                   // The destructor must delete the file here, before the signal below ends the process.
  ::kill(0, SIGINT);  // The editor had the terminal, so a calling script has not received the signal.
  end_by(SIGINT);
  return status;
}

}  // namespace zkr::cli
