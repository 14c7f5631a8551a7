#include "CSQLite.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#ifdef __linux__
enum { PAGE_BYTES = 4096 };

// SQLite allocates a page of its shared memory file by writing the page's last byte. With smaller
// file system blocks that leaves holes, and on a full disk a store into one raises SIGBUS.
static ssize_t write_allocating_page(int file, const void *bytes, size_t count, off_t offset) {
    if (count == 1 && offset % PAGE_BYTES == PAGE_BYTES - 1) {
        int code = posix_fallocate(file, offset + 1 - PAGE_BYTES, PAGE_BYTES);
        if (code == ENOSPC || code == EDQUOT || code == EINTR) {
            errno = code;
            return -1;
        }
    }
    return pwrite(file, bytes, count, offset);
}

static void allocate_whole_pages(void) {
    sqlite3_vfs *vfs = sqlite3_vfs_find("unix");
    if (!vfs) return;
    // A build of SQLite uses one of the two.
    vfs->xSetSystemCall(vfs, "pwrite", (sqlite3_syscall_ptr)write_allocating_page);
    vfs->xSetSystemCall(vfs, "pwrite64", (sqlite3_syscall_ptr)write_allocating_page);
}
#else
static void allocate_whole_pages(void) {}
#endif

int dst_sqlite_configure(void) {
    int code = sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    // Second, because it initializes SQLite, which then refuses configuration.
    allocate_whole_pages();
    return code;
}
