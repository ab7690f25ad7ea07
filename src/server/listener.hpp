#pragma once

#include <sys/mman.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <new>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/admin/four_letter_words.hpp"
#include "server/faults/fault_gate.hpp"
#include "server/requests/processor.hpp"
#include "wire/stream.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::backend {

/// Gives each large allocation its own memory mapping. Untouched pages then cost nothing, and freed memory returns to the
/// system at once. malloc would keep large freed blocks, because its mmap threshold grows (see mallopt(3)), and would later
/// trim megabytes of them at once.
template <typename T>
struct mapped_allocator {
  using value_type = T;
  static constexpr std::size_t least_mapped_bytes = std::size_t{128} << 10U;

  mapped_allocator() = default;
  template <typename Other>
  mapped_allocator(const mapped_allocator<Other>&) noexcept {
  }  // NOLINT(google-explicit-constructor): as allocators are

  [[nodiscard]] T* allocate(std::size_t count) {
    const std::size_t bytes = count * sizeof(T);
    if (bytes < least_mapped_bytes) return static_cast<T*>(::operator new(bytes));
    void* const at = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) std::terminate();  // the server cannot continue, just as if operator new had thrown
    return static_cast<T*>(at);
  }
  void deallocate(T* at, std::size_t count) noexcept {
    const std::size_t bytes = count * sizeof(T);
    if (bytes < least_mapped_bytes) return ::operator delete(at);
    ::munmap(at, bytes);
  }

  friend bool operator==(const mapped_allocator&, const mapped_allocator&) noexcept { return true; }
};

struct listener_options {
  std::size_t max_connections_per_address = 60;  ///< 0: no limit.
  std::size_t max_connections = 0;               ///< 0: no limit.
  std::size_t max_frame_bytes = wire::max_frame_bytes;
  std::chrono::milliseconds handshake_timeout{10'000};
  /// Limit on the received but unprocessed bytes of all connections together. Above it, the connection with the most
  /// such bytes is closed.
  std::size_t max_input_bytes = std::size_t{32} << 20U;
  /// The listener stops reading from a connection that has more unsent bytes than this.
  std::size_t max_unsent_bytes = std::size_t{4} << 20U;
  std::vector<std::string> four_letter_words = {"*"};
  std::string data_dir = {};      ///< Only reported by the four-letter commands.
  std::string data_log_dir = {};  ///< Only reported by the four-letter commands.
};

/// Connects the streams to the processor. It splits the input into frames, recognizes a four-letter command at the
/// start of a connection, and passes the frames to the processor in order. All output that one read causes is sent
/// in one write.
///
/// No client can disturb the others. The listener closes a stream that it cannot parse, stops reading from a client
/// that does not read its output, and drops a client that never sends a handshake.
///
/// Use it only on the scheduler's thread. Destroy it there, or after the scheduler has stopped.
class listener {
 public:
  /// @param wall_ms  Returns the wall-clock time, in ms since 1970.
  /// @param log      Output is held back until this journal has the transactions on disk. If null, nothing
  ///                 is held back.
  /// @param faults   The fault injection rules. May be null.
  listener(processor& server, scheduler& time, std::unique_ptr<wire::acceptor> from, listener_options options,
           std::int64_t (*wall_ms)(), journal* log = nullptr, std::shared_ptr<fault_board> faults = nullptr);
  ~listener();
  listener(const listener&) = delete;
  listener& operator=(const listener&) = delete;

  /// Also accepts connections from `there`. Call it before `start`.
  void also_listen(std::unique_ptr<wire::acceptor> there) { acceptors_.push_back(std::move(there)); }
  void start();
  /// Applies new limits to future connections.
  void change(listener_options options);
  [[nodiscard]] server_facts& facts() noexcept { return facts_; }
  [[nodiscard]] std::size_t connections() const noexcept { return links_.size(); }
  /// Closes every connection. The sessions stay alive.
  void drop_connections();
  /// See server::cut_off().
  bool cut_off(session_id which);
  /// Closes every connection and the listening ports permanently.
  void shut();
  /// Sends pending output. Call it after using the processor directly.
  void flush();
  /// Sends the output that was waiting for the journal. Call it when more transactions have become durable.
  void release();
  /// Expires the sessions, handshakes and znodes that are due. The listener's own timer does this automatically.
  void tick() { tick(static_cast<std::size_t>(-1)); }
  [[nodiscard]] instant now() const;
  /// Advances the monotonic and the wall clock by `by`, which must not be negative, and runs the work that becomes due.
  void step_clock(duration by);

