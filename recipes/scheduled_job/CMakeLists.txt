target_sources(
  zkrecipes
  PRIVATE
    firings.cpp
    host_zone.cpp
    job_actions.cpp
    job_clocks.cpp
    job_history.cpp
    job_machines.cpp
    job_plan.cpp
    job_schedule.cpp
    job_start.cpp
    scheduled_job.cpp
    time_zone.cpp
    zone_file.cpp)

# The tool replaces this file, so it needs an object file of its own.
set_source_files_properties(time_zone.cpp TARGET_DIRECTORY zkrecipes PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
                                                                                SKIP_PRECOMPILE_HEADERS ON)
if(TARGET cctz::cctz)
  set_source_files_properties(time_zone.cpp TARGET_DIRECTORY zkrecipes PROPERTIES COMPILE_DEFINITIONS ZKRECIPES_HAS_CCTZ)
endif()

zkr_public_headers(
  zkrecipes
  recipes/job_schedule.hpp
  recipes/scheduled_job.hpp)
