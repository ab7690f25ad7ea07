#include "kerberos/kerberos_login.hpp"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5/krb5.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/ascii.hpp"
#include "core/per_process.hpp"

// SASL GSSAPI (RFC 4752) as ZooKeeper's servers use it. The client establishes a security context with the server,
// receives its offer of security layers, and chooses no layer.
namespace zkr::kerberos {
namespace {

using step = wire::sasl_step;
using kind = wire::sasl_step::kind;

/// An in-memory credential cache for the tickets obtained with one keytab and principal. All clients of a process share
/// it, so that a reconnect does not need the KDC. It is thread-safe.
class ticket_cache {
 public:
  /// Returns the cache for this keytab and principal, or a new one after discard(). It may read Kerberos's settings.
  [[nodiscard]] static std::shared_ptr<ticket_cache> of(const std::string& keytab, const std::string& principal);

  explicit ticket_cache(std::string name);
  ticket_cache(const ticket_cache&) = delete;
  ticket_cache& operator=(const ticket_cache&) = delete;
  /// Erases the tickets.
  ~ticket_cache();

  /// The name by which the Kerberos library knows the cache.
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] bool has_tickets() const noexcept { return has_tickets_; }
  void note_ticket() noexcept { has_tickets_ = true; }
  /// Makes later authentications use a new cache. Authentications in progress keep this cache.
  void discard() noexcept { discarded_ = true; }

 private:
  const std::string name_;
  krb5_context library_ = nullptr;
  std::atomic<bool> has_tickets_ = false;
  std::atomic<bool> discarded_ = false;
};

std::shared_ptr<ticket_cache> ticket_cache::of(const std::string& keytab, const std::string& principal) {
  struct registry {
    std::mutex mutex;
    std::map<std::pair<std::string, std::string>, std::shared_ptr<ticket_cache>> current;  // guarded by mutex
  };
  static detail::per_process<registry> caches;
  // Numbers the caches. A forked child continues this count, and so never reuses the name of a cache of its parent.
  static std::atomic<std::uint64_t> made = 0;
  auto& all = caches.get();
  const std::scoped_lock lock(all.mutex);
  auto& cache = all.current[{keytab, principal}];
  if (!cache || cache->discarded_) cache = std::make_shared<ticket_cache>("MEMORY:zkrecipes-" + std::to_string(++made));
  return cache;
}

ticket_cache::ticket_cache(std::string name) : name_(std::move(name)) {
  // If this fails, GSSAPI fails in the same way and reports the reason.
  if (krb5_init_context(&library_) != 0) library_ = nullptr;
}

ticket_cache::~ticket_cache() {
  if (library_ == nullptr) return;
  krb5_ccache cache = nullptr;
  if (krb5_cc_resolve(library_, name_.c_str(), &cache) == 0) krb5_cc_destroy(library_, cache);
  krb5_free_context(library_);
}

gss_buffer_desc view(std::string_view text) { return {text.size(), const_cast<char*>(text.data())}; }

/// Owns a buffer that GSSAPI has allocated.
struct buffer {
  gss_buffer_desc made = GSS_C_EMPTY_BUFFER;
  buffer() = default;
  buffer(const buffer&) = delete;
  buffer& operator=(const buffer&) = delete;
  ~buffer() {
    OM_uint32 ignored = 0;
    gss_release_buffer(&ignored, &made);
  }
  [[nodiscard]] std::string text() const { return {static_cast<const char*>(made.value), made.length}; }
};

struct name {
  gss_name_t made = GSS_C_NO_NAME;
  name() = default;
  name(const name&) = delete;
  name& operator=(const name&) = delete;
  ~name() {
    OM_uint32 ignored = 0;
    gss_release_name(&ignored, &made);
  }
};

std::string status_text(OM_uint32 major, OM_uint32 minor) {
  std::string all;
  for (const auto& [code, type] : {std::pair(minor, GSS_C_MECH_CODE), std::pair(major, GSS_C_GSS_CODE)}) {
    if (code == 0 || !all.empty()) continue;
    OM_uint32 ignored = 0;
    OM_uint32 more = 0;
    do {
      buffer line;
      if (GSS_ERROR(gss_display_status(&ignored, code, type, GSS_C_NO_OID, &more, &line.made))) break;
      all += (all.empty() ? "" : "; ") + line.text();
    } while (more != 0);
  }
  return all;
}

bool is_kdc_unreachable(OM_uint32 minor) {
  const auto code = static_cast<krb5_error_code>(minor);
  return code == KRB5_KDC_UNREACH || code == KRB5_REALM_CANT_RESOLVE;
}

/// The server's name, as GSSAPI takes it.
struct target_name {
  std::string text;
  bool has_realm = false;  ///< If so, the text is SERVICE/HOST@REALM. Otherwise it is SERVICE@HOST.
};

/// Parses SERVICE[/HOST][@REALM]. If HOST is missing or is Hadoop's placeholder _HOST, the name `server` is used instead.
target_name target_of(std::string_view service, std::string server) {
  const auto at = std::min(service.find('@'), service.size());
  const auto realm = service.substr(at);
  const auto slash = std::min(service.find('/'), at);
  std::string host(service.substr(slash, at - slash).substr(slash < at ? 1 : 0));
  if (host.empty() || host == "_HOST") {
    if (server.ends_with('.')) server.pop_back();
    host = detail::ascii_lower(server);
  }
  std::string text(service.substr(0, slash));
  if (realm.size() <= 1) return {text.append("@").append(host), false};
  return {text.append("/").append(host).append(realm), true};
}

class kerberos_login final : public wire::sasl_login {
 public:
  kerberos_login(kerberos_options who, const std::string& server)
      : who_(std::move(who)), server_(target_of(who_.service, server)) {}
  kerberos_login(const kerberos_login&) = delete;
  kerberos_login& operator=(const kerberos_login&) = delete;
  ~kerberos_login() override {
    OM_uint32 ignored = 0;
    gss_delete_sec_context(&ignored, &context_, GSS_C_NO_BUFFER);
    gss_release_cred(&ignored, &ours_);
  }

