/* A library for LD_PRELOAD that counts the bytes of large copies in memory; see counted-broker.ts.
 * The count is a 64-bit number in the file that COPY_COUNT_FILE names. Compile with -fno-builtin. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Smaller copies are mostly V8's own. Every batch of the suite is larger. */
#define COUNTED_BYTES_MIN 1024

/* This second name of glibc's memmove needs no dlsym, which might itself copy. */
void *__memmove_chk(void *target, const void *source, size_t length, size_t room);

static uint64_t *count;

__attribute__((constructor)) static void map_count(void) {
  int file = open(getenv("COPY_COUNT_FILE"), O_RDWR);
  void *mapped = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  count = mapped;
}

void *memmove(void *target, const void *source, size_t length) {
  if (length >= COUNTED_BYTES_MIN && count != NULL) __atomic_fetch_add(count, length, __ATOMIC_RELAXED);
  return __memmove_chk(target, source, length, length);
}

void *memcpy(void *target, const void *source, size_t length) { return memmove(target, source, length); }
