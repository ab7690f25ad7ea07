target_sources(
  zkrecipes
  PRIVATE
    instance_chooser.cpp
    instance_reader.cpp
    service_discovery.cpp
    service_json.cpp
    service_provider.cpp
    service_watch.cpp)

zkr_public_headers(
  zkrecipes
  recipes/service_discovery.hpp
  recipes/service_instance.hpp
  recipes/service_provider.hpp)
