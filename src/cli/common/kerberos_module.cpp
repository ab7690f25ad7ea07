// The module zkr_kerberos.so, which is loaded only for Kerberos authentication.

#include "kerberos/kerberos_login.hpp"

extern "C" zkr::wire::kerberos_factory zkr_kerberos();

extern "C" zkr::wire::kerberos_factory zkr_kerberos() { return zkr::kerberos::make_login; }
