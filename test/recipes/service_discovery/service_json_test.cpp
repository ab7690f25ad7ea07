#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "zkrecipes/recipes/service_instance.hpp"

// The JSON of Curator's x-discovery. What stands here as Curator's was written by Curator 5.4.
namespace zkr::recipes::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

service_instance parsed(std::string_view json) {
  auto found = parse_service_instance(json);
  EXPECT_TRUE(found) << (found ? "" : found.error().message());
  return found.value_or(service_instance());
}

constexpr std::string_view shop =
    R"({"name":"shop","id":"i-1","address":"10.0.0.7","port":8080,"sslPort":8443,)"
    R"("payload":{"@class":"com.example.Shop","shelves":3,"town":"Köln"},"registrationTimeUTC":17,)"
    R"("serviceType":"DYNAMIC","uriSpec":{"parts":[{"value":"scheme","variable":true},{"value":"://","variable":false},)"
    R"({"value":"address","variable":true},{"value":":","variable":false},{"value":"port","variable":true},)"
    R"({"value":"/x","variable":false}]}})";

TEST(ServiceJson, curators_text_is_read_and_written_as_curator_does) {
  const auto found = parsed(shop);
  EXPECT_EQ(found, (service_instance{.name = "shop",
                                     .id = "i-1",
                                     .address = "10.0.0.7",
                                     .port = 8080,
                                     .ssl_port = 8443,
                                     .payload = R"({"@class":"com.example.Shop","shelves":3,"town":"Köln"})",
                                     .registration_time = 17,
                                     .uri_spec = "{scheme}://{address}:{port}/x"}));
  std::string with_enabled(shop.substr(0, shop.size() - 1));
  with_enabled += R"(,"enabled":true})";
  EXPECT_EQ(to_json(found).value(), with_enabled);
}

TEST(ServiceJson, what_may_be_null_may_be_missing_too) {
  const service_instance least{.name = "shop", .id = "i-2", .registration_time = 17};
  EXPECT_EQ(to_json(least).value(),
            R"({"name":"shop","id":"i-2","address":null,"port":null,"sslPort":null,"payload":null,)"
            R"("registrationTimeUTC":17,"serviceType":"DYNAMIC","uriSpec":null,"enabled":true})");
  EXPECT_EQ(parsed(to_json(least).value()), least);
  EXPECT_EQ(parsed(R"({"name":"shop","id":"i-2","registrationTimeUTC":17})"), least);
  EXPECT_EQ(parsed(R"({"name":"shop","id":"i-2","registrationTimeUTC":17,"serviceType":null,"other":[1]})"), least);
}

TEST(ServiceJson, payloads_of_all_kinds_survive_a_round_trip) {
  for (const auto* payload :
       {R"("words")", R"({"@class":"java.util.TreeMap","a":1.5})", R"(["java.util.Arrays$ArrayList",[1,2]])", "7",
        "true", R"({"b":1,"@class":"x","a":2})"}) {
    const service_instance one{.name = "s", .id = "i", .payload = payload};
    EXPECT_EQ(parsed(to_json(one).value()), one) << payload;
  }
}

TEST(ServiceJson, types_have_curators_names) {
  for (const auto& [type, name] :
       {std::pair{service_type::dynamic, "DYNAMIC"}, std::pair{service_type::permanent, "PERMANENT"},
        std::pair{service_type::fixed, "STATIC"}, std::pair{service_type::dynamic_sequential, "DYNAMIC_SEQUENTIAL"}}) {
    const service_instance one{.name = "s", .id = "i", .type = type};
    EXPECT_THAT(to_json(one).value(), HasSubstr("\"serviceType\":\"" + std::string(name) + "\""));
    EXPECT_EQ(parsed(to_json(one).value()).type, type);
    EXPECT_EQ(to_string(type), name);
  }
}

