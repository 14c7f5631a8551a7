// Preloaded into a storage node, counts what a hard disk would need a seek for, in SEEK_COUNTS_FILE.
//
// A read or write is a seek unless it begins near the end of a recent one in the same file. Reads of
// the index are counted apart, because the page cache usually holds it.
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { SEGMENT_SEEKS, INDEX_WRITE_SEEKS, INDEX_READS, SYNCS, COUNTERS };
enum { UNKNOWN, SEGMENT, INDEX, OTHER };
enum { DESCRIPTORS = 1 << 16, RECENT = 32, NEAR = 8192 };

static uint64_t *counts;
static char kinds[DESCRIPTORS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct { int file; off_t end; } recent[RECENT];
static unsigned next;

__attribute__((constructor)) static void map_counts(void) {
    int file = open(getenv("SEEK_COUNTS_FILE"), O_RDWR);
    counts = mmap(NULL, COUNTERS * sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (counts == MAP_FAILED) abort();
    close(file);
}

static void add(int counter) { __atomic_add_fetch(&counts[counter], 1, __ATOMIC_RELAXED); }

static int kind_of(int file) {
    if (file < 0 || file >= DESCRIPTORS) return OTHER;
    if (kinds[file] != UNKNOWN) return kinds[file];
    char link[32], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0) return OTHER;
    return kinds[file] = strstr(path, "/segments/") ? SEGMENT : strstr(path, "/index.sqlite") ? INDEX : OTHER;
}

static void note(int file, off_t offset, size_t bytes, int is_write) {
    int kind = kind_of(file);
    if (kind == OTHER) return;
    if (kind == INDEX && !is_write) return add(INDEX_READS);
    pthread_mutex_lock(&lock);
    unsigned slot = 0;
    while (slot < RECENT && (recent[slot].file != file || llabs(offset - recent[slot].end) > NEAR)) slot++;
    if (slot == RECENT) {
        slot = next++ % RECENT;
        add(kind == SEGMENT ? SEGMENT_SEEKS : INDEX_WRITE_SEEKS);
    }
    recent[slot].file = file;
    recent[slot].end = offset + bytes;
    pthread_mutex_unlock(&lock);
}

int close(int file) {
    if (file >= 0 && file < DESCRIPTORS && kinds[file] != UNKNOWN) {
        pthread_mutex_lock(&lock);
        for (int slot = 0; slot < RECENT; slot++) if (recent[slot].file == file) recent[slot].file = -1;
        kinds[file] = UNKNOWN;
        pthread_mutex_unlock(&lock);
    }
    return syscall(SYS_close, file);
}

int fsync(int file) {
    add(SYNCS);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    add(SYNCS);
    return syscall(SYS_fdatasync, file);
}

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    note(file, offset, count, 0);
    return syscall(SYS_pread64, file, bytes, count, offset);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    note(file, offset, count, 1);
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}

ssize_t pwritev(int file, const struct iovec *pieces, int count, off_t offset) {
    size_t bytes = 0;
    for (int piece = 0; piece < count; piece++) bytes += pieces[piece].iov_len;
    note(file, offset, bytes, 1);
    return syscall(SYS_pwritev, file, pieces, count, offset, 0);
}

// SQLite calls these.
ssize_t pread64(int, void *, size_t, off_t) __attribute__((alias("pread")));
ssize_t pwrite64(int, const void *, size_t, off_t) __attribute__((alias("pwrite")));
