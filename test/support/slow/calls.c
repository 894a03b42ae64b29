/* A library for LD_PRELOAD with a mock name service and slow syncs; see calls.ts.
 *
 * A file in $OTTLA_SLOW_CALLS holds a delay in ms:
 *   fsync   each fsync and fdatasync takes that long, and does nothing else; each write to an O_DSYNC descriptor waits
 *           that long first
 *   NAME    each lookup of that name fails after the delay
 * All other names are 127.0.0.1, so no lookup leaves the process. Each delayed call adds a byte to FILE.count, and
 * each delayed sync of the main thread also to main-thread.count. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static void count(const char *name) {
  char path[1024];
  snprintf(path, sizeof path, "%s/%s.count", getenv("OTTLA_SLOW_CALLS"), name);
  int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (file < 0 || write(file, ".", 1) != 1) perror(path);
  if (file >= 0) close(file);
}

/* Waits if there is a file with this name. Returns whether there is one. */
static int delay(const char *name) {
  char path[1024];
  int ms = 0;
  snprintf(path, sizeof path, "%s/%s", getenv("OTTLA_SLOW_CALLS"), name);
  FILE *file = fopen(path, "re");
  if (file == NULL) return 0;
  if (fscanf(file, "%d", &ms) != 1) ms = 0;
  fclose(file);

  count(name);

  struct timespec left = { ms / 1000, ms % 1000 * 1000000L };
  while (nanosleep(&left, &left) != 0) {}
  return 1;
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **result) {
  __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
  struct addrinfo numeric = { .ai_flags = AI_NUMERICHOST, .ai_family = AF_INET, .ai_socktype = SOCK_STREAM };
  (void)hints;
  return name != NULL && delay(name) ? EAI_AGAIN : real("127.0.0.1", service, &numeric, result);
}

static int delay_sync(void) {
  if (!delay("fsync")) return 0;
  if (syscall(SYS_gettid) == getpid()) count("main-thread");
  return 1;
}

int fsync(int fd) { return delay_sync() ? 0 : ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd); }
int fdatasync(int fd) { return delay_sync() ? 0 : ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd); }

/* Its time depends on what it has to write, so it also reaches the disk. */
int syncfs(int fd) {
  delay_sync();
  return ((int (*)(int))dlsym(RTLD_NEXT, "syncfs"))(fd);
}

static void delay_write(int fd) {
  int flags = fcntl(fd, F_GETFL);
  if (flags >= 0 && (flags & O_DSYNC) != 0) delay_sync();
}

#define DELAYED_WRITE(name, parameters, ...)        \
  ssize_t name parameters {                         \
    static __typeof__(name) *real;                  \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name); \
    delay_write(fd);                                \
    return real(fd, __VA_ARGS__);                   \
  }

DELAYED_WRITE(write, (int fd, const void *data, size_t size), data, size)
DELAYED_WRITE(writev, (int fd, const struct iovec *parts, int size), parts, size)
DELAYED_WRITE(pwrite, (int fd, const void *data, size_t size, off_t at), data, size, at)
DELAYED_WRITE(pwrite64, (int fd, const void *data, size_t size, off64_t at), data, size, at)
DELAYED_WRITE(pwritev, (int fd, const struct iovec *parts, int size, off_t at), parts, size, at)
DELAYED_WRITE(pwritev64, (int fd, const struct iovec *parts, int size, off64_t at), parts, size, at)
