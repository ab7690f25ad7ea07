#include "tls/pem_file.hpp"

#include <openssl/asn1.h>
#include <openssl/err.h>

#include <filesystem>
#include <string_view>
#include <system_error>

#include "core/files/whole_file.hpp"
#include "core/saved_text.hpp"

namespace zkr::tls {
namespace {

/// The size limit for a PEM file. For comparison, Debian's bundle of all public CAs has 0.2 MB.
constexpr std::size_t largest_pem_bytes = std::size_t{64} << 20U;

void replace_everywhere(std::string& text, std::string_view from, std::string_view to) {
  std::string made;
  std::size_t start = 0;
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, start)) {
    made.append(text, start, at - start).append(to);
    start = at + from.size();
  }
  text = made.append(text, start);
}

/// Returns the tag of the first element if the bytes start with an ASN.1 sequence, and -1 otherwise.
int first_asn1_element(std::string_view bytes) {
  if (!bytes.starts_with('\x30')) return -1;
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const auto* const end = at + bytes.size();
  long length = 0;
  int tag = -1;
  int tag_class = 0;
  constexpr int malformed = 0x80;
  for (int level = 0; level < 2; ++level) {
    if ((ASN1_get_object(&at, &length, &tag, &tag_class, end - at) & malformed) == 0) continue;
    ERR_clear_error();
    return -1;
  }
  return tag;
}

/// Returns "" if the format is not recognized.
std::string describe_other_format(std::string_view bytes) {
  if (bytes.empty()) return "it is empty";
  if (bytes.starts_with("\xFE\xED\xFE\xED") || bytes.starts_with("\xCE\xCE\xCE\xCE")) {
    return "it is a Java keystore (JKS or JCEKS), not PEM; convert it with `keytool -importkeystore -srckeystore FILE "
           "-destkeystore store.p12 -deststoretype PKCS12` and then `openssl pkcs12 -in store.p12 -out store.pem`";
  }
  const int element = first_asn1_element(bytes);
  // A PKCS#12 file starts with the version number 3. A private key also starts with a version number, but that is 0 or 1.
  if (element == V_ASN1_INTEGER && bytes.substr(0, 9).find("\x02\x01\x03") != std::string_view::npos) {
    return "it is a PKCS#12 keystore, not PEM; convert it with `openssl pkcs12 -in FILE -out store.pem`";
  }
  if (element == V_ASN1_OBJECT) {
    return "it is a PKCS#7 bundle in DER format, not PEM; convert it with `openssl pkcs7 -inform DER -print_certs -in "
           "FILE -out certificates.pem`";
  }
  if (element == V_ASN1_INTEGER || element == V_ASN1_SEQUENCE) {
    return "it is in DER format, not PEM; convert a certificate with `openssl x509 -inform DER -in FILE -out "
           "certificate.pem`, or a key with `openssl pkey -inform DER -in FILE -out key.pem`";
  }
  return {};
}

/// Whether a file name has the form that `openssl rehash` gives to a certificate, such as 5ed36f99.0.
bool is_hashed_name(std::string_view name) {
  return name.size() > 9 && name.find_first_not_of("0123456789abcdef") == 8 && name[8] == '.' &&
         name.find_first_not_of("0123456789", 9) == std::string_view::npos;
}

}  // namespace

std::optional<std::string> read_pem_file(const std::string& path, std::string& problem) {
  const auto bytes = detail::read_whole_file(path, largest_pem_bytes);
  if (!bytes) {
    const std::string& message = bytes.error().detail();
    problem = message.substr(message.rfind(": ") + 2);  // The caller names the file.
    return std::nullopt;
  }
  const auto decoded = detail::decode_saved(*bytes);
  auto text = decoded ? std::optional(*decoded) : std::nullopt;
  if (!text || text->find("-----BEGIN ") == std::string::npos) {
    problem = describe_other_format(*bytes);
    if (problem.empty())
      problem = decoded ? "it is not a PEM file, because it has no -----BEGIN line" : decoded.error().detail();
    return std::nullopt;
  }
  if (text->find("-----BEGIN PKCS7") != std::string::npos && text->find("CERTIFICATE-----") == std::string::npos) {
    problem = "it is a PKCS#7 bundle; convert it with `openssl pkcs7 -print_certs -in FILE -out certificates.pem`";
    return std::nullopt;
  }
  // A concatenation of several PEM files may have a byte order mark, or no line break, where two files meet. OpenSSL would
  // skip the certificates after that point.
  replace_everywhere(*text, "\xEF\xBB\xBF", "");
  replace_everywhere(*text, "----------BEGIN ", "-----\n-----BEGIN ");
  return text;
}

std::string check_ca_directory(const std::string& path) {
  std::error_code failed;
  std::size_t hashed = 0;
  std::size_t certificates = 0;
  for (std::filesystem::directory_iterator at(path, failed), end; !failed && at != end; at.increment(failed)) {
    const auto extension = at->path().extension();
    if (is_hashed_name(at->path().filename().native())) ++hashed;
    if (extension == ".pem" || extension == ".crt" || extension == ".cer") ++certificates;
  }
  if (failed) return "cannot read the CA directory " + path + ": " + failed.message();
  // Do not count ca-certificates.crt. It is the bundle in the system's CA directory, and never has a hashed name.
  if (std::filesystem::exists(std::filesystem::path(path) / "ca-certificates.crt", failed)) --certificates;
  if (hashed > 0 && hashed >= certificates) return {};
  return "OpenSSL finds a certificate in the CA directory " + path +
         " only under its hashed name; run `openssl rehash` on the directory";
}

}  // namespace zkr::tls
