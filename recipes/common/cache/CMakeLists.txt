target_sources(zkrecipes PRIVATE cache_display.cpp cache_hub.cpp cache_machine.cpp cached_tree.cpp known_tree.cpp member_watch.cpp)
