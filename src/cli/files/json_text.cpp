#include "cli/files/json_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cli/files/limits.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

std::string json_syntax_error(std::string_view text, std::size_t offset, std::string_view why) {
  const std::size_t line_start = text.substr(0, offset).rfind('\n') + 1;  // npos + 1 is 0
  const bool has_lines = text.find('\n') != std::string_view::npos;
  return fmt::format("{}invalid JSON at column {}: {}",
                     has_lines ? fmt::format("line {}: ", detail::line_at(text, offset)) : "", offset - line_start + 1,
                     why);
}

/// Builds a document from the events of the library's parser, and stops at the first problem.
class checked_json_builder final : public nlohmann::json::json_sax_t {
 public:
  using json = nlohmann::json;

  checked_json_builder(std::string_view text, json_fractions fractions, json& document)
      : text_(text), fractions_(fractions), next_(&document) {}

  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add(value); }
  bool number_unsigned(number_unsigned_t value) override { return add(value); }
  bool number_float(number_float_t value, const string_t& spelling) override {
    return fractions_ == json_fractions::as_strings ? add(spelling) : add(value);
  }
  bool string(string_t& value) override { return add(std::move(value)); }
  bool binary(binary_t& /*value*/) override { return false; }  // JSON text has no binary values
  bool start_object(std::size_t /*size*/) override { return start(json::object()); }
  bool start_array(std::size_t /*size*/) override { return start(json::array()); }
  bool end_object() override { return end(); }
  bool end_array() override { return end(); }

  bool key(string_t& name) override {
    const auto [member, is_new] = open_.back()->get_ref<json::object_t&>().try_emplace(name);
    next_ = &member->second;
    if (!is_new) problem_ = fmt::format("the key '{}' appears more than once in a JSON object", name.substr(0, 200));
    return is_new;
  }

  bool parse_error(std::size_t bytes_read, const std::string& /*token*/, const json::exception& thrown) override {
    // The library writes "... while parsing value - REASON; last read: 'TEXT'". That text may be a secret.
    std::string_view why = thrown.what();
    why = why.substr(0, why.find("; last read"));
    const std::size_t dash = why.find(" - ");
    why = dash == std::string_view::npos ? "a number is out of range" : why.substr(dash + 3);
    const std::size_t end = text_.find_last_not_of(" \t\r\n") + 1;
    problem_ = bytes_read > end
                   ? json_syntax_error(text_, end, "the document is incomplete; it may have been truncated")
                   : json_syntax_error(text_, std::max<std::size_t>(bytes_read, 1) - 1, why);
    return false;
  }

 private:
  bool add(json value) {
    if (!open_.empty() && open_.back()->is_array()) next_ = &open_.back()->emplace_back();
    *next_ = std::move(value);
    return true;
  }
  bool start(json container) {
    if (open_.size() == max_json_depth) {
      problem_ = fmt::format("the JSON is nested deeper than the limit of {} levels", max_json_depth);
      return false;
    }
    add(std::move(container));
    open_.push_back(next_);
    return true;
  }
  bool end() {
    open_.pop_back();
    return true;
  }

  std::string_view text_;
  json_fractions fractions_;
  json* next_;               ///< Where the next value goes, unless it is an element of an array.
  std::vector<json*> open_;  ///< The arrays and objects that have not ended, outermost first.
  std::string problem_;
};

}  // namespace

result<nlohmann::json> parse_json(std::string_view text, json_fractions fractions) {
  // Reject NUL bytes, because the JSON library treats one as the end of the text and would ignore the rest.
  if (const std::size_t nul = text.find('\0'); nul != std::string_view::npos) {
    return error(errc::invalid_argument, {}, {}, json_syntax_error(text, nul, "unexpected NUL byte"));
  }
  nlohmann::json document;
  checked_json_builder builder(text, fractions, document);
  if (!nlohmann::json::sax_parse(text, &builder)) return error(errc::invalid_argument, {}, {}, builder.problem());
  return result<nlohmann::json>(std::move(document));
}

}  // namespace zkr::cli
