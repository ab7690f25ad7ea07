#include "tls/context.hpp"

#include <openssl/conf.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string_view>

#include "core/ascii.hpp"
#include "tls/pem_file.hpp"

namespace zkr::tls {
namespace {

using role = wire::tls_setup::role;

// Without this callback, OpenSSL would prompt at the terminal.
int give_password(char* into, int room, int /*writing*/, void* password) {
  const auto& text = *static_cast<const std::string*>(password);
  if (text.empty() || text.size() > static_cast<std::size_t>(room)) return -1;
  std::copy(text.begin(), text.end(), into);
  return static_cast<int>(text.size());
}

int verification(role of) noexcept {
  switch (of) {
    case role::server: return SSL_VERIFY_NONE;
    case role::server_needs_certificate: return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    case role::client:
    case role::server_wants_certificate: break;
  }
  return SSL_VERIFY_PEER;
}

/// Verifies a chain, and accepts a trusted intermediate CA whose root is missing, as Java does.
///
/// X509_V_FLAG_PARTIAL_CHAIN is set only in a second pass, if the first pass has found a trusted issuer without a root. Set
/// from the start, the flag would also accept a trusted certificate that is not a CA. It would also accept an intermediate
/// CA whose trusted root has expired or forbids the name.
int verify_with_intermediates(X509_STORE_CTX* first, void* /*unused*/) {
  if (X509_verify_cert(first) == 1) return 1;
  if (X509_STORE_CTX_get_error(first) != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT) return 0;
  const owned<X509_STORE_CTX> second(X509_STORE_CTX_new());
  if (second == nullptr ||
      X509_STORE_CTX_init(second.get(), X509_STORE_CTX_get0_store(first), X509_STORE_CTX_get0_cert(first),
                          X509_STORE_CTX_get0_untrusted(first)) != 1) {
    return 0;
  }
  // The parameters hold the expected name, the purpose and the security level.
  if (X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(second.get()), X509_STORE_CTX_get0_param(first)) != 1) return 0;
  X509_STORE_CTX_set_flags(second.get(), X509_V_FLAG_PARTIAL_CHAIN);
  const bool verified = X509_verify_cert(second.get()) == 1;
  X509_STORE_CTX_set_error(first, X509_STORE_CTX_get_error(second.get()));
  return verified ? 1 : 0;
}

/// Finds the CRLs for the certificate that is being checked. Returns none for the trust anchor (the top of the chain). The
/// anchor's own CRL may exclude CA certificates from its scope, and the anchor must then still be accepted.
STACK_OF(X509_CRL) * find_crls(const X509_STORE_CTX* check, const X509_NAME* issuer) {
  const bool is_anchor = X509_STORE_CTX_get_error_depth(check) == sk_X509_num(X509_STORE_CTX_get0_chain(check)) - 1;
  return is_anchor ? nullptr : X509_STORE_CTX_get1_crls(check, issuer);
}

/// Whether any delta CRL revokes the current certificate. X509_V_FLAG_USE_DELTAS would read only one delta CRL, and only if
/// the certificate or the base CRL points to it.
bool is_on_delta_crl(const X509_STORE_CTX* check) {
  X509* const certificate = X509_STORE_CTX_get_current_cert(check);
  auto* const lists = find_crls(check, X509_get_issuer_name(certificate));
  bool found = false;
  for (int i = 0; i < sk_X509_CRL_num(lists) && !found; ++i) {
    X509_CRL* const list = sk_X509_CRL_value(lists, i);
    found =
        X509_CRL_get_ext_by_NID(list, NID_delta_crl, -1) >= 0 && X509_CRL_get0_by_cert(list, nullptr, certificate) == 1;
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  return found;
}

/// Rejects a certificate that is on a delta CRL, and accepts one whose issuer has no CRL. OpenSSL calls this function for
/// each error, and finally for each certificate that it has found valid.
int amend_crl_verdict(int is_valid, X509_STORE_CTX* check) {
  if (is_valid != 0 && is_on_delta_crl(check)) {
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  if (is_valid != 0 || X509_STORE_CTX_get_error(check) != X509_V_ERR_UNABLE_TO_GET_CRL) return is_valid;
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

/// Checks each certificate of a chain against the CRL of its issuer, if the store has one. OpenSSL alone would require a
/// CRL of every CA, and so reject all certificates of a second CA that publishes none.
void obey_revocation_lists(X509_STORE* store) {
  // Without X509_V_FLAG_EXTENDED_CRL_SUPPORT, OpenSSL mistakes a delta CRL for a newer complete CRL.
  X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL | X509_V_FLAG_EXTENDED_CRL_SUPPORT);
  X509_STORE_set_lookup_crls(store, find_crls);
  X509_STORE_set_verify_cb(store, amend_crl_verdict);
}

owned<BIO> reader_of(const std::string& text) {
  return owned<BIO>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

/// Loads the system's CA certificates. OpenSSL's default path may not exist if OpenSSL was built for another system, as in
/// the release archive of `zkr`. The function then tries the usual paths of Linux distributions.
void use_system_authorities(SSL_CTX* into) {
  SSL_CTX_set_default_verify_paths(into);
  if (std::getenv(X509_get_default_cert_file_env()) != nullptr ||
      std::getenv(X509_get_default_cert_dir_env()) != nullptr || ::access(X509_get_default_cert_file(), F_OK) == 0) {
    return;
  }
  // Debian and SUSE keep certificates under hashed names in /etc/ssl/certs. Red Hat has only a single bundle file.
  SSL_CTX_load_verify_dir(into, "/etc/ssl/certs");
  for (const char* const bundle :
       {"/etc/ssl/cert.pem", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"}) {
    if (SSL_CTX_load_verify_file(into, bundle) == 1) break;
  }
  ERR_clear_error();
}

/// Loads /etc/ssl/openssl.cnf, and tolerates errors in it. Only the OpenSSL in the release archive of `zkr` needs this.
/// OpenSSL normally loads that file by itself, but then fails to initialize if the file has an option that only Red Hat's
/// OpenSSL knows. To prevent that, scripts/archive changes OpenSSL's configuration directory to /etc/zkrecipes/ssl.
/// @return False if OpenSSL has found its settings by itself.
bool use_system_settings() {
  if (std::string_view(X509_get_default_cert_area()) != "/etc/zkrecipes/ssl") return false;
  if (std::getenv("OPENSSL_CONF") != nullptr || ::access("/etc/zkrecipes/ssl/openssl.cnf", F_OK) == 0) return false;
  OPENSSL_init_ssl(OPENSSL_INIT_LOAD_CONFIG, nullptr);
  CONF_modules_load_file("/etc/ssl/openssl.cnf", nullptr, CONF_MFLAGS_DEFAULT_SECTION);
  // OpenSSL checks the file's TLS settings only when it creates a context. Unload the settings if a trial context fails.
  if (owned<SSL_CTX>(SSL_CTX_new(TLS_method())) == nullptr) CONF_modules_finish();
  return true;
}

constexpr const char* no_certificate = "it contains no certificate";

// Each of the next four functions takes the text of a PEM file. It returns what is wrong with the text, or "".

std::string use_authorities(SSL_CTX* into, const std::string& text, bool name_them_to_clients) {
  std::string no_password;
  auto* const all = PEM_X509_INFO_read_bio(reader_of(text).get(), nullptr, give_password, &no_password);
  if (all == nullptr) return last_error();
  X509_STORE* const store = SSL_CTX_get_cert_store(into);
  bool added = true;
  const int count = sk_X509_INFO_num(all);
  int used = 0;
  for (int i = 0; i < count && added; ++i) {
    const X509_INFO* const one = sk_X509_INFO_value(all, i);
    if (one->x509 != nullptr || one->crl != nullptr) ++used;
    if (one->crl != nullptr) added = X509_STORE_add_crl(store, one->crl) == 1;
    if (one->x509 == nullptr) continue;
    added = added && X509_STORE_add_cert(store, one->x509) == 1;
    // The server sends the names of these CAs to its clients, which use the names to choose a client certificate.
    if (name_them_to_clients) added = added && SSL_CTX_add_client_CA(into, one->x509) == 1;
  }
  sk_X509_INFO_pop_free(all, X509_INFO_free);
  if (!added) return last_error();
  return used == 0 ? no_certificate : "";
}

std::string use_revocation_lists(SSL_CTX* into, const std::string& text) {
  const auto from = reader_of(text);
  std::string no_password;
  while (X509_CRL* const next = PEM_read_bio_X509_CRL(from.get(), nullptr, give_password, &no_password)) {
    const bool added = X509_STORE_add_crl(SSL_CTX_get_cert_store(into), next) == 1;
    X509_CRL_free(next);
    if (!added) return last_error();
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return last_error();
  ERR_clear_error();
  return "";
}

std::string use_chain(SSL_CTX* into, const std::string& text) {
  const auto from = reader_of(text);
  std::string no_password;
  for (bool is_first = true;; is_first = false) {
    const owned<X509> next(PEM_read_bio_X509_AUX(from.get(), nullptr, give_password, &no_password));
    if (next == nullptr) {
      if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return last_error();
      ERR_clear_error();
      return is_first ? no_certificate : "";
    }
    const long used = is_first ? SSL_CTX_use_certificate(into, next.get()) : SSL_CTX_add1_chain_cert(into, next.get());
    if (used != 1) return last_error();
  }
}

std::string use_key(SSL_CTX* into, const std::string& text, std::string password) {
  if (text.find("PRIVATE KEY-----") == std::string::npos) return "it contains no private key";
  const owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(reader_of(text).get(), nullptr, give_password, &password));
  if (key == nullptr) {
    return (password.empty() ? "it cannot be read without a password: "
                             : "it cannot be read with the given password: ") +
           last_error();
  }
  if (X509_check_private_key(SSL_CTX_get0_certificate(into), key.get()) != 1) {
    return "the key does not belong to the certificate: " + last_error();
  }
  return SSL_CTX_use_PrivateKey(into, key.get()) == 1 ? "" : last_error();
}

/// Lists the entries of the directories of `ca_folder`.
std::vector<std::string> files_in(const std::string& directories) {
  std::vector<std::string> found;
  for (const std::string_view directory : detail::split(directories, ":")) {
    std::error_code none;
    for (std::filesystem::directory_iterator one(directory, none); !none && one != end(one); one.increment(none))
      found.push_back(one->path());
  }
  return found;
}

}  // namespace

std::string last_error() {
  const unsigned long code = ERR_peek_last_error();
  const char* const reason = ERR_reason_error_string(code);
  std::string text = reason != nullptr ? reason : std::strerror(ERR_GET_REASON(code));
  ERR_clear_error();
  return text;
}

std::vector<context::stamp> context::look_at_files() const {
  std::vector<stamp> found;
  const tls_options& files = how_.files;
  const auto look_at = [&found](const std::string& file) {
    struct stat seen {};
    if (!file.empty()) static_cast<void>(::stat(file.c_str(), &seen));
    constexpr std::int64_t second = 1'000'000'000;
    found.push_back({file, seen.st_mtim.tv_sec * second + seen.st_mtim.tv_nsec, seen.st_size});
  };
  for (const std::string* file : {&files.ca_file, &files.certificate_file, &files.key_file}) look_at(*file);
  // Records the time and size of each file in the CA directories. OpenSSL reads such a file only once, and overwriting the
  // file does not change the directory's own modification time.
  for (const std::string& file : files_in(files.ca_folder)) look_at(file);
  return found;
}

owned<SSL_CTX> context::read_files(std::string& problem) const {
  [[maybe_unused]] static const bool has_system_settings = use_system_settings();
  ERR_clear_error();
  const bool is_client = how_.is == role::client;
  owned<SSL_CTX> made(SSL_CTX_new(is_client ? TLS_client_method() : TLS_server_method()));
  if (made == nullptr) {
    problem = last_error();
    return nullptr;
  }
  const tls_options& files = how_.files;
  std::string cause;
  const auto refuse = [&](const std::string& file, const char* what) {
    problem = file + ": " + what + ": " + cause;
    return owned<SSL_CTX>();
  };
  // Require TLS 1.2, but keep a higher minimum version that the system's openssl.cnf has set.
  if (SSL_CTX_get_min_proto_version(made.get()) < TLS1_2_VERSION)
    SSL_CTX_set_min_proto_version(made.get(), TLS1_2_VERSION);
  SSL_CTX_set_mode(made.get(), SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                   SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_options(made.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_verify(made.get(), verification(how_.is), nullptr);

  if (!files.ca_file.empty()) {
    if (const auto text = read_pem_file(files.ca_file, cause)) cause = use_authorities(made.get(), *text, !is_client);
    if (!cause.empty()) return refuse(files.ca_file, "cannot read CA certificates from this file");
  }
  if (!files.ca_folder.empty() && SSL_CTX_load_verify_dir(made.get(), files.ca_folder.c_str()) != 1) {
    cause = last_error();
    return refuse(files.ca_folder, "cannot use this path as a directory of CA certificates");
  }
  // Loads the CRLs from every file in the CA directories. OpenSSL itself finds only files with a hashed name, and `openssl
  // rehash` skips a file with several entries. A certificate still needs a hashed name to be trusted.
  for (const std::string& file : files_in(files.ca_folder)) {
    std::error_code none;
    std::string is_no_pem;
    const auto text = std::filesystem::is_regular_file(file, none) ? read_pem_file(file, is_no_pem) : std::nullopt;
    if (text && text->find("-----BEGIN X509 CRL") != std::string::npos) cause = use_revocation_lists(made.get(), *text);
    if (!cause.empty()) return refuse(file, "cannot read the revocation lists in this file");
  }
  if (!files.ca_file.empty() || !files.ca_folder.empty()) {
    SSL_CTX_set_cert_verify_callback(made.get(), verify_with_intermediates, nullptr);
    obey_revocation_lists(SSL_CTX_get_cert_store(made.get()));
  } else if (is_client) {
    use_system_authorities(made.get());
  }
  if (files.certificate_file.empty()) return made;
  auto text = read_pem_file(files.certificate_file, cause);
  if (text) cause = use_chain(made.get(), *text);
  if (!cause.empty()) return refuse(files.certificate_file, "cannot read a certificate from this file");
  if (!files.key_file.empty()) text = read_pem_file(files.key_file, cause);
  if (text) cause = use_key(made.get(), *text, files.key_password);
  if (cause.empty()) return made;
  return refuse(files.key_file.empty() ? files.certificate_file : files.key_file,
                "cannot read a private key from this file");
}

owned<SSL> context::open(std::string& problem) {
  auto now = look_at_files();
  if (made_ == nullptr || now != made_of_) {
    made_ = read_files(problem);
    made_of_ = std::move(now);
  }
  if (made_ == nullptr) return nullptr;
  owned<SSL> one(SSL_new(made_.get()));
  if (one == nullptr) problem = last_error();
  return one;
}

}  // namespace zkr::tls
