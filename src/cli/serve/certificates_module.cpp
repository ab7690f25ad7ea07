// Part of the module zkr_tls.so: creates the certificates for `zkr ensemble init --tls`.

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

#include "cli/serve/certificates.hpp"

namespace {

constexpr int valid_days = 3650;
constexpr long clock_skew_seconds = 3600;

struct credentials {
  std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key{EVP_EC_gen("P-256"), EVP_PKEY_free};
  std::unique_ptr<X509, decltype(&X509_free)> certificate{X509_new(), X509_free};
};

/// Fills in the certificate of `subject` and signs it. For a CA, `issuer` is `subject` itself.
bool issue(const credentials& subject, const char* name, const credentials& issuer,
           std::initializer_list<std::pair<int, const char*>> extensions) {
  X509* const made = subject.certificate.get();
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> serial(BN_new(), BN_free);
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> subject_name(X509_NAME_new(), X509_NAME_free);
  bool ok = subject.key && made != nullptr && serial && subject_name && X509_set_version(made, X509_VERSION_3) == 1 &&
            BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
            BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr &&
            X509_gmtime_adj(X509_getm_notBefore(made), -clock_skew_seconds) != nullptr &&
            X509_time_adj_ex(X509_getm_notAfter(made), valid_days, 0, nullptr) != nullptr &&
            X509_NAME_add_entry_by_txt(subject_name.get(), "CN", MBSTRING_ASC,
                                       reinterpret_cast<const unsigned char*>(name), -1, -1, 0) == 1 &&
            X509_set_subject_name(made, subject_name.get()) == 1 &&
            X509_set_issuer_name(made, X509_get_subject_name(issuer.certificate.get())) == 1 &&
            X509_set_pubkey(made, subject.key.get()) == 1;
  if (!ok) return false;
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer.certificate.get(), made, nullptr, nullptr, 0);
  const auto add = [&](int kind, const char* value) {
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value);
    ok = ok && extension != nullptr && X509_add_ext(made, extension, -1) == 1;
    X509_EXTENSION_free(extension);
  };
  add(NID_subject_key_identifier, "hash");
  if (&subject != &issuer) add(NID_authority_key_identifier, "keyid");
  for (const auto& [kind, value] : extensions) add(kind, value);
  return ok && X509_sign(made, issuer.key.get(), EVP_sha256()) > 0;
}

/// Writes whichever of the two is not null. The key is in PKCS#8 format, which Apache ZooKeeper requires.
bool to_pem(const X509* certificate, const EVP_PKEY* key, std::string& into) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), BIO_free);
  if (!out || (certificate != nullptr && PEM_write_bio_X509(out.get(), certificate) != 1)) return false;
  if (key != nullptr && PEM_write_bio_PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr) != 1)
    return false;
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(out.get(), &bytes);
  into.assign(bytes, static_cast<std::size_t>(size));
  return true;
}

}  // namespace

extern "C" const char* zkr_create_certificates(zkr::cli::ensemble_certificates& into);

extern "C" const char* zkr_create_certificates(zkr::cli::ensemble_certificates& into) {
  const credentials ca;
  const credentials server;
  const credentials client;
  // A server is also a TLS client, when it connects to the other servers.
  const bool ok =
      issue(ca, "zkr ensemble CA", ca,
            {{NID_basic_constraints, "critical,CA:TRUE"}, {NID_key_usage, "critical,keyCertSign,cRLSign"}}) &&
      issue(server, "server", ca,
            {{NID_basic_constraints, "CA:FALSE"},
             {NID_ext_key_usage, "serverAuth,clientAuth"},
             {NID_subject_alt_name, "IP:127.0.0.1,DNS:localhost"}}) &&
      issue(client, "client", ca, {{NID_basic_constraints, "CA:FALSE"}, {NID_ext_key_usage, "clientAuth"}}) &&
      to_pem(ca.certificate.get(), nullptr, into.ca_certificate) && to_pem(nullptr, ca.key.get(), into.ca_key) &&
      to_pem(server.certificate.get(), server.key.get(), into.server) &&
      to_pem(client.certificate.get(), client.key.get(), into.client);
  if (ok) return nullptr;
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  return reason != nullptr ? reason : "OpenSSL gave no reason";
}
