// A library that bench/slow-disk preloads into a server. Each sync only waits, for as many milliseconds as the file
// $ZKR_BENCH_SYNC_FILE has bytes.
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>

extern "C" int fdatasync(int /*descriptor*/) {
  const char* const path = std::getenv("ZKR_BENCH_SYNC_FILE");
  struct stat file {};
  if (path != nullptr && ::stat(path, &file) == 0) ::usleep(static_cast<useconds_t>(file.st_size) * 1000);
  return 0;
}