  step begin() override {
    const auto problem = find_tickets();
    return problem ? *problem : continue_handshake({});
  }

  step take(errc code, std::optional<std::string_view> token) override {
    if (code != errc::ok) return rejected("the server rejected the Kerberos authentication");
    // A reply without a token means that the exchange has finished, or that the server never began one.
    if (!token) {
      if (stage_ == stage::chosen) return {kind::done, {}};
      return rejected("the server is not configured for SASL authentication, or has rejected the ticket");
    }
    switch (stage_) {
      case stage::greeting: return continue_handshake(*token);
      case stage::offered: return choose(*token);
      case stage::chosen: break;
    }
    return {kind::refused, "the server sent unexpected data after the Kerberos authentication had finished"};
  }

 private:
  enum class stage { greeting, offered, chosen };

  /// Discards the cached tickets. A ticket becomes useless when the key of the server or of the KDC changes. No error code
  /// identifies that case, so any failure is a reason to discard. Returns true if the failed attempt used cached tickets, so
  /// that a retry with new tickets may succeed.
  [[nodiscard]] bool discard_tickets() const {
    if (cache_) cache_->discard();
    return cache_had_tickets_;
  }

  [[nodiscard]] step rejected(std::string why) const {
    if (discard_tickets()) return {kind::later, why + "; retrying with a new ticket"};
    if (!cache_) why += "; if the server's key has changed, run kinit to get a new ticket";
    return {kind::refused, std::move(why)};
  }

  [[nodiscard]] step failed(OM_uint32 major, OM_uint32 minor) const {
    return {is_kdc_unreachable(minor) || discard_tickets() ? kind::later : kind::unready,
            "Kerberos authentication to " + server_.text + " failed: " + status_text(major, minor)};
  }

