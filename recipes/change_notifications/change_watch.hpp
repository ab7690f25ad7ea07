#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "recipes/change_notifications/change_reader_machine.hpp"
#include "recipes/common/publisher.hpp"

namespace zkr::recipes {

/// Connects a subscriber to its change_reader_machine.
class change_watch final : public driver::listener, public std::enable_shared_from_this<change_watch> {
 public:
  using report_handler = unique_function<void(const change_report&)>;

  /// Starts the machine. If `refusal` is set, the settings are unusable, and only that error is reported.
  [[nodiscard]] subscription begin(const operations& client, change_reader_settings settings,
                                   std::optional<error> refusal, report_handler handler);

  void on_begin(const std::weak_ptr<driver>& runs) override;
  void on_emit(const emit_action& what) override;
  void on_wait_ended(const error&) override {}
  void on_finish() override {}

 private:
  void stop();

  publisher<change_report> changes_{report_mode::each};
  const std::shared_ptr<std::vector<change_report>> reports_ =
      std::make_shared<std::vector<change_report>>();  // on the client's inner strand only

  std::mutex mutex_;
  bool stopped_ = false;  // This and the next member are guarded by mutex_.
  std::weak_ptr<driver> driver_;
};

}  // namespace zkr::recipes
