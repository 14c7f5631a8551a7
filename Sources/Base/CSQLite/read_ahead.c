#include "read_ahead.h"

#include <fcntl.h>
#include <sys/stat.h>

// Tables with more children per page have small rows, and are filled in order.
enum { CHILDREN_MAX = 96 };
enum { INDEX_INTERIOR = 2, CELL_COUNT = 3, RIGHT_CHILD = 8, CELL_POINTERS = 12 };

// SQLite has no call for it, and closing a second descriptor would release SQLite's locks. So this
// reads the start of its `unixFile`, and accepts the number only if it names the same file.
int dst_descriptor_of(const sqlite3_vfs *vfs, const sqlite3_file *file, const char *path) {
    struct {
        const void *methods, *vfs, *inode;
        int descriptor;
    } start;
    if (strcmp(vfs->zName, "unix") != 0 || vfs->szOsFile < (int)sizeof start) return -1;
    memcpy(&start, file, sizeof start);
    struct stat named, open;
    if (stat(path, &named) != 0 || fstat(start.descriptor, &open) != 0) return -1;
    return named.st_dev == open.st_dev && named.st_ino == open.st_ino ? start.descriptor : -1;
}

static void prefetch(int descriptor, uint32_t number) {
#ifdef POSIX_FADV_WILLNEED
    // A hint: if it fails, the page is read when it is needed.
    if (number > 0) posix_fadvise(descriptor, (off_t)(number - 1) * PAGE, PAGE, POSIX_FADV_WILLNEED);
#endif
}

// See SQLite's "Database File Format", section 1.6.
void dst_prefetch_children(int descriptor, const uint8_t *page) {
    int count = page[CELL_COUNT] << 8 | page[CELL_COUNT + 1];
    if (page[0] != INDEX_INTERIOR || count >= CHILDREN_MAX) return;
    for (int cell = 0; cell < count; cell++) {
        int offset = page[CELL_POINTERS + 2 * cell] << 8 | page[CELL_POINTERS + 2 * cell + 1];
        if (offset <= PAGE - 4) prefetch(descriptor, big_endian(page + offset));
    }
    prefetch(descriptor, big_endian(page + RIGHT_CHILD));
}
