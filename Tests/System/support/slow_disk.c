// Preloaded into a node, delays each sync by the milliseconds in the file SLOW_DISK_FILE. With
// SLOW_DISK_UNCACHED, it also delays each read and write, as if there were no page cache.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static volatile uint32_t *milliseconds;
static int is_uncached;

__attribute__((constructor)) static void map_delay(void) {
    int file = open(getenv("SLOW_DISK_FILE"), O_RDONLY);
    milliseconds = mmap(NULL, sizeof *milliseconds, PROT_READ, MAP_SHARED, file, 0);
    if (milliseconds == MAP_FAILED) abort();
    close(file);
    is_uncached = getenv("SLOW_DISK_UNCACHED") != NULL;
}

static void delay(void) {
    for (uint32_t waited = 0; waited < *milliseconds; waited += 10) usleep(10000);
}

int fsync(int file) {
    delay();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    delay();
    return syscall(SYS_fdatasync, file);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    if (is_uncached) delay();
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    if (is_uncached) delay();
    return syscall(SYS_pread64, file, bytes, count, offset);
}

ssize_t preadv2(int file, const struct iovec *vectors, int count, off_t offset, int flags) {
    if (is_uncached && *milliseconds > 0 && (flags & RWF_NOWAIT)) {
        errno = EAGAIN;
        return -1;
    }
    return syscall(SYS_preadv2, file, vectors, count, offset, 0, flags);
}
