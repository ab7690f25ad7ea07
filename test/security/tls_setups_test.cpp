#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

#include "security/secure_server.hpp"
#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/native_client.hpp"

// In this program, every host name is 127.0.0.1, and no query is sent.
extern "C" __attribute__((visibility("default"))) int getaddrinfo(const char* /*name*/, const char* service,
                                                                  const addrinfo* hints, addrinfo** found) {
  using function = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto real = reinterpret_cast<function>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  return real("127.0.0.1", service, hints, found);
}

// TLS with the names, certificate chains and file formats that users bring.
namespace zkr::testing::setups {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

std::string contents_of(const std::string& file) {
  std::ifstream from(file, std::ios::binary);
  return {std::istreambuf_iterator<char>(from), {}};
}

std::string with_crlf(std::string_view text) {
  std::string made;
  for (const char c : text) made += c == '\n' ? std::string("\r\n") : std::string(1, c);
  return made;
}

std::string as_utf16(std::string_view text) {
  std::string made = "\xFF\xFE";
  for (const char c : text) made += std::string{c, '\0'};
  return made;
}

struct tls_setup : ::testing::Test {
  ~tls_setup() override { std::filesystem::remove_all(folder); }

  [[nodiscard]] std::string write(const std::string& name, const std::string& bytes) const {
    std::ofstream(folder / name, std::ios::binary) << bytes;
    return folder / name;
  }
  /// Returns "" if the client connects, and otherwise the reason.
  [[nodiscard]] std::string refusal(tls_options tls, const std::string& host = "zk.test") const {
    const auto hosts = zookeeper.hosts();
    const auto made = connect_natively(
        {.hosts = host + hosts.substr(hosts.find(':')), .tls = std::move(tls), .default_acl = open_acl()},
        {.timeout = 30s});
    if (made) return {};
    EXPECT_EQ(code_of(made), errc::auth_failed);
    return made.error().message();
  }

