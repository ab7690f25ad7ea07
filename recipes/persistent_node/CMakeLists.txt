target_sources(zkrecipes PRIVATE persistent_node.cpp)

zkr_public_headers(
  zkrecipes
  recipes/persistent_node.hpp)
