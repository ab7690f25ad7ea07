#include "companion/detach.hpp"

#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>

#include "core/platform/system_calls.hpp"

namespace zkr::companion {
namespace {

int release_read_only_segments(dl_phdr_info* object, std::size_t /*size*/, void* /*data*/) {
  const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const auto& segment = object->dlpi_phdr[i];
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
    const auto address = object->dlpi_addr + segment.p_vaddr;
    const auto begin = (address + page - 1) / page * page;  // whole pages only: a writable segment may share the others
    const auto end = (address + segment.p_memsz) / page * page;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): ELF describes addresses as integers
    if (begin < end) ::madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED);
  }
  return 0;
}

}  // namespace

bool keep_only(std::vector<int>& kept) {
  const int first = STDERR_FILENO + 1;
  const int end = first + static_cast<int>(kept.size());
  // Two steps, because a descriptor may have the number that another one is to get.
  for (int& number : kept) number = ::fcntl(number, F_DUPFD, end);
  for (int target = first; int& number : kept) {
    number = ::dup2(number, target++);
    if (number < 0) return false;
  }
  platform::close_from(end);
  for (int stream = 0; stream < first; ++stream) {
    ::close(stream);
    (void)::open("/dev/null", O_RDWR);  // it gets the lowest free number
  }
  return true;
}

void release_unused_pages() noexcept {
  platform::trim_heap();
  ::dl_iterate_phdr(release_read_only_segments, nullptr);
}

}  // namespace zkr::companion
