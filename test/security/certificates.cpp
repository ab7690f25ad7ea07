#include "security/certificates.hpp"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdio>
#include <memory>
#include <stdexcept>

namespace zkr::testing {
namespace {

// The tests use OpenSSL before the library does, so they have to ask for what the library would; see zkr::tls_options.
[[maybe_unused]] const int openssl_outlives_main = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

constexpr long day = 24L * 60 * 60;

void add_extension(X509* to, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, to, nullptr, nullptr, 0);
  X509_EXTENSION* const made = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  if (made == nullptr) throw std::runtime_error("no extension " + value);
  X509_add_ext(to, made, -1);
  X509_EXTENSION_free(made);
}

void set_name(X509* of, const std::string& subject) {
  X509_NAME* const name = X509_get_subject_name(of);
  for (std::size_t at = 0; at < subject.size();) {
    const auto end = std::min(subject.find(',', at), subject.size());
    const auto equals = subject.find('=', at);
    const auto value = subject.substr(equals + 1, end - equals - 1);
    X509_NAME_add_entry_by_txt(name, subject.substr(at, equals - at).c_str(), MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(value.c_str()), -1, -1, 0);
    at = end + 1;
  }
}

X509* make(EVP_PKEY* key, const std::string& subject, bool expired) {
  static long serial = 1;
  X509* const made = X509_new();
  X509_set_version(made, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(made), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(made), -10 * day);
  X509_gmtime_adj(X509_getm_notAfter(made), expired ? -day : 10 * day);
  X509_set_pubkey(made, key);
  set_name(made, subject);
  return made;
}

}  // namespace

struct test_authority::state {
  EVP_PKEY* key = EVP_EC_gen("P-256");
  X509* certificate = nullptr;
};

test_authority::test_authority(const std::filesystem::path& folder, const std::string& name,
                               const test_authority* parent)
    : folder_(folder), file_(folder / (name + ".pem")), state_(new state) {
  state_->certificate = make(state_->key, "O=Example,CN=" + name, false);
  X509* const self = state_->certificate;
  const state& signer = parent != nullptr ? *parent->state_ : *state_;
  X509_set_issuer_name(self, X509_get_subject_name(signer.certificate));
  add_extension(self, self, NID_basic_constraints, "critical,CA:TRUE");
  add_extension(self, self, NID_key_usage, "critical,keyCertSign,cRLSign");
  X509_sign(self, signer.key, EVP_sha256());
  std::FILE* const to = std::fopen(file_.c_str(), "w");
  PEM_write_X509(to, self);
  std::fclose(to);
}

test_authority::~test_authority() {
  X509_free(state_->certificate);
  EVP_PKEY_free(state_->key);
  delete state_;
}

std::string test_authority::hashed_name() const {
  std::array<char, 16> name{};
  std::snprintf(name.data(), name.size(), "%08lx.0", X509_subject_name_hash(state_->certificate));
  return name.data();
}

std::string test_authority::issue(const std::string& name, const certificate_wish& wish) const {
  EVP_PKEY* const key = EVP_EC_gen("P-256");
  X509* const made = make(key, wish.subject, wish.expired);
  X509_set_issuer_name(made, X509_get_subject_name(state_->certificate));
  add_extension(made, state_->certificate, NID_subject_alt_name, wish.names);
  X509_sign(made, state_->key, EVP_sha256());
  std::string file = folder_ / (name + ".pem");
  const std::string fresh = file + ".new";
  std::FILE* const to = std::fopen(fresh.c_str(), "w");
  const EVP_CIPHER* const cipher = wish.password.empty() ? nullptr : EVP_aes_256_cbc();
  PEM_write_PKCS8PrivateKey(to, key, cipher, wish.password.empty() ? nullptr : wish.password.c_str(),
                            static_cast<int>(wish.password.size()), nullptr, nullptr);
  PEM_write_X509(to, made);
  std::fclose(to);
  std::filesystem::rename(fresh, file);
  X509_free(made);
  EVP_PKEY_free(key);
  return file;
}

std::string test_authority::revocation_list(const std::vector<std::string>& revoked, crl_kind kind) const {
  X509_CRL* const list = X509_CRL_new();
  X509_CRL_set_issuer_name(list, X509_get_subject_name(state_->certificate));
  ASN1_TIME* const when = X509_gmtime_adj(nullptr, kind == crl_kind::expired ? -day : day);
  X509_CRL_set1_nextUpdate(list, when);
  X509_CRL_set1_lastUpdate(list, X509_gmtime_adj(when, kind == crl_kind::delta ? -day : -2 * day));
  if (kind == crl_kind::delta || kind == crl_kind::for_servers) {
    X509_EXTENSION* const extension =
        kind == crl_kind::delta
            ? X509V3_EXT_nconf(nullptr, nullptr, "deltaCRL", "critical,ASN1:INTEGER:1")
            : X509V3_EXT_nconf(nullptr, nullptr, "issuingDistributionPoint", "critical,DER:30038101FF");
    X509_CRL_set_version(list, X509_CRL_VERSION_2);
    X509_CRL_add_ext(list, extension, -1);
    X509_EXTENSION_free(extension);
  }
  for (const auto& file : revoked) {
    BIO* const from = BIO_new_file(file.c_str(), "r");
    X509* const certificate = PEM_read_bio_X509(from, nullptr, nullptr, nullptr);
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate));
    X509_REVOKED_set_revocationDate(entry, when);
    X509_CRL_add0_revoked(list, entry);
    X509_free(certificate);
    BIO_free(from);
  }
  X509_CRL_sign(list, state_->key, EVP_sha256());
  BIO* const to = BIO_new(BIO_s_mem());
  PEM_write_bio_X509_CRL(to, list);
  std::string text(BIO_ctrl_pending(to), '\0');
  BIO_read(to, text.data(), static_cast<int>(text.size()));
  BIO_free(to);
  ASN1_TIME_free(when);
  X509_CRL_free(list);
  return text;
}

}  // namespace zkr::testing
