#include "tls/tls_stream.hpp"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "tls/context.hpp"
#include "tls/pem_file.hpp"

namespace zkr::tls {
namespace {

using role = wire::tls_setup::role;

bool is_address(const std::string& name) noexcept {
  std::array<unsigned char, sizeof(in6_addr)> ignored{};
  return inet_pton(AF_INET, name.c_str(), ignored.data()) == 1 ||
         inet_pton(AF_INET6, name.c_str(), ignored.data()) == 1;
}

/// Whether a name may be sent as SNI (RFC 6066). A Java server ends the handshake for any other name, for example one with
/// an underscore.
bool is_valid_sni(std::string_view name) noexcept {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';
  };
  for (std::size_t start = 0; start <= name.size();) {
    const auto label = name.substr(start, name.find('.', start) - start);
    if (label.empty() || label.size() > 63 || label.front() == '-' || label.back() == '-') return false;
    if (!std::all_of(label.begin(), label.end(), is_allowed)) return false;
    start += label.size() + 1;
  }
  return true;
}

/// Sets the server name that the client sends as SNI and expects in the certificate. Returns false if `name` is unusable.
bool expect_server(SSL* ssl, const std::string& name, bool check_names) {
  X509_VERIFY_PARAM* const checks = SSL_get0_param(ssl);
  if (const auto ip = name.substr(0, name.find('%')); is_address(ip)) {
    return !check_names || X509_VERIFY_PARAM_set1_ip_asc(checks, ip.c_str()) == 1;
  }
  // A final dot only turns off the resolver's search list. Certificates normally have the name without it.
  auto bare = name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
  if (is_valid_sni(bare) && !is_address(bare)) {
    SSL_set_tlsext_host_name(ssl, bare.data());
  }
  if (!check_names) return true;
  // Reject these names, because OpenSSL would skip the check for an empty name, and accept any subdomain for a leading dot.
  if (bare.empty() || bare.front() == '.') return false;
  return X509_VERIFY_PARAM_set1_host(checks, bare.c_str(), bare.size()) == 1 &&
         (bare == name || X509_VERIFY_PARAM_add1_host(checks, name.c_str(), name.size()) == 1);
}

bool is_unknown_issuer(long verdict) noexcept {
  return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
         verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT || verdict == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
}

/// Whether the peer's alert is about our certificate. In TLS 1.3, such an alert arrives after our side of the handshake
/// is complete.
bool is_about_our_certificate(int reason) noexcept {
  switch (reason) {
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return true;
    default: return false;
  }
}

std::string subject_of(const X509* certificate) {
  const owned<BIO> text(BIO_new(BIO_s_mem()));
  // This is the format of Java's X500Principal: the last component first, and non-ASCII characters unescaped.
  X509_NAME_print_ex(text.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
  char* data = nullptr;
  const long size = BIO_get_mem_data(text.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

/// Finds the certificate that expires first among `first` and `others`. Both may be null.
std::optional<wire::certificate_expiry> first_to_expire(const X509* first, const STACK_OF(X509) * others) {
  for (int i = 0; i < sk_X509_num(others); ++i) {
    const X509* const one = sk_X509_value(others, i);
    if (first == nullptr || ASN1_TIME_compare(X509_get0_notAfter(one), X509_get0_notAfter(first)) < 0) first = one;
  }
  std::tm end{};
  if (first == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(first), &end) != 1) return std::nullopt;
  return wire::certificate_expiry{subject_of(first), timegm(&end)};
}

/// One end of a TLS connection.
///
/// Any thread may write, so mutex_ is held around all calls of OpenSSL and all writes to the underlying stream.
/// Handlers run without it, and only on the stream's thread.
class tls_stream final : public wire::stream, public std::enable_shared_from_this<tls_stream> {
 public:
  tls_stream(std::shared_ptr<stream> below, scheduler& clock) : below_(std::move(below)), clock_(clock) {}
  ~tls_stream() override { tls_stream::close(); }
  tls_stream(const tls_stream&) = delete;
  tls_stream& operator=(const tls_stream&) = delete;

  void open(context& from, const std::string& name) {
    is_client_ = from.setup().is == role::client;
    name_ = name;
    ca_folder_ = from.setup().files.ca_folder;
    ssl_ = from.open(problem_);
    if (ssl_ == nullptr) {
      cause_ = wire::end_cause::rejected;
      over_ = true;
      return;
    }
    received_ = BIO_new(BIO_s_mem());
    to_send_ = BIO_new(BIO_s_mem());
    BIO_set_mem_eof_return(received_, -1);
    SSL_set_bio(ssl_.get(), received_, to_send_);  // `ssl_` now owns both BIOs.
    if (!is_client_) return SSL_set_accept_state(ssl_.get());
    SSL_set_connect_state(ssl_.get());
    if (expect_server(ssl_.get(), name, from.setup().files.check_names)) return;
    problem_ = "cannot check a certificate against the host name \"" + name + "\"";
    cause_ = wire::end_cause::rejected;
    over_ = true;
  }

  void when_readable(handler then) override {
    bool ready = false;
    {
      const std::scoped_lock lock(mutex_);
      ready = over_ || more_;
    }
    if (!ready) return below_->when_readable(std::move(then));
    clock_.post([weak = weak_from_this(), then = std::move(then)]() mutable {
      const auto self = weak.lock();
      if (self && !self->closed_) then();
    });
  }

  void when_writable(handler then) override {
    on_room_ = std::move(then);
    wait_for_room();
  }

  progress read(char* into, std::size_t size) override {
    const std::scoped_lock lock(mutex_);
    std::size_t got = 0;
    more_ = false;
    ERR_clear_error();  // Other code may have left errors on this thread.
    while (!over_) {
      const int now = got == size ? 0 : SSL_read(ssl_.get(), into + got, static_cast<int>(size - got));
      if (now > 0) {
        got += static_cast<std::size_t>(now);
        continue;
      }
      if (got == size) {
        more_ = true;  // There may be more data. The next read finds out.
        break;
      }
      look_at_failure(now);
      send_early();
      push();
      if (!over_ && !receive()) break;
    }
    return {got, over_ && got == 0};
  }

  progress write(std::string_view bytes) override {
    const std::scoped_lock lock(mutex_);
    if (over_) return {0, true};
    if (!rest_.empty()) return {0, false};
    ERR_clear_error();
    // Data that is written before the handshake has finished is buffered, and sent afterwards.
    if (!early_.empty() || !SSL_is_init_finished(ssl_.get())) {
      early_.append(bytes);
      send_early();
      push();
      return {bytes.size(), false};
    }
    std::size_t taken = 0;
    while (taken < bytes.size() && rest_.empty() && !over_) {
      const auto piece = bytes.substr(taken, largest_piece);
      const int now = SSL_write(ssl_.get(), piece.data(), static_cast<int>(piece.size()));
      if (now <= 0) {
        look_at_failure(now);
        break;
      }
      taken += static_cast<std::size_t>(now);
      push();
    }
    // A caller whose bytes were all accepted does not call when_writable(), so the stream flushes the rest itself.
    if (taken == bytes.size() && !rest_.empty()) {
      clock_.post([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->wait_for_room();
      });
    }
    return {taken, over_};
  }

  // Asks the underlying stream. A read through TLS would continue the handshake, and then send the data buffered in `early_`.
  [[nodiscard]] bool peer_has_closed() override { return below_->peer_has_closed(); }

  [[nodiscard]] wire::ending end_reason() const override {
    const std::scoped_lock lock(mutex_);
    return problem_.empty() ? below_->end_reason() : wire::ending{cause_, problem_};
  }

  [[nodiscard]] std::string peer_subject() const override {
    const std::scoped_lock lock(mutex_);
    const owned<X509> of(ssl_ != nullptr && SSL_is_init_finished(ssl_.get()) ? SSL_get1_peer_certificate(ssl_.get())
                                                                             : nullptr);
    if (of == nullptr || SSL_get_verify_result(ssl_.get()) != X509_V_OK) return {};
    return subject_of(of.get());
  }

  [[nodiscard]] std::optional<wire::certificate_expiry> peer_expiry() const override {
    const std::scoped_lock lock(mutex_);
    if (ssl_ == nullptr) return std::nullopt;
    return first_to_expire(nullptr, SSL_get0_verified_chain(ssl_.get()));
  }

  [[nodiscard]] std::optional<wire::certificate_expiry> own_expiry() const override {
    const std::scoped_lock lock(mutex_);
    if (ssl_ == nullptr) return std::nullopt;
    STACK_OF(X509)* intermediates = nullptr;
    SSL_get0_chain_certs(ssl_.get(), &intermediates);
    return first_to_expire(SSL_get_certificate(ssl_.get()), intermediates);
  }

  void close() override {
    {
      const std::scoped_lock lock(mutex_);
      if (std::exchange(closed_, true)) return;
      if (ssl_ != nullptr && !over_ && SSL_is_init_finished(ssl_.get())) {
        SSL_shutdown(ssl_.get());
        ERR_clear_error();
        push();
      }
      over_ = true;
    }
    on_room_ = nullptr;
    below_->close();
  }

 private:
  static constexpr std::size_t largest_piece = std::size_t{64} << 10U;

  // The following functions need mutex_.

  void look_at_failure(int result) {
    const int kind = SSL_get_error(ssl_.get(), result);
    if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE) return;
    over_ = true;
    if (kind == SSL_ERROR_ZERO_RETURN) return;
    const int reason = ERR_GET_REASON(ERR_peek_error());
    const long verdict = SSL_get_verify_result(ssl_.get());
    const std::string whose = is_client_ ? "the server" : "the client";
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED ||
        ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED) {
      cause_ = wire::end_cause::rejected;
      problem_ = "the certificate of " + whose + (is_client_ ? " " + name_ : "") +
                 " was rejected: " + X509_verify_cert_error_string(verdict);
      if (is_client_ && !ca_folder_.empty() && is_unknown_issuer(verdict)) {
        if (const auto advice = check_ca_directory(ca_folder_); !advice.empty()) problem_ += "; " + advice;
      }
    } else if (is_about_our_certificate(reason)) {
      cause_ = wire::end_cause::rejected;
      problem_ = whose + " rejected our certificate, or requires one and received none: " + last_error();
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
      problem_ = whose + " does not use TLS on this port";
    } else {
      problem_ = "TLS: " + last_error();
    }
    ERR_clear_error();
  }

  void send_early() {
    while (!early_.empty() && !over_) {
      const int now = SSL_write(ssl_.get(), early_.data(), static_cast<int>(std::min(early_.size(), largest_piece)));
      if (now <= 0) return look_at_failure(now);
      early_.erase(0, static_cast<std::size_t>(now));
    }
  }

  /// Sends OpenSSL's pending output, or keeps it in `rest_`. It also runs after a failure, so that the peer gets the
  /// alert.
  void push() {
    const auto size = BIO_ctrl_pending(to_send_);
    if (size == 0) return;
    const auto before = rest_.size();
    rest_.resize(before + size);
    BIO_read(to_send_, rest_.data() + before, static_cast<int>(size));
    if (before > 0) return;
    const auto sent = below_->write(rest_);
    has_sent_ = has_sent_ || sent.bytes > 0;
    rest_.erase(0, sent.over ? size : sent.bytes);
  }

  bool receive() {
    std::array<char, 17 << 10U> piece;  // larger than a TLS record
    const auto got = below_->read(piece.data(), piece.size());
    if (got.bytes > 0) BIO_write(received_, piece.data(), static_cast<int>(got.bytes));
    if (got.over && got.bytes == 0) {
      over_ = true;
      if (has_sent_ && !SSL_is_init_finished(ssl_.get()) && problem_.empty()) {
        const auto why = below_->end_reason();
        cause_ = why.cause;
        problem_ = why.text + " during the TLS handshake; check that this is a TLS port";
      }
    }
    return got.bytes > 0;
  }

  // The following functions run on the stream's thread, without the lock.

  void wait_for_room() {
    if (closed_ || std::exchange(waits_for_room_, true)) return;
    below_->when_writable([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->on_room();
    });
  }

  void on_room() {
    waits_for_room_ = false;
    bool full = false;
    {
      const std::scoped_lock lock(mutex_);
      const auto sent = below_->write(rest_);
      rest_.erase(0, sent.over ? rest_.size() : sent.bytes);
      full = !rest_.empty();
    }
    if (full) return wait_for_room();
    if (auto then = std::exchange(on_room_, nullptr)) then();
  }

  const std::shared_ptr<stream> below_;
  scheduler& clock_;
  bool is_client_ = true;
  std::string name_;
  std::string ca_folder_;

  mutable std::mutex mutex_;
  // Guarded by mutex_:
  owned<SSL> ssl_;
  BIO* received_ = nullptr;
  BIO* to_send_ = nullptr;
  std::string early_;  // written before the handshake was over
  std::string rest_;   // encrypted bytes that the underlying stream has not accepted yet
  std::string problem_;
  wire::end_cause cause_ = wire::end_cause::tls_failed;  // the cause of problem_
  bool more_ = false;      // OpenSSL may have buffered data, which the underlying stream cannot signal
  bool has_sent_ = false;  // bytes have been sent, so the TCP connection was established
  bool over_ = false;

  // Only the stream's thread uses these members.
  handler on_room_;
  bool waits_for_room_ = false;
  bool closed_ = false;  // Written with mutex_ held.
};

class wrapper final : public wire::tls_wrapper {
 public:
  wrapper(const wire::tls_setup& how, scheduler& clock) : context_(how), clock_(clock) {}

  std::shared_ptr<wire::stream> wrap(std::shared_ptr<wire::stream> plain, const std::string& name) override {
    auto made = std::make_shared<tls_stream>(std::move(plain), clock_);
    made->open(context_, name);
    return made;
  }

 private:
  context context_;
  scheduler& clock_;
};

}  // namespace

std::shared_ptr<wire::tls_wrapper> make_wrapper(const wire::tls_setup& how, scheduler& clock) {
  // Other threads may still use OpenSSL while the process exits, so its atexit cleanup is disabled.
  [[maybe_unused]] static const int lasting = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  return std::make_shared<wrapper>(how, clock);
}

}  // namespace zkr::tls
