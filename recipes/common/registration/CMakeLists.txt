target_sources(zkrecipes PRIVATE kept_node.cpp registration_keeper.cpp registration_machine.cpp)
