# The folders mirror src/ and recipes/.
add_subdirectory(core)
add_subdirectory(wire)
add_subdirectory(client)
add_subdirectory(transport)
add_subdirectory(kit)
