target_sources(
  zkrecipes
  PRIVATE
    config_follower.cpp
    config_index.cpp
    config_publication.cpp
    config_store.cpp
    config_text.cpp
    index_recovery.cpp
    last_known_good.cpp
    publish_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/config_store.hpp)