  const std::filesystem::path folder = [] {
    std::filesystem::path made = ::testing::TempDir() + "zkr-tls-setup-" + std::to_string(::getpid());
    std::filesystem::create_directories(made);
    return made;
  }();
  const test_authority root{folder, "root"};
  const test_authority issuer{folder, "issuer", &root};
  const test_authority sibling{folder, "sibling", &root};
  const std::string leaf = issuer.issue("leaf", {.subject = "CN=server", .names = "DNS:zk.test,DNS:app_zk_1"});
  const secure_server zookeeper{{.certificate = write("server.pem", contents_of(leaf) + contents_of(issuer.file())),
                                 .trusted = root.file(),
                                 .clients = client_certificates::taken}};
};

TEST_F(tls_setup, names_may_have_an_underscore_or_a_final_dot_and_are_still_checked) {
  const tls_options tls{.ca_file = root.file()};
  for (const char* name : {"app_zk_1", "zk.test.", "app_zk_1."}) EXPECT_EQ(refusal(tls, name), "") << name;
  for (const char* name : {"app_zk_2", "other.test.", "zk.test.."}) {
    EXPECT_THAT(refusal(tls, name), HasSubstr("hostname mismatch")) << name;
  }
  for (const char* name : {".", ".test"}) EXPECT_THAT(refusal(tls, name), HasSubstr("cannot check")) << name;
}

TEST_F(tls_setup, the_issuing_intermediate_is_enough_and_nothing_else_is_accepted_for_that) {
  EXPECT_EQ(refusal({.ca_file = issuer.file()}), "");
  EXPECT_THAT(refusal({.ca_file = issuer.file()}, "other.test"), HasSubstr("hostname mismatch"));
  EXPECT_THAT(refusal({.ca_file = issuer.file()}, "127.0.0.1"), HasSubstr("IP address mismatch"));
  EXPECT_THAT(refusal({.ca_file = sibling.file()}), HasSubstr("unable to get local issuer"));
  EXPECT_THAT(refusal({.ca_file = leaf}), HasSubstr("unable to get local issuer"));
  const test_authority impostor(folder, "issuer", &sibling);  // the same name, with another key
  EXPECT_THAT(refusal({.ca_file = impostor.file()}), HasSubstr("was rejected"));
}

TEST_F(tls_setup, a_revoked_certificate_or_intermediate_is_rejected) {
  const auto with = [&](const test_authority& trusted, const std::string& lists) {
    return refusal({.ca_file = write("trusted", contents_of(trusted.file()) + lists)});
  };
  EXPECT_THAT(with(root, issuer.revocation_list({leaf})), HasSubstr("revoked"));
  EXPECT_THAT(with(issuer, issuer.revocation_list({leaf})), HasSubstr("revoked"));
  EXPECT_THAT(with(root, root.revocation_list({issuer.file()})), HasSubstr("revoked"));
  EXPECT_THAT(with(root, issuer.revocation_list({}, crl_kind::expired)), HasSubstr("CRL has expired"));

  auto name = issuer.hashed_name();
  (void)write(root.hashed_name(), contents_of(root.file()));
  (void)write(name.insert(name.size() - 1, "r"), issuer.revocation_list({leaf}));
  EXPECT_THAT(refusal({.ca_folder = folder}), HasSubstr("revoked"));
}

TEST_F(tls_setup, a_folder_gives_the_revocation_lists_of_every_file_but_only_its_linked_certificates) {
  std::filesystem::create_directories(folder / "cas" / "directory");
  const tls_options tls{.ca_folder = folder / "cas"};
  (void)write("cas/README", "Our CAs\n");
  (void)write("cas/retired.pem", contents_of(root.file()) + root.revocation_list({}));
  EXPECT_THAT(refusal(tls), HasSubstr("unable to get local issuer"));
  (void)write("cas/" + root.hashed_name(), contents_of(root.file()));
  EXPECT_EQ(refusal(tls), "");
  for (const auto& other : {contents_of(issuer.file()), sibling.revocation_list({})}) {
    (void)write("cas/shared.pem", other + issuer.revocation_list({leaf}));
    EXPECT_THAT(refusal(tls), HasSubstr("revoked"));
  }
  (void)write("cas/shared.pem", issuer.revocation_list({leaf}).substr(0, 100));
  const auto made =
      connect_natively({.hosts = zookeeper.hosts(), .tls = tls, .default_acl = open_acl()}, {.timeout = 30s});
  ASSERT_FALSE(made);
  EXPECT_THAT(made.error().message(), HasSubstr("shared.pem: cannot read the revocation lists"));
}

TEST_F(tls_setup, an_authority_needs_no_revocation_list_because_another_has_one) {
  for (const auto& lists : {root.revocation_list({sibling.file()}), issuer.revocation_list({}),
                            contents_of(sibling.file()) + sibling.revocation_list({leaf})}) {
    EXPECT_EQ(refusal({.ca_file = write("trusted", contents_of(root.file()) + lists)}), "");
  }
}

TEST_F(tls_setup, a_base_list_and_a_delta_list_both_count) {
  const auto with = [&](const std::vector<std::string>& base, const std::vector<std::string>& delta) {
    const auto lists = issuer.revocation_list(base) + issuer.revocation_list(delta, crl_kind::delta);
    return refusal({.ca_file = write("trusted", contents_of(root.file()) + lists)});
  };
  EXPECT_THAT(with({leaf}, {}), HasSubstr("revoked"));
  EXPECT_THAT(with({}, {leaf}), HasSubstr("revoked"));
  EXPECT_EQ(with({}, {sibling.file()}), "");
}

TEST_F(tls_setup, the_trust_anchor_need_not_be_in_the_scope_of_its_own_list) {
  const auto own = root.issue("direct", {.subject = "CN=server"});
  const secure_server direct({.certificate = own, .trusted = root.file(), .clients = client_certificates::taken});
  const auto connects_with = [&](const std::vector<std::string>& revoked) {
    const auto file = write("trusted", contents_of(root.file()) + root.revocation_list(revoked, crl_kind::for_servers));
    return code_of(connect_natively({.hosts = direct.hosts(), .tls = tls_options{.ca_file = file}}, {.timeout = 30s}));
  };
  EXPECT_EQ(connects_with({}), errc::ok);
  EXPECT_EQ(connects_with({own}), errc::auth_failed);
}

TEST_F(tls_setup, a_running_client_reads_a_list_that_was_overwritten_in_its_directory) {
  struct listener : observer {
    void on_log(log_level /*level*/, std::string_view line) override {
      if (line.find("revoked") != std::string_view::npos) has_rejected = true;
    }
    std::atomic<bool> has_rejected = false;
  };
  const auto told = std::make_shared<listener>();
  const auto own = root.issue("direct", {.subject = "CN=server"});
  secure_server direct({.certificate = own, .trusted = root.file(), .clients = client_certificates::taken});
  std::filesystem::create_directory(folder / "hashed");
  auto name = "hashed/" + root.hashed_name();
  (void)write(name, contents_of(root.file()));
  (void)write("root.crl", root.revocation_list({}));
  std::filesystem::create_symlink(folder / "root.crl", folder / name.insert(name.size() - 1, "r"));
  const auto client =
      connect_natively({.hosts = direct.hosts(), .tls = tls_options{.ca_folder = folder / "hashed"}, .observer = told},
                       {.timeout = 30s});
  ASSERT_TRUE(client);
  (void)write("root.crl", root.revocation_list({own}));
  direct.stop();
  direct.start();
  EXPECT_TRUE(eventually([&] { return told->has_rejected.load(); }));
}

TEST_F(tls_setup, files_saved_on_windows_work) {
  const std::string bom = "\xEF\xBB\xBF";
  const auto ca = with_crlf(contents_of(root.file()));
  const auto own = with_crlf(contents_of(root.issue("alice")));
  const auto check = [&](const std::string& ca_bytes, const std::string& own_bytes) {
    return refusal({.ca_file = write("ca", ca_bytes), .certificate_file = write("own", own_bytes)});
  };
  EXPECT_EQ(check(bom + ca, bom + own), "");
  auto other = with_crlf(contents_of(sibling.file()));
  EXPECT_EQ(check(bom + other + bom + ca, own), "") << "two files, concatenated";
  other.resize(other.size() - 2);
  EXPECT_EQ(check(other + ca, own), "") << "the first without a final line break";
  EXPECT_NE(check(other + as_utf16(ca), own).find("must be UTF-8 text"), std::string::npos);
}

TEST_F(tls_setup, other_formats_and_unhashed_directories_get_a_hint) {
  BIO* const from = BIO_new_file(leaf.c_str(), "r");
  EVP_PKEY* const key = PEM_read_bio_PrivateKey(from, nullptr, nullptr, nullptr);
  X509* const certificate = PEM_read_bio_X509(from, nullptr, nullptr, nullptr);
  PKCS12* const store = PKCS12_create("secret", "zk", key, certificate, nullptr, 0, 0, 0, 0, 0);
  const auto save = [&](const char* name, auto encode, auto* object) {
    std::string file = folder / name;
    BIO* const to = BIO_new_file(file.c_str(), "w");
    EXPECT_EQ(encode(to, object), 1);
    BIO_free(to);
    return file;
  };
  const auto der = save("der", i2d_X509_bio, certificate);
  const auto der_key = save("der-key", i2d_PrivateKey_bio, key);
  const auto p12 = save("p12", i2d_PKCS12_bio, store);
  PKCS12_free(store);
  X509_free(certificate);
  EVP_PKEY_free(key);
  BIO_free(from);

  EXPECT_THAT(refusal({.ca_file = der}), HasSubstr("openssl x509 -inform DER"));
  EXPECT_THAT(refusal({.certificate_file = leaf, .key_file = der_key}), HasSubstr("openssl pkey -inform DER"));
  EXPECT_THAT(refusal({.ca_file = p12}), HasSubstr("PKCS#12"));
  EXPECT_THAT(refusal({.certificate_file = p12}), HasSubstr("PKCS#12"));
  EXPECT_THAT(refusal({.ca_file = write("jks", std::string("\xFE\xED\xFE\xED\0\0\0\2", 8))}), HasSubstr("keytool"));
  EXPECT_THAT(refusal({.ca_file = folder / "missing"}), HasSubstr("No such file"));
  EXPECT_THAT(refusal({.certificate_file = leaf, .key_file = root.issue("bob")}), HasSubstr("does not belong"));
  EXPECT_THAT(refusal({.certificate_file = root.file()}), HasSubstr("contains no private key"));
  EXPECT_THAT(refusal({.ca_folder = folder}), HasSubstr("openssl rehash"));
  EXPECT_THAT(refusal({.ca_folder = folder / "missing"}), HasSubstr("No such file"));
}

}  // namespace
}  // namespace zkr::testing::setups
