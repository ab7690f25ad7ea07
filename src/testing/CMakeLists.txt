target_sources(zkrecipes_testing PRIVATE $<TARGET_OBJECTS:zkr_ensembles>)

target_sources(
  zkrecipes_testing
  PRIVATE
    exploration/contender.cpp
    exploration/network/disturbances.cpp
    exploration/network/follower_stalls.cpp
    exploration/network/lagging_crowd.cpp
    exploration/network/resumed_sessions.cpp
    exploration/operator.cpp
    exploration/participant.cpp
    exploration/picture.cpp
    exploration/play.cpp
    exploration/rare_events.cpp
    exploration/rare_schedule.cpp
    exploration/referee.cpp
    exploration/schedule.cpp
    exploration/shrink.cpp
    exploration/stage.cpp
    exploration/timeline.cpp
    exploration/transitions.cpp
    exploration/work_player.cpp
    sim_ensemble.cpp
    sim_held_write.cpp
    sim_leader.cpp
    sim_standalone_server.cpp
    sim_member.cpp
    sim_network.cpp
    sim_process.cpp
    sim_transport.cpp
    sim_wires.cpp
    simulation.cpp)

zkr_public_headers(
  zkrecipes_testing
  testing/apache_ensemble.hpp
  testing/exploration.hpp
  testing/exploration_bounds.hpp
  testing/exploration_work.hpp
  testing/cut_way.hpp
  testing/server_fixture.hpp
  testing/simulation.hpp
  testing/transitions.hpp)

# Two pieces, which use the same short names: exploration, and the simulation below it.
set_target_properties(zkrecipes_testing PROPERTIES UNITY_BUILD_MODE GROUP)
get_target_property(sources zkrecipes_testing SOURCES)
foreach(source IN LISTS sources)
  if(source MATCHES "/src/testing/(exploration|sim)")
    set_source_files_properties("${source}" TARGET_DIRECTORY zkrecipes_testing PROPERTIES UNITY_GROUP ${CMAKE_MATCH_1})
  endif()
endforeach()
