/*
 * Loaded into a server with LD_PRELOAD. A positioned read that has to ask the disk blocks its
 * thread for longer, as on a network volume. A read from the system's cache is not delayed.
 *
 * The file that SLOW_READS_FILE names holds a `struct control`, which slow-reads.ts shares.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct control {
  uint32_t delay_micros;
  uint32_t delayed_reads;
};

static volatile struct control *control;

__attribute__((constructor)) static void map_control(void) {
  int fd = open(getenv("SLOW_READS_FILE"), O_RDWR);
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (control == MAP_FAILED) abort();
  close(fd);
}

/* The blocks that this thread has requested from a disk. */
static long blocks_read(void) {
  struct rusage usage;
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_inblock;
}

static ssize_t read_slowly(long call, int fd, const void *target, size_t count, off_t offset) {
  long micros = control == NULL ? 0 : control->delay_micros;
  long blocks = micros == 0 ? 0 : blocks_read();
  ssize_t result = syscall(call, (long)fd, target, count, offset, 0L);
  if (micros == 0 || result < 0 || blocks_read() == blocks) return result;
  __atomic_fetch_add(&control->delayed_reads, 1, __ATOMIC_RELAXED);
  struct timespec left = {micros / 1000000, micros % 1000000 * 1000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  return result;
}

ssize_t pread(int fd, void *target, size_t bytes, off_t offset) {
  return read_slowly(SYS_pread64, fd, target, bytes, offset);
}

ssize_t preadv(int fd, const struct iovec *targets, int count, off_t offset) {
  return read_slowly(SYS_preadv, fd, targets, count, offset);
}

ssize_t pread64(int, void *, size_t, off64_t) __attribute__((alias("pread")));
ssize_t preadv64(int, const struct iovec *, int, off64_t) __attribute__((alias("preadv")));
