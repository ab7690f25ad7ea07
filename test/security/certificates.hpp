#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace zkr::testing {

/// A certificate for somebody, to be made.
struct certificate_wish {
  std::string subject = "O=Example,OU=dev,CN=alice";  ///< Parts in the order of the certificate.
  std::string names = "DNS:localhost,IP:127.0.0.1";   ///< What a server may be called.
  bool expired = false;
  std::string password = {};  ///< Of its key; "": it stands there in the open.
};

enum class crl_kind {
  complete,
  expired,
  delta,       ///< It is newer than a complete one.
  for_servers  ///< Its issuing distribution point excludes the certificates of CAs.
};

/// An authority that signs certificates for tests: files in a folder, made anew each time.
class test_authority {
 public:
  /// With a `parent`, it is an intermediate authority.
  test_authority(const std::filesystem::path& folder, const std::string& name, const test_authority* parent = nullptr);
  test_authority(const test_authority&) = delete;
  test_authority& operator=(const test_authority&) = delete;
  ~test_authority();

  /// Of the authority itself.
  [[nodiscard]] std::string file() const { return file_; }
  /// What it is called in a folder of authorities.
  [[nodiscard]] std::string hashed_name() const;
  /// Writes a certificate and its key into one file, in place of what stands there. @return the file.
  std::string issue(const std::string& name, const certificate_wish& wish = {}) const;
  /// Returns a CRL in PEM format that lists the certificates in these files.
  [[nodiscard]] std::string revocation_list(const std::vector<std::string>& revoked,
                                            crl_kind kind = crl_kind::complete) const;

 private:
  struct state;
  std::filesystem::path folder_;
  std::string file_;
  state* state_;
};

}  // namespace zkr::testing
