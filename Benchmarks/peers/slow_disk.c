// A FUSE file system that makes each file of SLOW_DISK_DIRECTORY a slow disk, for a loop device.
//
// A flush takes SLOW_DISK_FLUSH_MICROSECONDS and writes nothing. If SLOW_DISK_SEEK_MICROSECONDS is
// above 0, the file is a hard disk without a cache: it does one thing at a time, transfers 200 MB/s,
// and seeks for that long, unless passing over the bytes up to the request takes less time.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define NANOSECONDS_PER_BYTE 5

struct disk {
    int file;
    pthread_mutex_t lock;
    off_t head;
    int64_t busy_until;
};

static int directory;
static int64_t flush_time, seek_time;

static struct disk *disk_of(struct fuse_file_info *info) { return (struct disk *)info->fh; }

// Queues an operation on the disk, and returns the time at which it ends. A flush has no bytes.
static struct timespec schedule(struct disk *disk, off_t at, size_t count) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t end = now.tv_sec * 1000000000 + now.tv_nsec;
    pthread_mutex_lock(&disk->lock);
    if (seek_time > 0 && disk->busy_until > end) end = disk->busy_until;
    if (count == 0) {
        end += flush_time;
    } else if (seek_time > 0) {
        int64_t gap = (at - disk->head) * NANOSECONDS_PER_BYTE;
        end += (gap >= 0 && gap < seek_time ? gap : seek_time) + count * NANOSECONDS_PER_BYTE;
        disk->head = at + count;
    }
    disk->busy_until = end;
    pthread_mutex_unlock(&disk->lock);
    return (struct timespec){end / 1000000000, end % 1000000000};
}

static int after(struct timespec end, int outcome) {
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL);
    return outcome;
}

static int result(ssize_t value) { return value < 0 ? -errno : (int)value; }

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *info) {
    return result(fstatat(directory, path[1] == 0 ? "." : path + 1, status, 0));
}

static int on_open(const char *path, struct fuse_file_info *info) {
    int file = openat(directory, path + 1, O_RDWR);
    if (file < 0) return -errno;
    struct disk *disk = malloc(sizeof *disk);
    if (disk == NULL) abort();
    *disk = (struct disk){.file = file, .lock = PTHREAD_MUTEX_INITIALIZER};
    info->fh = (uint64_t)disk;
    info->direct_io = 1;
    return 0;
}

static int on_read(const char *path, char *bytes, size_t count, off_t at, struct fuse_file_info *info) {
    struct timespec end = schedule(disk_of(info), at, count);
    return after(end, result(pread(disk_of(info)->file, bytes, count, at)));
}

static int on_write(
    const char *path, const char *bytes, size_t count, off_t at, struct fuse_file_info *info) {
    struct timespec end = schedule(disk_of(info), at, count);
    return after(end, result(pwrite(disk_of(info)->file, bytes, count, at)));
}

static int on_fsync(const char *path, int is_data_only, struct fuse_file_info *info) {
    return after(schedule(disk_of(info), 0, 0), 0);
}

static int on_release(const char *path, struct fuse_file_info *info) {
    int outcome = result(close(disk_of(info)->file));
    free(disk_of(info));
    return outcome;
}

int main(int count, char **arguments) {
    const char *path = getenv("SLOW_DISK_DIRECTORY");
    const char *flush = getenv("SLOW_DISK_FLUSH_MICROSECONDS");
    const char *seek = getenv("SLOW_DISK_SEEK_MICROSECONDS");
    if (!path || !flush || !seek || (directory = open(path, O_DIRECTORY)) < 0) return 2;
    flush_time = 1000 * atoll(flush);
    seek_time = 1000 * atoll(seek);
    static const struct fuse_operations operations = {
        .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write,
        .fsync = on_fsync, .release = on_release,
    };
    return fuse_main(count, arguments, &operations, NULL);
}
