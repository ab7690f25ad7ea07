#include <dlfcn.h>
#include <gtest/gtest.h>

#include <thread>

#include "host/process_counts.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing {

TEST(plugin, is_loaded_elected_and_unloaded_a_thousand_times) {
  const auto zookeeper = server::start({}).value();
  const auto threads = thread_count();
  const auto descriptors = descriptor_count();
  for (int i = 0; i < 1000; ++i) {
    void* const plugin = ::dlopen(PLUGIN, RTLD_NOW);
    ASSERT_NE(plugin, nullptr) << ::dlerror();
    // The thread ends, so that none of its thread_local objects keeps the plugin loaded.
    std::thread([&] {
      EXPECT_TRUE(
          reinterpret_cast<bool (*)(const char*)>(::dlsym(plugin, "lead_once"))(zookeeper.connect_string().c_str()));
    }).join();
    ::dlclose(plugin);
    ASSERT_EQ(::dlopen(PLUGIN, RTLD_NOW | RTLD_NOLOAD), nullptr) << "the plugin is still loaded";
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == threads && descriptor_count() == descriptors; }));
}

}  // namespace zkr::testing
