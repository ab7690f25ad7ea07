zkr_add_test(cli_unit job_runs_test.cpp member_table_test.cpp text_test.cpp warden_test.cpp LIBS zkr_cli)
zkr_add_test(cli_files line_reader_test.cpp LIBS zkr_cli)
zkr_add_test(cli_guardian descendants_test.cpp guardian_test.cpp LIBS zkr_cli)

set(environment "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}" "PYTHONPATH=${PROJECT_SOURCE_DIR}/test/support")

# add_python_test(<name> <script> [<argument>…]): a script of unittest classes.
function(add_python_test name script)
  math(EXPR timeout "180 * ${ZKRECIPES_TEST_TIME_FACTOR}")
  add_test(NAME cli.${name} COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" ${ARGN})
  # They take long, and come first.
  set_tests_properties(cli.${name} PROPERTIES LABELS cli COST 10 TIMEOUT ${timeout} ENVIRONMENT "${environment}")
endfunction()

add_python_test(check_terms check_terms_test.py "${PROJECT_SOURCE_DIR}/scripts/check-terms")

if(TARGET zkr)
  foreach(class IN ITEMS reading_and_writing wrong_usage no_server serving faults)
    add_python_test(tool.${class} tool_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS printing effects)
    add_python_test(server.${class} server_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS status files servers)
    add_python_test(ensemble.${class} ensemble_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS commands all_data numbers hostile loading settings)
    add_python_test(admin.${class} admin_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS bundled on_apache)
    add_python_test(acl_option.${class} acl_option_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  add_python_test(tree_acl tree_acl_test.py $<TARGET_FILE:zkr>)
  add_python_test(hangup hangup_test.py $<TARGET_FILE:zkr>)
  add_python_test(config config_test.py $<TARGET_FILE:zkr>)
  add_python_test(configurations configurations_test.py $<TARGET_FILE:zkr>)
  foreach(class IN ITEMS jobs outages servers_named streams)
    add_python_test(${class} jobs_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  if(NOT ZKRECIPES_SANITIZE)  # its runtime has to be the first library
    add_python_test(periods periods_test.py $<TARGET_FILE:zkr>)
  endif()
  add_python_test(terminal terminal_test.py $<TARGET_FILE:zkr>)
  add_python_test(manual manual_test.py $<TARGET_FILE:zkr>)
  foreach(class IN ITEMS copying moving mirroring searching watching editing long_jobs)
    add_python_test(trees.${class} trees_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  add_python_test(log log_test.py $<TARGET_FILE:zkr>)
  add_python_test(durability durability_test.py $<TARGET_FILE:zkr>)
  add_python_test(data data_test.py $<TARGET_FILE:zkr>)
  add_python_test(data.restore restore_test.py $<TARGET_FILE:zkr>)
  add_python_test(data.export export_test.py $<TARGET_FILE:zkr>)
  add_python_test(who who_test.py $<TARGET_FILE:zkr>)
  foreach(class IN ITEMS advice breaking semaphores counters)
    add_python_test(contenders.${class} contenders_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  add_executable(negative_id_server negative_id_server.cpp)
  target_link_libraries(negative_id_server PRIVATE zkrecipes_server)
  add_python_test(negative_ids negative_ids_test.py $<TARGET_FILE:zkr> $<TARGET_FILE:negative_id_server>)
  add_test(NAME cli.break COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/break_test.py" $<TARGET_FILE:zkr>
                                  $<TARGET_FILE:lock_holder>)
  set_tests_properties(cli.break PROPERTIES LABELS cli COST 10 TIMEOUT 600 ENVIRONMENT "${environment}")
  foreach(class IN ITEMS check sessions top doctor ensemble_files apache)
    add_python_test(operators.${class} operators_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(name IN ITEMS damage moving apache_load)
    add_test(NAME cli.${name} COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py"
                                      $<TARGET_FILE:zkr>)
    set_tests_properties(
      cli.${name}
      PROPERTIES
        LABELS cli
        SKIP_RETURN_CODE 77
        PROCESSORS 2
        COST 200
        TIMEOUT 600
        ENVIRONMENT "${environment}")
  endforeach()
  foreach(class IN ITEMS candidates claiming_candidates commands claiming_commands losses claiming_losses locks locking_commands
                      locking_losses)
    add_python_test(elect.${class} elect_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS locking electing registering leftovers bystanders survivors)
    add_python_test(process_tree.${class} process_tree_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  foreach(class IN ITEMS nodes commands services)
    add_python_test(register.${class} register_test.py $<TARGET_FILE:zkr> ${class})
  endforeach()
  if(TARGET example_election)
    add_python_test(client_examples client_examples_test.py $<TARGET_FILE:zkr> $<TARGET_FILE_DIR:example_basics>)
    add_python_test(examples examples_test.py $<TARGET_FILE:zkr> $<TARGET_FILE_DIR:example_election>)
    add_python_test(tutorials tutorials_test.py $<TARGET_FILE:zkr> $<TARGET_FILE_DIR:example_primary>)
  endif()
endif()
