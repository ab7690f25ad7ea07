# The recipe kit: the driver that runs a recipe's state machine, and writes that resolve an unknown outcome.
target_sources(
  zkrecipes
  PRIVATE
    commit_traces.cpp
    conditions.cpp
    contender_data.cpp
    contender_write.cpp
    idempotent.cpp
    idempotent_commit.cpp
    lock_break.cpp
    read_budget.cpp
    read_queue.cpp
    recipe_driver.cpp
    recipe_kit.cpp
    settled_machine.cpp
    settled_requests.cpp
    settled_write.cpp)
