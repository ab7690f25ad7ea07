#pragma once

#include <functional>
#include <map>
#include <set>

#include "server/storage/file.hpp"

namespace zkr::backend {

/// An in-memory file system that simulates power loss. It tracks written and synced state separately, for both contents
/// and names. `lose_power` keeps only the synced state, which is the worst case for a real disk.
class memory_file_system final : public file_system {
 public:
  result<std::unique_ptr<file>> open(const std::string& path, open_mode mode) override;
  result<void> rename(const std::string& from, const std::string& to) override;
  result<void> remove(const std::string& path) override;
  result<void> make_directory(const std::string& path) override;
  result<void> sync_directory(const std::string& path) override;
  result<std::vector<std::string>> list(const std::string& directory) override;
  result<std::unique_ptr<folder_lock>> lock(const std::string& path) override;

  /// Drops everything that was not synced, and releases all locks. Unlike after a real crash, open files stay usable.
  void lose_power();
  /// Returns a random number below its argument.
  using chance = std::function<std::size_t(std::size_t)>;
  /// Like `lose_power()`, but some unsynced changes survive. Each change of a name survives entirely or not at all. Of
  /// the bytes appended to a file, a prefix survives, and zeros replace a part of the rest.
  void lose_power(const chance& pick);
  enum class failing {
    for_good,  ///< All later calls fail too.
    once,      ///< Later calls succeed, as on a disk that was briefly full. A failed write writes half of its bytes.
  };
  /// Makes the `count`-th call from now fail. Calls on this object and on its files both count.
  void fail_after(std::size_t count, failing how = failing::for_good) noexcept {
    calls_left_ = count;
    how_ = how;
    has_failed_ = false;
  }
  [[nodiscard]] bool has_failed() const noexcept { return has_failed_; }

 private:
  struct contents {
    std::string now;
    std::string synced;
  };
  using names = std::map<std::string, std::shared_ptr<contents>>;
  class memory_file;
  class memory_lock;

  [[nodiscard]] result<void> spend(std::string_view operation, const std::string& path);

  names names_;
  names synced_names_;
  std::set<std::string> directories_;
  std::shared_ptr<std::set<std::string>> locks_ = std::make_shared<std::set<std::string>>();
  static constexpr auto never = static_cast<std::size_t>(-1);
  std::size_t calls_left_ = never;
  failing how_ = failing::for_good;
  bool has_failed_ = false;
};

}  // namespace zkr::backend
