#pragma once

#include <string>
#include <utility>
#include <vector>

#include "transport/native_session.hpp"

// The stream and the sink of a session that runs on virtual time.
namespace zkr::transport {

/// Greets, and answers nothing else; or refuses the connection.
class test_stream final : public wire::stream {
 public:
  explicit test_stream(scheduler& clock, bool refuses = false) : clock_(clock), refuses_(refuses) {}

  void when_readable(handler then) override {
    readable_ = std::move(then);
    if (greeting_.empty() && !refuses_) return;
    clock_.post([this] {
      if (readable_) std::exchange(readable_, {})();
    });
  }
  void when_writable(handler then) override { clock_.post(std::move(then)); }
  progress read(char* into, std::size_t size) override {
    const auto bytes = greeting_.copy(into, size);
    greeting_.clear();
    return {bytes, refuses_};
  }
  progress write(std::string_view bytes) override {
    if (writes.empty()) wire::append_connect_reply_frame(greeting_, {0, 12'000, 7, "sixteen letters!", false});
    writes.push_back(bytes.size());
    if (records) recorded = bytes;
    if (during_next_write) std::exchange(during_next_write, {})();
    return {bytes.size(), false};
  }
  [[nodiscard]] wire::ending end_reason() const override { return ending; }
  void close() override { readable_ = nullptr; }

  void reply(std::int32_t xid, const wire::reply& body) {
    wire::append_reply_frame(greeting_, {xid, 0, errc::ok}, body);
    std::exchange(readable_, {})();
  }
  void fail_request(std::int32_t xid, errc code) {
    wire::append_reply_frame(greeting_, {xid, 0, code}, wire::empty_reply{});
    std::exchange(readable_, {})();
  }

  std::vector<std::size_t> writes;
  bool records = false;  ///< Whether write() copies its bytes to `recorded`, which allocates.
  std::string recorded;
  handler during_next_write;
  wire::ending ending;

 private:
  scheduler& clock_;
  const bool refuses_;
  std::string greeting_;
  handler readable_;
};

struct connections final : sink {
  std::size_t made = 0;
  time_point lease = time_point::min();
  std::vector<notice> notices;
  std::string trouble;
  errc open_failure = errc::ok;

  void on_session_event(const session_event& event) override {
    if (event.what == session_event::kind::connected) ++made;
  }
  void on_watch_event(const watch_event&) override {}
  void on_reply(std::uint64_t, errc, const wire::reply&, const reply_info&) override {}
  void on_log(int, std::string_view) override {}
  void on_notice(notice what, std::string_view) override { notices.push_back(what); }
  void on_trouble(std::string_view what) override { trouble = what; }
  void on_open_failed(const error& why) override { open_failure = why.code(); }
  time_point lease_ends() override { return lease; }
};

}  // namespace zkr::transport
