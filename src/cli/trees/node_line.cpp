#include "cli/trees/node_line.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/common/acl_text.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/json_text.hpp"
#include "core/base64.hpp"
#include "kit/acl_inheritance.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

struct kind_name {
  create_mode kind;
  std::string_view name;
};
constexpr std::array kind_names{kind_name{create_mode::persistent, "persistent"},
                                kind_name{create_mode::ephemeral, "ephemeral"},
                                kind_name{create_mode::container, "container"}, kind_name{create_mode::ttl, "ttl"}};

// Stores the data as text if it is printable, and otherwise as base64.
void put_readable(nlohmann::ordered_json& into, const std::string& data) {
  std::string one_line = data;
  std::replace_if(
      one_line.begin(), one_line.end(), [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  if (printable(one_line) == one_line) return put_data(into, data);
  into["data_base64"] = detail::to_base64(data);
}

error wrong_line(std::string what) { return error(errc::invalid_argument, {}, {}, std::move(what)); }

result<void> take_acl(const nlohmann::json& from, exported_node& into) {
  if (!from.is_array()) return wrong_line("'acl' must be an array");
  for (const nlohmann::json& text : from) {
    const auto one = text.is_string() ? parse_acl(text.get_ref<const std::string&>()) : std::nullopt;
    if (!one)
      return wrong_line(
          text.dump() +
          " is not an ACL entry; use one string SCHEME:ID:PERMISSIONS for each entry, such as \"world:anyone:cdrwa\"");
    if (detail::hides_its_hash(*one))
      return wrong_line(text.dump() + " has x in place of the password hash; export again with the ADMIN permission");
    into.acl.push_back(*one);
  }
  return {};
}

template <typename Integer>
result<void> take_integer(const std::string& name, const nlohmann::json& value, std::uint64_t least, std::uint64_t most,
                          Integer& into) {
  if (!value.is_number_unsigned() || value.get<std::uint64_t>() < least || value.get<std::uint64_t>() > most) {
    return wrong_line(fmt::format("'{}' must be an integer from {} to {}", name, least, most));
  }
  into = value.get<Integer>();
  return {};
}

result<void> take_member(const std::string& name, const nlohmann::json& value, exported_node& into) {
  constexpr std::uint64_t largest_int32 = std::numeric_limits<std::int32_t>::max();
  if (name == "acl") return take_acl(value, into);
  if (name == "ttl_ms") return take_integer(name, value, 1, (std::uint64_t{1} << 40U) - 1, into.ttl_ms);
  if (name == "next_sequence") return take_integer(name, value, 0, largest_int32, into.next_sequence);
  if (name == "export_end") return take_integer(name, value, 1, largest_int32, into.export_total);
  if (name == "export_start") {
    if (!value.is_boolean()) return wrong_line("'export_start' must be true or false");
    into.starts_export = value.get<bool>();
    return {};
  }
  if (name == "data" && value.is_null()) {
    into.data.reset();
    return {};
  }
  if (name != "path" && name != "kind" && name != "data" && name != "data_base64") {
    return wrong_line(fmt::format("unknown field '{}'", name));
  }
  if (!value.is_string()) return wrong_line(fmt::format("'{}' must be a string", name));
  const auto& text = value.get_ref<const std::string&>();
  if (name == "path") into.path = text;
  if (name == "data") into.data = text;
  if (name == "data_base64") {
    auto bytes = detail::from_base64(text);
    if (!bytes) return wrong_line("'data_base64' is not valid base64");
    into.data = *std::move(bytes);
  }
  if (name == "kind") {
    const auto found = std::find_if(kind_names.begin(), kind_names.end(),
                                    [&text](const kind_name& known) { return known.name == text; });
    if (found == kind_names.end()) return wrong_line("'kind' must be persistent, ephemeral, container or ttl");
    into.kind = found->kind;
  }
  return {};
}

int rank_in_path(char c) noexcept { return c == '/' ? 0 : static_cast<unsigned char>(c); }

}  // namespace

result<std::string> to_line(const exported_node& which) {
  nlohmann::ordered_json object{{"path", which.path}};
  if (which.kind != create_mode::persistent) {
    object["kind"] = std::find_if(kind_names.begin(), kind_names.end(), [&which](const kind_name& known) {
                       return known.kind == which.kind;
                     })->name;
  }
  if (which.kind == create_mode::ttl) object["ttl_ms"] = which.ttl_ms;
  auto& list = object["acl"] = nlohmann::ordered_json::array();
  for (const acl_entry& one : which.acl) list.push_back(acl_text(one));
  if (!which.data) object["data"] = nullptr;
  if (which.data && !which.data->empty()) put_readable(object, *which.data);
  if (which.next_sequence > 0) object["next_sequence"] = which.next_sequence;
  if (which.starts_export) object["export_start"] = true;
  if (which.export_total > 0) object["export_end"] = which.export_total;
  try {
    return object.dump() + '\n';
  } catch (const nlohmann::json::type_error&) {
    return error(errc::invalid_argument, "export", which.path, "the znode's path or ACL is not valid UTF-8");
  }
}

result<exported_node> parse_line(std::string_view line) {
  const auto parsed = parse_json(line);
  if (!parsed) return wrong_line("expected a JSON object; " + parsed.error().detail());
  const nlohmann::json& object = *parsed;
  if (!object.is_object()) return wrong_line("expected a JSON object");
  exported_node node;
  for (const auto& [name, value] : object.items()) {
    if (auto taken = take_member(name, value, node); !taken) return std::move(taken).error();
  }
  if (object.contains("data") && object.contains("data_base64"))
    return wrong_line("'data' and 'data_base64' cannot both be set");
  if (!object.contains("path")) return wrong_line("'path' is missing");
  if (auto good = check_path(node.path); !good) return wrong_line("'path': " + good.error().message());
  if ((node.kind == create_mode::ttl) != object.contains("ttl_ms"))
    return wrong_line("kind ttl and 'ttl_ms' must be used together");
  node.has_acl = !node.acl.empty();
  if (!node.has_acl) node.acl = open_acl();
  return node;
}

bool comes_before(std::string_view path, std::string_view other) noexcept {
  return std::lexicographical_compare(path.begin(), path.end(), other.begin(), other.end(),
                                      [](char a, char b) { return rank_in_path(a) < rank_in_path(b); });
}

bool is_of_server(std::string_view path) noexcept {
  return path == "/zookeeper" || path == "/zookeeper/config" || path == "/zookeeper/quota";
}

}  // namespace zkr::cli
