find_package(CLI11 REQUIRED GLOBAL)
find_package(cpp_httplib REQUIRED GLOBAL)
include(GNUInstallDirs)

# All of the tool but its main(), for test/cli.
add_library(zkr_cli STATIC)
set_target_properties(zkr_cli PROPERTIES CXX_EXTENSIONS OFF)
zkr_private_includes(zkr_cli)
target_link_libraries(
  zkr_cli
  PUBLIC zkrecipes
  PRIVATE zkrecipes_server zkr_ensembles CLI11::CLI11 nlohmann_json::nlohmann_json fmt::fmt-header-only ${CMAKE_DL_LIBS})
# From the tool's folder to that of its module, as installed.
cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_LIBDIR BASE_DIRECTORY "${CMAKE_INSTALL_FULL_BINDIR}" OUTPUT_VARIABLE to_libraries)
set_source_files_properties(module.cpp PROPERTIES COMPILE_DEFINITIONS "ZKRECIPES_MODULE_FOLDER=\"${to_libraries}/zkrecipes\"")

target_sources(
  zkr_cli
  PRIVATE
    access_commands.cpp
    admin_port.cpp
    announcer.cpp
    break_command.cpp
    command_line.cpp
    config_command.cpp
    config_file.cpp
    config_watch.cpp
    connection.cpp
    contest.cpp
    elect.cpp
    elect_command.cpp
    command_loop.cpp
    elect_loop.cpp
    ensemble_command.cpp
    ensemble_start.cpp
    fault_json.cpp
    fault_port.cpp
    group_standing.cpp
    guardian.cpp
    guardian_process.cpp
    http.cpp
    identity.cpp
    job_runs.cpp
    lent_terminal.cpp
    lock_command.cpp
    manual.cpp
    manual_command.cpp
    member_table.cpp
    module.cpp
    read_commands.cpp
    read_file.cpp
    register_command.cpp
    register_loop.cpp
    runnable.cpp
    server_command.cpp
    server_request.cpp
    signals.cpp
    standing.cpp
    stat_text.cpp
    text.cpp
    tool.cpp
    warden.cpp
    who_command.cpp
    write_commands.cpp
    # For those who look after servers.
    check_command.cpp
    doctor_command.cpp
    doctor_contenders.cpp
    doctor_servers.cpp
    doctor_sessions.cpp
    interview.cpp
    known_server.cpp
    operator_commands.cpp
    server_activity.cpp
    server_words.cpp
    session_survey.cpp
    sessions_command.cpp
    terminal_screen.cpp
    text_table.cpp
    top_command.cpp
    # Whole trees, in files and from folders.
    copy.cpp
    copying.cpp
    data_export.cpp
    data_request.cpp
    data_restore.cpp
    edit.cpp
    export_command.cpp
    export_file.cpp
    find.cpp
    grep.cpp
    import_command.cpp
    import_file.cpp
    importer.cpp
    live_tree.cpp
    mirror.cpp
    mirror_pass.cpp
    node_line.cpp
    node_removal.cpp
    node_source.cpp
    place.cpp
    progress.cpp
    read_ahead.cpp
    server_clock.cpp
    shell_command.cpp
    tree_changes.cpp
    tree_commands.cpp
    tree_listing.cpp
    watch.cpp
    # Behind the others: they take the names of the server for their own.
    data_command.cpp
    data_text.cpp)

# Half of the time that a command's file takes to compile goes to the parser's headers: few large pieces, then.
set_target_properties(zkr_cli PROPERTIES UNITY_BUILD_BATCH_SIZE 45)
# Commands leave most of their work to the libraries; with less optimisation they compile in two thirds of the time.
if(ZKRECIPES_SANITIZE)
  target_compile_options(zkr_cli PRIVATE $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>)
elseif(ZKRECIPES_QUICK_TOOL)
  target_compile_options(zkr_cli PRIVATE -O1)
endif()

add_executable(zkr)
set_target_properties(zkr PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}" CXX_EXTENSIONS OFF)
zkr_private_includes(zkr)
# The libraries first: of a template that they and the commands use, the linker keeps the copy that it meets first.
target_link_libraries(zkr PRIVATE zkrecipes_core zkrecipes_server zkrecipes zkr_cli)
# Scripts call it again and again, and half of such a call was the loading of libraries. zkr_http.so loads a libstdc++ of its
# own: no exception may cross from one into the other.
if(NOT ZKRECIPES_SANITIZE)
  target_link_options(zkr PRIVATE -static-libstdc++ -static-libgcc)
endif()

target_sources(zkr PRIVATE main.cpp)

# The HTTP ports of `zkr server`, loaded when they are asked for.
add_library(zkr_http MODULE)
set_target_properties(zkr_http PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}" CXX_EXTENSIONS OFF)
target_compile_features(zkr_http PRIVATE cxx_std_20)
zkr_private_includes(zkr_http)
target_include_directories(zkr_http PRIVATE "${PROJECT_SOURCE_DIR}/include")
target_link_libraries(zkr_http PRIVATE httplib::httplib nlohmann_json::nlohmann_json)
target_sources(zkr_http PRIVATE http_server.cpp)
add_dependencies(zkr zkr_http)

# TLS, likewise.
if(TARGET zkrecipes_tls)
  add_library(zkr_tls MODULE)
  set_target_properties(zkr_tls PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}" CXX_EXTENSIONS OFF)
  zkr_private_includes(zkr_tls)
  target_link_libraries(zkr_tls PRIVATE zkrecipes_tls)
  target_sources(zkr_tls PRIVATE tls_module.cpp)
  add_dependencies(zkr zkr_tls)
endif()

# And Kerberos.
if(TARGET zkrecipes_kerberos)
  add_library(zkr_kerberos MODULE)
  set_target_properties(zkr_kerberos PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}" CXX_EXTENSIONS
                                                                                                           OFF)
  zkr_private_includes(zkr_kerberos)
  target_link_libraries(zkr_kerberos PRIVATE zkrecipes_kerberos)
  target_sources(zkr_kerberos PRIVATE kerberos_module.cpp)
  add_dependencies(zkr zkr_kerberos)
endif()
