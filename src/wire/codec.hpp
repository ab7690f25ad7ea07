#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "wire/frame.hpp"
#include "wire/messages.hpp"
#include "wire/reader.hpp"
#include "wire/writer.hpp"

// Converts between messages and bytes. A "frame" parameter is the payload without its length prefix. The functions
// `append_..._frame` write the prefix too.
namespace zkr::wire {

// ---- whole frames ---------------------------------------------------------------------------------------------------

struct decoded_request {
  /// ok, marshalling_error for a malformed body, or unimplemented for an unknown type. `header` is valid in both cases.
  errc code = errc::ok;
  request_header header;
  request body;
};

/// Decodes a request other than the handshake. Bytes after its body are ignored. A frame that is too short for the
/// header gives marshalling_error and a header of type `notification`.
[[nodiscard]] decoded_request decode_request(std::string_view frame);

struct decoded_reply {
  /// ok, or marshalling_error if the body does not match the request's type. The server's result is in
  /// the reply header.
  errc code = errc::ok;
  reply body;
};

/// Reads the header and advances `frame` to the body. Returns nothing if the frame is too short.
[[nodiscard]] std::optional<reply_header> decode_reply_header(std::string_view& frame);
/// Decodes the body of a successful reply to a request of type `of`.
[[nodiscard]] decoded_reply decode_reply(std::string_view body, opcode of);
/// Decodes the body that follows a header with xid_notification.
[[nodiscard]] std::optional<watcher_event> decode_event(std::string_view body);

[[nodiscard]] std::optional<connect_request> decode_connect_request(std::string_view frame);
[[nodiscard]] std::optional<connect_reply> decode_connect_reply(std::string_view frame);

void append_request_frame(std::string& out, std::int32_t xid, const request& body);
/// `body` is written only if the header's code is ok.
void append_reply_frame(std::string& out, const reply_header& header, const reply& body);
void append_event_frame(std::string& out, const watcher_event& event, std::int64_t zxid = -1);
void append_connect_request_frame(std::string& out, const connect_request& body);
void append_connect_reply_frame(std::string& out, const connect_reply& body);

// ---- headers and single records -------------------------------------------------------------------------------------
// For a server, which decodes into the type it needs and encodes without an intermediate message. The readers report
// failure through `reader::ok()`.

void write(writer& to, const request_header& header);
void write(writer& to, const reply_header& header);
[[nodiscard]] request_header read_request_header(reader& from);
[[nodiscard]] reply_header read_reply_header(reader& from);

void read(reader& from, create_request& into, opcode type);
void read(reader& from, remove_request& into);
void read(reader& from, exists_request& into);
void read(reader& from, get_data_request& into);
void read(reader& from, set_data_request& into);
void read(reader& from, get_acl_request& into);
void read(reader& from, set_acl_request& into);
void read(reader& from, get_children_request& into, opcode type);
void read(reader& from, sync_request& into);
void read(reader& from, check_request& into);
void read(reader& from, reconfig_request& into);
void read(reader& from, remove_watches_request& into, opcode type);
void read(reader& from, auth_request& into);
void read(reader& from, set_watches_request& into, opcode type);
void read(reader& from, sasl_request& into);
void read(reader& from, get_ephemerals_request& into);
void read(reader& from, get_all_children_number_request& into);
void read(reader& from, add_watch_request& into);
/// Fails for an operation that is not allowed in a multi. Only the four kinds of create, delete, setData and check are.
void read(reader& from, multi_request& into);
/// Fails for any operation other than getData and getChildren.
void read(reader& from, multi_read_request& into);

/// Writes the request without its header.
void write(writer& to, const request& body);

/// Each result of a multi starts with this header. `write_multi_end` ends the list.
void write_multi_header(writer& to, opcode type, errc code = errc::ok);
void write_multi_end(writer& to);
void write_multi_error(writer& to, errc code);
void write(writer& to, const multi_reply& body);
void read(reader& from, multi_reply& into);

}  // namespace zkr::wire