TEST(ServiceJson, an_instance_may_be_disabled) {
  EXPECT_FALSE(parsed(R"({"name":"s","id":"i","enabled":false})").enabled);
  EXPECT_FALSE(parsed(R"({"name":"s","id":"i","enabled":null})").enabled) << "as Jackson reads it";
  EXPECT_TRUE(parsed(R"({"name":"s","id":"i"})").enabled) << "as Curator 5.4 writes by default";
  EXPECT_THAT(to_json({.name = "s", .id = "i", .enabled = false}).value(), HasSubstr(R"("enabled":false)"));
}

TEST(ServiceJson, what_is_no_instance_is_refused_without_showing_it) {
  for (const auto* json :
       {"", "secret", "[]", "7", "{}", R"({"name":"secret"})", R"({"id":"secret"})", R"({"name":"","id":"secret"})",
        R"({"name":"s","id":["secret"]})", R"({"name":"s","id":"i","port":"secret"})",
        R"({"name":"s","id":"i","port":3000000000})", R"({"name":"s","id":"i","sslPort":1.5})",
        R"({"name":"s","id":"i","address":{"secret":1}})", R"({"name":"s","id":"i","serviceType":"secret"})",
        R"({"name":"s","id":"i","uriSpec":"secret"})", R"({"name":"s","id":"i","uriSpec":{"parts":["secret"]}})",
        R"({"name":"s","id":"i","uriSpec":{"parts":[{"value":"secret}","variable":false}]}})",
        R"({"name":"s","id":"i","registrationTimeUTC":"secret"})", R"({"name":"s","id":"i","enabled":"secret"})"}) {
    const auto found = parse_service_instance(json);
    ASSERT_FALSE(found) << json;
    EXPECT_EQ(found.error().code(), errc::data_inconsistency);
    EXPECT_THAT(found.error().message(), Not(HasSubstr("secret")));
  }
}

TEST(ServiceJson, nesting_without_end_is_refused_before_it_costs_the_stack) {
  const auto nested = [](std::size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); };
  const auto around = [](const std::string& payload) { return R"({"name":"s","id":"i","payload":)" + payload + "}"; };
  EXPECT_EQ(parsed(around(nested(200))).payload, nested(200));
  EXPECT_FALSE(parse_service_instance(around(nested(201))));
  EXPECT_FALSE(parse_service_instance(around(nested(500'000))));
  EXPECT_FALSE(parse_service_instance(around(std::string(1'000'000, '['))));
  EXPECT_FALSE(to_json({.name = "s", .id = "i", .payload = nested(500'000)}));
  const std::string brackets = '"' + std::string(1000, '[') + R"(\"[[")";
  EXPECT_EQ(parsed(around(brackets)).payload, brackets) << "within text they are text";
}

TEST(ServiceJson, what_cannot_be_written_is_refused) {
  for (const auto* payload : {"words", "{", "{\"a\":1} 2"}) {
    EXPECT_EQ(to_json({.name = "s", .id = "i", .payload = payload}).error().code(), errc::invalid_argument);
  }
  for (const auto* spec : {"{", "}", "{a", "a}", "{a{b}}", "{a}}"}) {
    EXPECT_EQ(to_json({.name = "s", .id = "i", .uri_spec = spec}).error().code(), errc::invalid_argument) << spec;
  }
  EXPECT_EQ(parsed(to_json({.name = "s", .id = "\xff"}).value()).id, "\xEF\xBF\xBD")
      << "no exception for what is no UTF-8";
}

TEST(ServiceJson, a_uri_is_made_of_its_variables) {
  service_instance one{.name = "shop", .id = "i-1", .address = "h", .port = 80, .registration_time = 17};
  EXPECT_EQ(service_uri(one), "");
  one.uri_spec =
      "{scheme}://{address}:{port}/{name}/{id}?{ssl-port}{unknown}{registration-time-utc}-{service-type}{[}{]}";
  EXPECT_EQ(service_uri(one), "http://h:80/shop/i-1?17-dynamic{}");
  one.ssl_port = 443;
  EXPECT_EQ(service_uri(one), "https://h:80/shop/i-1?44317-dynamic{}");
}

}  // namespace
}  // namespace zkr::recipes::testing
