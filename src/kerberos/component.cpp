#include "kerberos/kerberos_login.hpp"

// Registers Kerberos when the program starts. zkr_always_link in src/CMakeLists.txt tells the linker to keep this symbol.
extern "C" {
extern const bool zkrecipes_kerberos_is_here;
const bool zkrecipes_kerberos_is_here = (zkr::wire::provide_kerberos(zkr::kerberos::make_login), true);
}
