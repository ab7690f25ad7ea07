#define ZKRECIPES_BOOST_ASIO
#include <zkrecipes/asio.hpp>

// Behind the standard library: see docs/client/asio.md.
#include <boost/asio/use_future.hpp>

int main() {
  const auto nobody = zkr::async(zkr::operations());
  return nobody.get("/", boost::asio::use_future).get().error().code() == zkr::errc::closed ? 0 : 1;
}
