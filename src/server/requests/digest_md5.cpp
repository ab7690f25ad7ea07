#include "server/requests/digest_md5.hpp"

#include <algorithm>

#include "core/ascii.hpp"

namespace zkr::backend {

namespace {

constexpr std::size_t largest_response_bytes = 4096;
constexpr std::size_t proof_bytes = 32;

bool is_number(std::string_view text, int base, std::optional<int> wanted) {
  int number = 0;
  return detail::parse_into(text, number, base) && (!wanted || number == *wanted);
}

/// Compares in constant time, so that a client cannot guess a proof byte by byte.
bool is_same_proof(std::string_view one, std::string_view other) {
  if (one.size() != proof_bytes || other.size() != proof_bytes) return false;
  volatile unsigned difference = 0;
  for (std::size_t i = 0; i < proof_bytes; ++i) {
    const unsigned own = static_cast<unsigned char>(one[i]);
    difference = difference | (own ^ static_cast<unsigned char>(other[i]));
  }
  return difference == 0;
}

}  // namespace

std::optional<std::string> digest_md5::respond(std::string_view token) {
  switch (next_) {
    case step::challenge:
      // Ignore the client's initial token, as Java's SASL server does.
      next_ = step::response;
      return std::string("realm=\"")
          .append(sasl_realm)
          .append("\",nonce=\"")
          .append(nonce_)
          .append("\",charset=utf-8,algorithm=md5-sess");
    case step::response: next_ = step::done; return judge(token);
    case step::done: break;
  }
  return std::nullopt;
}

std::optional<std::string> digest_md5::judge(std::string_view response) {
  if (response.size() > largest_response_bytes) return std::nullopt;
  const auto said = detail::read_directives(response);
  if (!said) return std::nullopt;
  const auto has = [&](std::string_view key) { return said->find(key) != said->end(); };
  const auto text = [&](std::string_view key, std::string_view otherwise = {}) {
    const auto found = said->find(key);
    return found == said->end() ? std::string(otherwise) : found->second;
  };
  for (const char* needed : {"username", "nonce", "cnonce", "digest-uri", "response"}) {
    if (!has(needed)) return std::nullopt;
  }
  const bool fits = text("charset", "utf-8") == "utf-8" && text("realm") == sasl_realm && text("nonce") == nonce_ &&
                    is_number(text("nc", "1"), 16, 1) && text("qop", "auth") == "auth" &&
                    is_number(text("maxbuf", "65536"), 10, {}) &&
                    detail::ascii_lower(text("digest-uri")) == detail::sasl_uri;
  const auto known = secrets_.find(text("username"));
  if (!fits || known == secrets_.end()) return std::nullopt;

  digest_md5_facts facts{nonce_, text("cnonce"), text("digest-uri"), {}};
  if (has("authzid")) facts.authorisation = text("authzid");
  const std::string expected = digest_md5_response(known->second, facts, "AUTHENTICATE");
  if (!is_same_proof(text("response"), expected)) return std::nullopt;
  // Like Apache, ignore the authorization ID that the client asks for, and use the user who has authenticated.
  user_ = known->first;
  return "rspauth=" + digest_md5_response(known->second, facts, "");
}

}  // namespace zkr::backend
