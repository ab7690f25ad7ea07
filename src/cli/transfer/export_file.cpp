#include "cli/transfer/export_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {
namespace {

/// The end of a chain of symbolic links.
struct output_target {
  std::filesystem::path file;  ///< It may not exist yet.
  int descriptor = -1;         ///< Set if the name means an open descriptor of this process, as /dev/stdout does.
};

output_target follow_links(const std::string& name) {
  constexpr int most_links = 40;  // as in the kernel
  std::error_code problem;
  output_target target{name};
  for (int i = 0; i < most_links; ++i) {
    const auto next = std::filesystem::read_symlink(target.file, problem);
    if (problem) break;
    if (std::filesystem::equivalent(target.file.parent_path(), "/proc/self/fd", problem)) {
      const std::string number = target.file.filename();
      std::from_chars(number.data(), number.data() + number.size(), target.descriptor);
      break;
    }
    target.file = target.file.parent_path() / next;
  }
  return target;
}

}  // namespace

export_file::export_file(std::string name) : name_(name == "-" ? std::string() : std::move(name)) {}

export_file::~export_file() {
  if (to_ != nullptr && to_ != stdout) std::fclose(to_);
}

int export_file::open() {
  if (name_.empty()) {
    to_ = stdout;
    return exit_status::ok;
  }
  struct ::stat there {};
  const bool exists = ::stat(name_.c_str(), &there) == 0;
  if (!exists && errno != ENOENT) return fail(errno);
  auto target = follow_links(name_);
  if (target.descriptor < 0 && (!exists || S_ISREG(there.st_mode))) {
    auto& file = replacement_.emplace(target.file, detail::atomic_file_options{.suffix = {}, .keep_permissions = true});
    if (const auto failure = file.open()) return fail(failure->code);
    target.descriptor = file.get();
  }
  // If the name refers to an open descriptor, as /dev/stdout does, duplicate the descriptor. Opening the name would
  // start at offset 0, and so overwrite a file that the shell has opened with >>.
  const int number = target.descriptor >= 0 ? ::fcntl(target.descriptor, F_DUPFD_CLOEXEC, 0)
                                            : ::open(name_.c_str(), O_WRONLY | O_CLOEXEC | O_NOCTTY);
  if (number < 0) return fail(errno);
  to_ = ::fdopen(number, "wb");
  if (to_ != nullptr) return exit_status::ok;
  const int status = fail(errno);
  ::close(number);
  return status;
}

int export_file::add(exported_node which) {
  const int status = write_pending();
  which.starts_export = added_++ == 0;
  pending_ = std::move(which);
  return status;
}

int export_file::write_pending() {
  if (!pending_) return exit_status::ok;
  const auto line = to_line(*pending_);
  if (!line) return print_error(line.error());
  return std::fwrite(line->data(), 1, line->size(), to_) == line->size() ? exit_status::ok : fail(errno);
}

int export_file::finish() {
  if (pending_) pending_->export_total = added_;
  if (const int status = write_pending(); status != exit_status::ok) return status;
  if (std::fflush(to_) != 0) return fail(errno);
  if (!replacement_) return exit_status::ok;
  const auto failure = replacement_->commit();
  return failure ? fail(failure->code) : exit_status::ok;
}

int export_file::fail(int code) const {
  if (code != EPIPE) {
    print_message("cannot write {}: {}", name_.empty() ? "to standard output" : printable(name_), std::strerror(code));
  }
  return exit_status::failure;
}

}  // namespace zkr::cli
