#pragma once

#include <asio/version.hpp>

// The tokens `deferred` and `as_tuple` are experimental in Asio 1.22.
#if ASIO_VERSION >= 102400
#include <asio/as_tuple.hpp>
#include <asio/deferred.hpp>
namespace asio_tokens = asio;
#else
#include <asio/experimental/as_tuple.hpp>
#include <asio/experimental/deferred.hpp>
namespace asio_tokens = asio::experimental;
#endif
