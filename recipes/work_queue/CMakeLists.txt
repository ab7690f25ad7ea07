target_sources(
  zkrecipes
  PRIVATE
    claimed_task.cpp
    inspection.cpp
    layout.cpp
    producer_machine.cpp
    queue_service.cpp
    shared_finish.cpp
    sweeper_machine.cpp
    task_machine.cpp
    work_queue.cpp
    worker_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/work_queue.hpp)
