#include "cli/run/event_printer.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <nlohmann/json.hpp>

#include "cli/common/output.hpp"
#include "cli/common/text.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

using json = nlohmann::ordered_json;

std::string dump(const json& event) { return event.dump(-1, ' ', false, json::error_handler_t::replace); }

std::string_view name(end_reason why) {
  switch (why) {
    case end_reason::resigned: return "resigned";
    case end_reason::expired: return "expired";
    case end_reason::lost: break;
  }
  return "lost";
}

}  // namespace

void event_printer::waiting() {
  if (style_ == style::text) line(fmt::format("{} {} {}", printable(id_), waiting_, printable(path_)));
}

void event_printer::granted(std::int64_t token, time_point at, time_point valid_until) {
  announced_end_ = valid_until;
  if (style_ == style::text) line(fmt::format("{} {}, fencing token {}", printable(id_), holding_, token));
  if (style_ == style::events) {
    line(dump({{"event", "granted"},
               {"path", path_},
               {"id", id_},
               {"token", token},
               {"at_ns", nanoseconds(at)},
               {"valid_until_ns", nanoseconds(valid_until)},
               {"pid", getpid()}}));
  }
}

void event_printer::renewed(std::int64_t token, time_point at, time_point valid_until, bool is_longer) {
  if (style_ == style::events) {
    line(dump({{"event", is_longer ? "renewed" : "shortened"},
               {"token", token},
               {"at_ns", nanoseconds(at)},
               {"valid_until_ns", nanoseconds(valid_until)}}));
  }
  announced_end_ = valid_until;
}

void event_printer::ended(std::int64_t token, time_point at, end_reason why, grant_cause cause) {
  if (style_ == style::text) {
    line(fmt::format("{} no longer {}: {}", printable(id_), holding_,
                     why == end_reason::resigned  ? "resigned"
                     : why == end_reason::expired ? "the lease ran out"
                                                  : "it was taken away"));
  }
  if (style_ == style::events) {
    line(dump({{"event", "ended"},
               {"token", token},
               {"at_ns", nanoseconds(at)},
               {"reason", name(why)},
               {"cause", zkr::to_string(cause)}}));
  }
}

void event_printer::leads(const std::optional<participant>& leader, time_point at) {
  if (style_ == style::text) {
    line(leader ? fmt::format("{} leads, fencing token {}", printable(leader->id), leader->fencing_token)
                : "nobody leads");
  }
  if (style_ == style::events) {
    line(leader ? dump({{"event", "leader"},
                        {"path", path_},
                        {"id", leader->id},
                        {"token", leader->fencing_token},
                        {"at_ns", nanoseconds(at)}})
                : dump({{"event", "no_leader"}, {"path", path_}, {"at_ns", nanoseconds(at)}}));
  }
}

void event_printer::line(std::string text) {
  if (style_ == style::text && where_ == output::error) return fmt::print(platform::error_stream(), "{}\n", text);
  works_ = works_ && print_line(std::move(text), announced_end_);
}

}  // namespace zkr::cli