 private:
  using received_bytes = std::basic_string<char, std::char_traits<char>, mapped_allocator<char>>;

  struct link {
    connection_id id = 0;
    std::shared_ptr<wire::stream> bytes;
    std::string address;
    received_bytes input;  ///< Received bytes that are not a whole frame yet, or may not be processed yet.
    std::string sending;   ///< Output taken from the processor and not completely sent yet.
    std::size_t sent = 0;
    std::int64_t sending_zxid = 0;  ///< The last transaction that `sending` may reveal.
    std::int64_t output_zxid = 0;   ///< The last transaction that the output still in the processor may reveal.
    unanswered asked;               ///< Requests whose replies are still in the processor.
    unanswered answering;           ///< Requests whose replies are in `sending`.
    bool first = true;              ///< The input so far could still be a four-letter command.
    bool bulky = false;             ///< Its reads fill the buffer, so other connections get priority.
    bool waiting_to_read = false;
    bool waiting_to_write = false;
    /// Whether the connection waits for the journal. Either its output reveals transactions that are not on disk yet, or the
    /// journal's backlog is too large.
    bool held = false;
    bool closing = false;  ///< Close the connection as soon as all output is sent.
    connection_faults faults;
  };

  /// The limit on the sessions that expire in one batch, and also on the handshakes that time out. Other clients are served
  /// between batches, because closing a connection takes about 20 us and ten thousand may expire at the same moment.
  static constexpr std::size_t most_ends_at_once = 64;

  void tick(std::size_t most);
  void accept(std::size_t from);
  void accepted(std::shared_ptr<wire::stream> bytes, wire::endpoint from);
  void wait_to_read(link& on);
  void readable(connection_id id);
  void read_bulky();
  void read(link& on);
  void writable(connection_id id);
  void resume_later(connection_id id);
  void take_input(link& on, std::string_view received);
  void shift(received_bytes& input, std::size_t consumed) const;
  void bound_input();
  std::size_t consume(link& on, std::string_view input);
  /// Returns true if the connection's first bytes are a four-letter command, and answers the command.
  bool take_word(link& on, std::string_view input);
  void send(link& on);
  void left(link& on);
  void hold(link& on);
  bool take_output(link& on);
  void wake_delayed(time_point now);
  [[nodiscard]] std::size_t unsent(const link& on);
  void drop(connection_id id);
  void drop_silent(time_point now, std::size_t most);
  void arm();

  processor& server_;
  scheduler& time_;
  std::vector<std::unique_ptr<wire::acceptor>> acceptors_;
  listener_options options_;
  word_list words_;
  std::int64_t (*wall_ms_)();
  server_facts facts_;
  std::unordered_map<connection_id, std::unique_ptr<link>> links_;
  std::map<std::string, std::size_t> per_address_;
  std::size_t input_bytes_ = 0;  ///< Total size of `input` over all links.
  /// Sorted by deadline, because all handshakes have the same timeout.
  std::deque<std::pair<time_point, connection_id>> handshakes_;
  journal* log_;
  fault_gate faults_;
  std::multimap<time_point, connection_id> delayed_;  ///< The times at which injected delays end.
  duration step_{};                                   ///< The total by which `step_clock` has advanced the clocks.
  std::deque<connection_id> bulky_;  ///< The readable connections with `link::bulky` set, in round-robin order.
  std::vector<connection_id> ready_;
  std::vector<connection_id> held_;  ///< Connections that wait for the journal.
  std::vector<connection_id> released_;
  const std::unique_ptr<char[]> buffer_;  ///< Shared by all reads, so that idle connections need no buffer.
  scheduler::timer timer_ = 0;
  time_point timer_at_ = no_deadline;
};

}  // namespace zkr::backend
