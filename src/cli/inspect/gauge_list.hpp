#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/text.hpp"

// The Prometheus text format.
namespace zkr::cli {

[[nodiscard]] inline std::string metric_label(std::string_view name, std::string_view value) {
  std::string text = fmt::format("{}=\"", name);
  for (const char c : printable(value)) {
    if (c == '\\' || c == '"') text += '\\';
    text += c;
  }
  return text + '"';
}

/// Collects gauges. The format requires that all samples of a metric are adjacent.
class gauge_list {
 public:
  template <typename Number>
  void add(std::string_view name, std::string_view help, const std::string& labels, Number value) {
    auto metric = std::find_if(metrics_.begin(), metrics_.end(), [name](const auto& one) { return one.first == name; });
    if (metric == metrics_.end()) {
      metric = metrics_.emplace(metric, name, fmt::format("# HELP {0} {1}\n# TYPE {0} gauge\n", name, help));
    }
    metric->second += fmt::format("{}{} {}\n", name, labels.empty() ? "" : "{" + labels + "}", value);
  }

  [[nodiscard]] std::string text() const {
    std::string all;
    for (const auto& one : metrics_) all += one.second;
    return all;
  }

 private:
  std::vector<std::pair<std::string_view, std::string>> metrics_;  ///< The name and the lines of each.
};

}  // namespace zkr::cli
