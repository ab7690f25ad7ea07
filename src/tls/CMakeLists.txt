target_sources(zkrecipes_tls PRIVATE component.cpp context.cpp pem_file.cpp tls_stream.cpp)
