target_sources(zkrecipes_kerberos PRIVATE component.cpp kerberos_login.cpp)
