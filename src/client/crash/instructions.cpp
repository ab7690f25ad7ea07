#include "client/crash/instructions.hpp"

#include <cstring>
#include <type_traits>

namespace zkr::detail {
namespace {

// Both processes run on the same host, so numbers are sent as they are in memory.

struct instruction_writer {
  std::string packet;

  template <typename Value>
  void plain(const Value& value) {
    static_assert(std::is_trivially_copyable_v<Value>);
    packet.append(reinterpret_cast<const char*>(&value), sizeof value);
  }
  void flag(bool value) { plain(static_cast<std::uint8_t>(value)); }
  template <typename Container>
  void size(const Container& container) {
    plain(static_cast<std::uint32_t>(container.size()));
  }
  void text(const std::string& value) {
    size(value);
    packet += value;
  }
  template <typename Part>
  void presence(const std::optional<Part>& part) {
    flag(part.has_value());
  }
};

struct instruction_reader {
  std::string_view rest;
  bool valid = true;

  void take(void* into, std::size_t bytes) {
    valid = valid && bytes <= rest.size();
    if (!valid) return;
    std::memcpy(into, rest.data(), bytes);
    rest.remove_prefix(bytes);
  }
  template <typename Value>
  void plain(Value& value) {
    take(&value, sizeof value);
  }
  void flag(bool& value) {
    std::uint8_t byte = 0;
    plain(byte);
    value = byte != 0;
  }
  template <typename Container>
  void size(Container& container) {
    std::uint32_t count = 0;
    plain(count);
    valid = valid && count <= rest.size();
    container.resize(valid ? count : 0);
  }
  void text(std::string& value) {
    size(value);
    take(value.data(), value.size());
  }
  template <typename Part>
  void presence(std::optional<Part>& part) {
    bool present = false;
    flag(present);
    if (present) part.emplace();
  }
};

/// Defines the packet format, for both encoding and decoding.
template <typename Archive, typename Instructions>
void transfer_instructions(Archive& archive, Instructions& instructions) {
  auto& options = instructions.options;
  archive.plain(instructions.session_id);
  archive.plain(instructions.password);
  archive.text(instructions.server);
  archive.text(options.hosts);
  archive.plain(options.session_timeout);
  archive.plain(options.close_on_crash_delay);
  archive.size(options.auth);
  for (auto& entry : options.auth) {
    archive.text(entry.scheme);
    archive.text(entry.credentials);
  }
  archive.presence(options.tls);
  if (auto& tls = options.tls) {
    for (auto* field : {&tls->ca_file, &tls->ca_folder, &tls->certificate_file, &tls->key_file, &tls->key_password}) {
      archive.text(*field);
    }
    archive.flag(tls->check_names);
  }
  archive.presence(options.login);
  if (auto& login = options.login) {
    for (auto* field : {&login->user, &login->password}) archive.text(*field);
  }
  archive.presence(options.kerberos);
  if (auto& kerberos = options.kerberos) {
    for (auto* field : {&kerberos->principal, &kerberos->keytab, &kerberos->service}) archive.text(*field);
  }
}

}  // namespace

std::string encode_instructions(const companion_instructions& instructions) {
  instruction_writer writer;
  transfer_instructions(writer, instructions);
  return std::move(writer.packet);
}

std::optional<companion_instructions> decode_instructions(std::string_view packet) {
  instruction_reader reader{packet};
  companion_instructions instructions;
  transfer_instructions(reader, instructions);
  if (!reader.valid || !reader.rest.empty()) return std::nullopt;
  return instructions;
}

}  // namespace zkr::detail