  /// Acquires the credentials for the configured principal or keytab. If neither is configured, GSSAPI's default credentials
  /// apply. Returns the failure as a `step`, or nothing on success.
  std::optional<step> find_tickets() {
    if (who_.keytab.empty() && who_.principal.empty()) return std::nullopt;
    OM_uint32 minor = 0;
    name of;
    if (!who_.principal.empty()) {
      auto text = view(who_.principal);
      const auto major = gss_import_name(&minor, &text, GSS_C_NT_USER_NAME, &of.made);
      if (GSS_ERROR(major)) return failed(major, minor);
    }
    if (!who_.keytab.empty()) {
      cache_ = ticket_cache::of(who_.keytab, who_.principal);
      cache_had_tickets_ = cache_->has_tickets();
    }
    const std::string kept = cache_ ? cache_->name() : "";
    std::array<gss_key_value_element_desc, 2> places{
        {{"client_keytab", who_.keytab.c_str()}, {"ccache", kept.c_str()}}};
    const gss_key_value_set_desc from{places.size(), places.data()};
    gss_OID_set_desc mechanism{1, const_cast<gss_OID>(gss_mech_krb5)};
    const auto major = gss_acquire_cred_from(&minor, of.made, GSS_C_INDEFINITE, &mechanism, GSS_C_INITIATE,
                                             who_.keytab.empty() ? nullptr : &from, &ours_, nullptr, nullptr);
    return GSS_ERROR(major) ? std::optional(failed(major, minor)) : std::nullopt;
  }

  step continue_handshake(std::string_view token) {
    OM_uint32 minor = 0;
    name to;
    auto text = view(server_.text);
    auto major = gss_import_name(
        &minor, &text, server_.has_realm ? const_cast<gss_OID>(GSS_KRB5_NT_PRINCIPAL_NAME) : GSS_C_NT_HOSTBASED_SERVICE,
        &to.made);
    if (GSS_ERROR(major)) return failed(major, minor);
    auto theirs = view(token);
    buffer next;
    major =
        gss_init_sec_context(&minor, ours_, &context_, to.made, const_cast<gss_OID>(gss_mech_krb5), GSS_C_MUTUAL_FLAG,
                             0, GSS_C_NO_CHANNEL_BINDINGS, &theirs, nullptr, &next.made, nullptr, nullptr);
    if (GSS_ERROR(major)) return failed(major, minor);
    if (cache_) cache_->note_ticket();
    if (major == GSS_S_COMPLETE) stage_ = stage::offered;
    return {kind::send, next.text()};
  }

  /// Answers the server's offer of security layers. The offer's first byte is a bit mask, in which bit 0 means "no security
  /// layer". ZooKeeper supports only that choice.
  step choose(std::string_view offer) {
    OM_uint32 minor = 0;
    auto wrapped = view(offer);
    buffer plain;
    auto major = gss_unwrap(&minor, context_, &wrapped, &plain.made, nullptr, nullptr);
    if (GSS_ERROR(major)) return failed(major, minor);
    const auto layers = plain.text();
    if (layers.size() < 4 || (layers[0] & 1) == 0) {
      return {kind::refused,
              "the server requires a Kerberos security layer, which the ZooKeeper protocol does not support"};
    }
    auto choice = view(std::string_view("\1\0\0\0", 4));
    buffer made;
    major = gss_wrap(&minor, context_, 0, GSS_C_QOP_DEFAULT, &choice, nullptr, &made.made);
    if (GSS_ERROR(major)) return failed(major, minor);
    stage_ = stage::chosen;
    return {kind::send, made.text()};
  }

  const kerberos_options who_;
  const target_name server_;
  std::shared_ptr<ticket_cache> cache_;  // null without a keytab
  bool cache_had_tickets_ = false;
  gss_cred_id_t ours_ = GSS_C_NO_CREDENTIAL;
  gss_ctx_id_t context_ = GSS_C_NO_CONTEXT;
  stage stage_ = stage::greeting;
};

}  // namespace

std::unique_ptr<wire::sasl_login> make_login(const kerberos_options& who, const std::string& server) {
  return std::make_unique<kerberos_login>(who, server);
}

}  // namespace zkr::kerberos
