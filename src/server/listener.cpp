#include "server/listener.hpp"

#include <algorithm>
#include <utility>

#include "wire/big_endian.hpp"

namespace zkr::backend {

namespace {

constexpr std::size_t read_bytes = std::size_t{64} << 10U;
// A connection that sends continuously ("bulky") is read in pieces of `bulky_read_bytes`, so that others get their
// turn. It stops being bulky when a read returns less than `lull_bytes`.
constexpr std::size_t bulky_read_bytes = std::size_t{8} << 10U;
constexpr std::size_t lull_bytes = std::size_t{4} << 10U;
constexpr std::size_t first_read_bytes = std::size_t{4} << 10U;  // larger than any handshake
constexpr std::size_t kept_capacity = std::size_t{16} << 10U;
constexpr duration accept_pause = std::chrono::milliseconds(100);

// Clears the buffer. A large one is replaced, so that idle connections do not keep large buffers.
template <typename String>
void clear(String& buffer) {
  if (buffer.capacity() > kept_capacity) {
    String().swap(buffer);  // An assignment would keep the capacity.
  } else {
    buffer.clear();
  }
}

}  // namespace

listener::listener(processor& server, scheduler& time, std::unique_ptr<wire::acceptor> from, listener_options options,
                   std::int64_t (*wall_ms)(), journal* log, std::shared_ptr<fault_board> faults)
    : server_(server),
      time_(time),
      options_(std::move(options)),
      words_(options_.four_letter_words),
      wall_ms_(wall_ms),
      log_(log),
      faults_(server, std::move(faults)),
      buffer_(std::make_unique_for_overwrite<char[]>(read_bytes)) {
  const wire::endpoint at = from->local();
  acceptors_.push_back(std::move(from));
  facts_ = {at.address, at.port, options_.max_connections_per_address, wall_ms_()};
  facts_.data_dir = options_.data_dir;
  facts_.data_log_dir = options_.data_log_dir;
}

void listener::change(listener_options options) {
  options_ = std::move(options);
  words_ = word_list(options_.four_letter_words);
  facts_.max_connections_per_address = options_.max_connections_per_address;
}

listener::~listener() {
  if (timer_ != 0) time_.cancel(timer_);
  for (const auto& [id, one] : links_) one->bytes->close();
}

instant listener::now() const {
  return {time_.now() + step_, wall_ms_() + std::chrono::duration_cast<std::chrono::milliseconds>(step_).count()};
}

void listener::start() {
  for (std::size_t i = 0; i < acceptors_.size(); ++i) accept(i);
}

// ---- opening and closing connections --------------------------------------------------------------------------------

void listener::accept(std::size_t from) {
  if (from >= acceptors_.size()) return;  // the acceptors have been closed
  acceptors_[from]->accept([this, from](std::shared_ptr<wire::stream> bytes, wire::endpoint peer) {
    if (bytes == nullptr) {
      // Retry after a pause. Nothing can be accepted until a file descriptor is free.
      server_.events().warn_rate_limited("connection_refused", {{"reason", "out of file descriptors"}});
      time_.schedule(time_.now() + accept_pause, [this, from] { accept(from); });
      return;
    }
    accepted(std::move(bytes), std::move(peer));
    accept(from);
  });
}

void listener::accepted(std::shared_ptr<wire::stream> bytes, wire::endpoint from) {
  std::size_t& from_there = per_address_[from.address];
  const bool too_many =
      (options_.max_connections != 0 && links_.size() >= options_.max_connections) ||
      (options_.max_connections_per_address != 0 && from_there >= options_.max_connections_per_address);
  if (too_many || faults_.refuses_connection()) {
    if (from_there == 0) per_address_.erase(from.address);
    if (!too_many) return;
    ++server_.statistics().rejected_connections;
    server_.events().warn_rate_limited("connection_refused",
                                       {{"reason", "too many connections"}, {"client", from.address}});
    return;  // dropping the last reference closes the stream
  }
  ++from_there;
  const instant at = now();
  auto added = std::make_unique<link>();
  added->id = server_.open({from.address, from.port}, at);
  added->bytes = std::move(bytes);
  added->address = std::move(from.address);
  handshakes_.emplace_back(at.now + options_.handshake_timeout, added->id);
  wait_to_read(*added);
  links_.emplace(added->id, std::move(added));
  arm();
}

void listener::drop(connection_id id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  const auto count = per_address_.find(found->second->address);
  if (--count->second == 0) per_address_.erase(count);
  input_bytes_ -= found->second->input.size();
  found->second->bytes->close();
  links_.erase(found);
  server_.disconnect(id);
}

void listener::drop_connections() {
  std::vector<connection_id> all;
  for (const auto& [id, one] : links_) all.push_back(id);
  for (const connection_id id : all) drop(id);
}

bool listener::cut_off(session_id which) {
  const session* const found = server_.sessions().find(which);
  if (found == nullptr) return false;
  faults_.ignore_handshakes(which);
  if (const auto on = links_.find(found->connection); on != links_.end()) on->second->faults.deaf = true;
  return true;
}

void listener::shut() {
  acceptors_.clear();
  drop_connections();
}

void listener::drop_silent(time_point now, std::size_t most) {
  for (; most > 0 && !handshakes_.empty() && handshakes_.front().first <= now; --most) {
    const connection_id id = handshakes_.front().second;
    handshakes_.pop_front();
    const auto found = server_.connections().find(id);
    if (found != server_.connections().end() && found->second.session == nullptr) {
      server_.give_up(id, "handshake timed out");
      drop(id);
    }
  }
}

// ---- input ----------------------------------------------------------------------------------------------------------

void listener::wait_to_read(link& on) {
  if (on.waiting_to_read || on.closing) return;
  on.waiting_to_read = true;
  on.bytes->when_readable([this, id = on.id] { readable(id); });
}

void listener::readable(connection_id id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  link& on = *found->second;
  on.waiting_to_read = false;
  if (!on.bulky) return read(on);
  bulky_.push_back(id);
  if (bulky_.size() == 1) time_.post([this] { read_bulky(); });
}

// Reads from one connection that sends continuously ("bulky") per iteration of the event loop. Other connections are served
// in between, so a hundred bulky connections delay them by one read, not by a hundred.
void listener::read_bulky() {
  const connection_id id = bulky_.front();
  bulky_.pop_front();
  if (!bulky_.empty()) time_.post([this] { read_bulky(); });
  if (const auto found = links_.find(id); found != links_.end()) read(*found->second);
}

void listener::read(link& on) {
  if (on.closing) return;
  const connection_id id = on.id;
  std::size_t most = on.first ? first_read_bytes : read_bytes;
  if (on.bulky) most = bulky_read_bytes;
  const wire::stream::progress got = on.bytes->read(buffer_.get(), most);
  if (got.over && got.bytes == 0) {
    ++server_.statistics().left_by_clients;
    drop(id);
    return arm();
  }
  on.bulky = got.bytes == most || (on.bulky && got.bytes >= lull_bytes);
  take_input(on, {buffer_.get(), got.bytes});
  bound_input();
  flush();
  resume_later(id);
}

// Resumes a connection that was paused for too much unsent output, once there is room. The work is posted, so that the
// connection takes turns with the others.
void listener::resume_later(connection_id id) {
  const auto stopped = [this](connection_id which) -> link* {
    const auto found = links_.find(which);
    if (found == links_.end()) return nullptr;
    link& on = *found->second;
    const bool waits = on.waiting_to_read || on.waiting_to_write || on.held || on.faults.holds();
    return waits || on.closing ? nullptr : &on;
  };
  if (stopped(id) == nullptr) return;
  time_.post([this, id, stopped] {
    link* on = stopped(id);
    if (on == nullptr) return;
    take_input(*on, {});
    flush();
    resume_later(id);
  });
}

// Processes frames in place in the read buffer, and copies only the unprocessed remainder.
void listener::take_input(link& on, std::string_view received) {
  const std::size_t before = on.input.size();
  if (on.input.empty()) {
    const std::size_t consumed = consume(on, received);
    if (!on.closing) on.input.assign(received.substr(consumed));
    shift(on.input, 0);
  } else {
    on.input.append(received);
    const std::size_t consumed = consume(on, on.input);
    if (consumed == on.input.size()) {
      clear(on.input);
    } else {
      shift(on.input, consumed);
    }
  }
  input_bytes_ += on.input.size() - before;
  if (on.faults.wake_at) delayed_.emplace(*std::exchange(on.faults.wake_at, std::nullopt), on.id);
  if (on.closing || on.faults.input_held_until || unsent(on) > options_.max_unsent_bytes) return;
  if (log_ != nullptr) {
    log_->submit();  // start the disk write while the remaining work is done
    if (log_->is_behind()) return hold(on);
  }
  wait_to_read(on);
}

// Removes the processed bytes. If a partial frame remains, reserves room for the whole frame, so that the buffer is not
// reallocated as the frame arrives. The buffer's size is therefore a good measure of the memory that it occupies.
void listener::shift(received_bytes& input, std::size_t consumed) const {
  if (input.capacity() > kept_capacity && consumed != 0) {
    input.substr(consumed).swap(input);
  } else {
    input.erase(0, consumed);
  }
  if (input.size() < wire::frame_length_bytes) return;
  const std::size_t length = wire::load_big_endian<std::uint32_t>(input.data());
  input.reserve(wire::frame_length_bytes + std::min(length, options_.max_frame_bytes));
}

// Closes the connections with the most unprocessed input until the total is within `max_input_bytes`. Otherwise clients
// could use up the memory by sending frames that they never complete. Well-behaved clients do not reach the limit.
void listener::bound_input() {
  while (input_bytes_ > options_.max_input_bytes) {
    const auto largest = std::max_element(links_.begin(), links_.end(), [](const auto& a, const auto& b) {
      return a.second->input.size() < b.second->input.size();
    });
    const connection_id id = largest->first;
    server_.give_up(id, "partly received requests are too large for the server's input buffer");
    drop(id);
  }
}

std::size_t listener::consume(link& on, std::string_view input) {
  std::size_t consumed = 0;
  if (on.first) {
    if (input.size() < wire::frame_length_bytes) return 0;
    if (take_word(on, input)) return input.size();
    if (on.first) return 0;
    if (std::string subject = on.bytes->peer_subject(); !subject.empty()) server_.identify(on.id, std::move(subject));
  }
  const instant at = now();
  const std::string& output = server_.output(on.id);
  std::uint32_t taken = 0;
  const std::size_t unsent_before = on.sending.size() - on.sent;
  std::size_t expected = 0;
  while (!on.closing && unsent_before + output.size() <= options_.max_unsent_bytes) {
    if (consumed >= expected) expected = consumed + server_.expect(input.substr(consumed));
    const wire::frame_split split = wire::split_frame(input.substr(consumed), options_.max_frame_bytes);
    if (split.status == wire::frame_status::need_more) break;
    if (split.status == wire::frame_status::bad_length) {
      server_.give_up(on.id, "invalid frame length");
      on.closing = true;
      break;
    }
    const fault_gate::outcome result = faults_.receive(on.id, on.faults, split.frame, at);
    if (result == fault_gate::outcome::held) break;
    on.closing = result == fault_gate::outcome::closing;
    consumed += split.consumed;
    ++taken;
  }
  if (taken != 0) on.asked.add(at.now, taken);
  return consumed;
}

bool listener::take_word(link& on, std::string_view input) {
  const std::string_view word = input.substr(0, 4);
  if (!is_four_letter_word(word)) {
    on.first = false;
    return false;
  }
  // stmk is the only four-letter command with an argument.
  if (word == "stmk") {
    constexpr std::size_t mask_bytes = 8;
    if (input.size() < word.size() + mask_bytes) return false;
    if (words_.allows(word)) facts_.trace_mask = wire::reader(input.substr(word.size())).int64();
  }
  on.first = false;
  on.closing = true;
  const std::string text = words_.allows(word) ? answer(word, server_, facts_, on.id, now()) : refusal(word);
  server_.close(on.id);
  server_.output(on.id) = text;
  return true;
}

// ---- output ---------------------------------------------------------------------------------------------------------

std::size_t listener::unsent(const link& on) { return on.sending.size() - on.sent + server_.output(on.id).size(); }

void listener::flush() {
  server_.take_ready(ready_);
  for (const connection_id id : ready_) {
    const auto found = links_.find(id);
    if (found == links_.end()) continue;
    if (server_.is_closing(id)) found->second->closing = true;
    found->second->output_zxid = server_.state().last_zxid();
    send(*found->second);
  }
  if (log_ != nullptr) log_->submit();
  arm();
}

void listener::release() {
  std::swap(held_, released_);
  for (const connection_id id : released_) {
    const auto found = links_.find(id);
    if (found == links_.end()) continue;
    found->second->held = false;
    send(*found->second);
    resume_later(id);
  }
  released_.clear();
}

void listener::hold(link& on) {
  if (on.held) return;
  on.held = true;
  held_.push_back(on.id);
}

void listener::send(link& on) {
  if (on.waiting_to_write || on.held) return;
  while (true) {
    if (on.sent == on.sending.size()) {
      clear(on.sending);
      on.sent = 0;
      if (!take_output(on)) break;
    }
    // Holds the output back until every transaction that it may reveal is on disk. Even the reply to a read may reveal
    // another client's write.
    if (log_ != nullptr && on.sending_zxid > log_->durable()) return hold(on);
    const wire::stream::progress done = on.bytes->write(std::string_view(on.sending).substr(on.sent));
    if (done.over) return drop(on.id);
    on.sent += done.bytes;
    server_.statistics().sent_bytes += done.bytes;
    if (on.sent < on.sending.size()) {
      on.waiting_to_write = true;
      on.bytes->when_writable([this, id = on.id] { writable(id); });
      return;
    }
    left(on);
  }
  if (on.closing && server_.output(on.id).empty()) drop(on.id);
}

// Records that all of `sending` has been sent.
void listener::left(link& on) {
  if (on.answering.count != 0) server_.answered(on.id, std::exchange(on.answering, {}), time_.now() + step_);
}

// Moves the output that may be sent now into `sending`, which must be empty. Returns false if there is none.
bool listener::take_output(link& on) {
  std::string& output = server_.output(on.id);
  if (on.faults.deaf) output.clear();
  on.sending_zxid = on.output_zxid;
  if (on.faults.output.empty()) {
    std::swap(on.sending, output);
    on.answering = std::exchange(on.asked, {});
    return !on.sending.empty();
  }
  const std::size_t open = on.faults.output.open(output.size(), now().now);
  on.sending.assign(output, 0, open);
  output.erase(0, open);
  on.faults.output.taken(open);
  if (output.empty()) on.answering = std::exchange(on.asked, {});
  return open != 0;
}

void listener::writable(connection_id id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  link& on = *found->second;
  on.waiting_to_write = false;
  send(on);
  resume_later(id);
}

// ---- timers ---------------------------------------------------------------------------------------------------------

void listener::tick(std::size_t most) {
  const instant at = now();
  server_.tick(at, most);
  drop_silent(at.now, most);
  wake_delayed(at.now);
  flush();
}

void listener::step_clock(duration by) {
  step_ += by;
  tick();
}

// Resumes sending and processing for the connections whose injected delay has ended.
void listener::wake_delayed(time_point now) {
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    const connection_id id = delayed_.extract(delayed_.begin()).mapped();
    if (const auto found = links_.find(id); found != links_.end()) send(*found->second);
    if (const auto found = links_.find(id); found != links_.end() && !found->second->closing) {
      take_input(*found->second, {});
      flush();
      resume_later(id);
    }
  }
}

void listener::arm() {
  time_point next = server_.next_tick().value_or(no_deadline);
  if (!handshakes_.empty()) next = std::min(next, handshakes_.front().first);
  if (!delayed_.empty()) next = std::min(next, delayed_.begin()->first);
  if (next != no_deadline) next -= step_;  // step_clock() does not advance the scheduler's clock
  // If the timer is already set for an earlier time, it is left alone. It then fires, finds nothing to do and is set again,
  // which is cheaper than moving it for every request.
  if (next >= timer_at_) return;
  if (timer_ != 0) time_.cancel(timer_);
  timer_at_ = next;
  timer_ = time_.schedule(next, [this] {
    timer_ = 0;
    timer_at_ = no_deadline;
    tick(most_ends_at_once);
  });
}

}  // namespace zkr::backend
