#include "transport/login.hpp"

#include "core/digest_md5.hpp"

namespace zkr::transport {
namespace {

std::string quoted_directive(std::string_view text) {
  std::string made = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') made.push_back('\\');
    made.push_back(c);
  }
  return made.append("\"");
}

}  // namespace

// A reply without an error does not prove success. A server also sends such a reply if it has no SASL support, or if it
// admits clients whose authentication has failed.
login::step login::take(errc code, std::optional<std::string_view> token) {
  const auto refused = [](std::string why) { return step{step::kind::refused, std::move(why)}; };
  if (expected_.empty() && (code != errc::ok || !token)) {  // before the server has seen the user or the password
    return refused(
        "the server is not configured for SASL authentication with DIGEST-MD5; besides a JAAS file, recent releases of "
        "ZooKeeper need the setting fips-mode=false");
  }
  if (code != errc::ok) return refused("the server rejected the SASL authentication of " + who_.user);
  if (!token) {
    return refused("the server rejected the SASL authentication of " + who_.user +
                   " and would continue without authentication");
  }
  if (expected_.empty()) return answer(*token);
  if (*token != expected_) return refused("the server failed to prove that it knows the password of " + who_.user);
  return {step::kind::done, {}};
}

login::step login::answer(std::string_view challenge) {
  const auto said = detail::read_directives(challenge);
  const auto nonce = said ? said->find("nonce") : detail::directives::const_iterator();
  if (!said || nonce == said->end()) {
    return {step::kind::refused, "the server does not offer DIGEST-MD5 authentication; it may require Kerberos"};
  }
  const auto found = said->find("realm");
  const std::string realm = found == said->end() ? std::string(detail::sasl_realm) : found->second;
  const auto secret = detail::digest_md5_secret(who_.user, realm, who_.password);
  const detail::digest_md5_facts facts{nonce->second, nonce_, std::string(detail::sasl_uri)};
  expected_ = "rspauth=" + detail::digest_md5_response(secret, facts, "");
  std::string token = "charset=utf-8,username=" + quoted_directive(who_.user) + ",realm=" + quoted_directive(realm);
  token.append(",nonce=")
      .append(quoted_directive(facts.nonce))
      .append(",nc=00000001,cnonce=")
      .append(quoted_directive(nonce_));
  token.append(",digest-uri=").append(quoted_directive(facts.uri)).append(",maxbuf=65536,response=");
  token.append(detail::digest_md5_response(secret, facts, "AUTHENTICATE")).append(",qop=auth");
  return {step::kind::send, std::move(token)};
}

}  // namespace zkr::transport
