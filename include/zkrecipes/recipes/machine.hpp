#pragma once

/// @file
/// The recipe kit: state machines, their driver and helper functions. This header includes all parts of it.
///
/// Every recipe's algorithm is a *machine*: a class without I/O, clocks or threads that receives events and responds
/// with actions. One driver performs the actions of all machines with the client's asynchronous operations. A machine
/// can therefore be tested with tables of events, and a simulation can run it under any schedule.
///
/// Derive your recipe from recipes::settled_machine, which handles lost replies. Derive from recipes::machine only if
/// you need to see every raw event.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <any>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/recipes/kit/actions.hpp"
#include "zkrecipes/recipes/kit/driver.hpp"
#include "zkrecipes/recipes/kit/events.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"
#include "zkrecipes/recipes/kit/state_machine.hpp"
