#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <exception>
#include <new>

namespace zkr::backend {

/// Gives each large allocation its own memory mapping. Untouched pages then cost nothing, and the memory returns to the
/// system as soon as it is freed. In contrast, malloc keeps large blocks once some have been freed (its threshold
/// grows; see mallopt(3)), and later trims megabytes of them at once.
template <typename T>
struct mapped_allocator {
  using value_type = T;
  static constexpr std::size_t least_mapped_bytes = std::size_t{128} << 10U;

  mapped_allocator() = default;
  template <typename Other>
  mapped_allocator(const mapped_allocator<Other>&) noexcept {
  }  // NOLINT(google-explicit-constructor): as allocators are

  [[nodiscard]] T* allocate(std::size_t count) {
    const std::size_t bytes = count * sizeof(T);
    if (bytes < least_mapped_bytes) return static_cast<T*>(::operator new(bytes));
    void* const at = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) std::terminate();  // the server cannot continue, just as if operator new had thrown
    return static_cast<T*>(at);
  }
  void deallocate(T* at, std::size_t count) noexcept {
    const std::size_t bytes = count * sizeof(T);
    if (bytes < least_mapped_bytes) return ::operator delete(at);
    ::munmap(at, bytes);
  }

  friend bool operator==(const mapped_allocator&, const mapped_allocator&) noexcept { return true; }
};

}  // namespace zkr::backend
