// A FUSE file system over the files of SLOW_FLUSH_DIRECTORY, whose fsync takes
// SLOW_FLUSH_MICROSECONDS and writes nothing. Under a loop device, that is the time of each flush.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <stdlib.h>
#include <unistd.h>

static int directory;
static useconds_t delay;

static int result(ssize_t value) { return value < 0 ? -errno : (int)value; }

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *info) {
    return result(fstatat(directory, path[1] == 0 ? "." : path + 1, status, 0));
}

static int on_open(const char *path, struct fuse_file_info *info) {
    int file = openat(directory, path + 1, O_RDWR);
    if (file < 0) return -errno;
    info->fh = (uint64_t)file;
    info->direct_io = 1;
    return 0;
}

static int on_read(const char *path, char *bytes, size_t count, off_t at, struct fuse_file_info *info) {
    return result(pread((int)info->fh, bytes, count, at));
}

static int on_write(
    const char *path, const char *bytes, size_t count, off_t at, struct fuse_file_info *info) {
    return result(pwrite((int)info->fh, bytes, count, at));
}

static int on_fsync(const char *path, int is_data_only, struct fuse_file_info *info) {
    return result(usleep(delay));
}

static int on_release(const char *path, struct fuse_file_info *info) {
    return result(close((int)info->fh));
}

int main(int count, char **arguments) {
    const char *path = getenv("SLOW_FLUSH_DIRECTORY"), *time = getenv("SLOW_FLUSH_MICROSECONDS");
    if (path == NULL || time == NULL || (directory = open(path, O_DIRECTORY)) < 0) return 2;
    delay = (useconds_t)atoi(time);
    static const struct fuse_operations operations = {
        .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write,
        .fsync = on_fsync, .release = on_release,
    };
    return fuse_main(count, arguments, &operations, NULL);
}
