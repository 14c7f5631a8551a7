// A VFS over the default one that writes and verifies page trailers. Databases without reserved
// bytes pass through unchanged. See SQLite.docc.
#include <pthread.h>
#include <stdlib.h>

#include "page_trailer.h"
#include "read_ahead.h"

// A copy or checkpoint that is synced only at its end would stall the other writers of its disk.
enum { UNSYNCED_PAGES_MAX = 2048 };
// The locks of the wal-index: https://sqlite.org/walformat.html#wal_locks
enum { WAL_WRITE_LOCK = 0, WAL_CHECKPOINT_LOCK = 1, WAL_FIRST_LOG_READER = 4, WAL_LOG_READERS = 4 };

typedef struct checked_file {
    sqlite3_file base;
    sqlite3_file *lower;
    struct checked_file *database; // itself, a log's database, or null for other files
    bool has_checksums, is_copy, is_in_checkpoint, is_writing, reads_ahead;
    bool holds_checkpoint_lock; // on SQLite's request
    int descriptor; // of a main database; -1 if it is not known
    uint32_t unsynced_pages, pages_read;
    sqlite3_int64 frame_offset; // of the frame header that was just written, else 0
    uint8_t frame_header[FRAME_HEADER];
} checked_file;

#define LOWER(file) (((checked_file *)(file))->lower)
#define FORWARD(method, ...) LOWER(file)->pMethods->method(LOWER(file), ##__VA_ARGS__)

static bool is_page_of_frame(int count, sqlite3_int64 offset) {
    return count == PAGE && offset % FRAME == WAL_HEADER + FRAME_HEADER;
}

// Either sign is enough, so that damage to the header cannot turn the checks off.
static void detect_checksums(checked_file *file, const uint8_t *start, int count) {
    if (count > RESERVED_OFFSET && start[RESERVED_OFFSET] != 0) file->has_checksums = true;
    if (count == PAGE && trailer_of(start).page == 1 && dst_trailer_is_balanced(start)) {
        file->has_checksums = true;
    }
}

static int verified(int code, const uint8_t *page, uint32_t number) {
    if (code != SQLITE_OK && code != SQLITE_IOERR_SHORT_READ) return code;
    return dst_page_is_valid(page, number) ? code : SQLITE_IOERR_DATA;
}

static int read_file(sqlite3_file *base, void *bytes, int count, sqlite3_int64 offset) {
    checked_file *file = (checked_file *)base;
    int code = FORWARD(xRead, bytes, count, offset);
    if (file->database == file && offset == 0 && code == SQLITE_OK) {
        detect_checksums(file, bytes, count);
    }
    if (file->database == file && count == PAGE && code == SQLITE_OK) {
        file->pages_read++;
        if (file->reads_ahead) dst_prefetch_children(file->descriptor, bytes);
    }
    if (!file->database || !file->database->has_checksums) return code;
    if (file->database != file) {
        // Recovery reads whole frames. Its checksum is the same with any balanced trailer, so it
        // would accept a frame whose trailer a power cut has lost. A frame without salts ends the log.
        bool is_frame = code == SQLITE_OK && count == FRAME && offset % FRAME == WAL_HEADER;
        if (is_frame && !dst_frame_has_trailer(bytes, offset / FRAME + 1)) {
            memset((uint8_t *)bytes + 8, 0, 8);
        }
        if (!is_page_of_frame(count, offset)) return code;
        bool is_misplaced = code == SQLITE_OK && trailer_of(bytes).frame != offset / FRAME + 1;
        return is_misplaced ? SQLITE_IOERR_DATA : verified(code, bytes, 0);
    }
    // The header is read before the log is, so it may be torn. It is read again with page 1.
    if (offset + count <= 100) return code;
    // A writer may read a page that it has only just added: auto-vacuum does, for a new table.
    if (code == SQLITE_IOERR_SHORT_READ && (file->is_copy || file->is_writing)) {
        sqlite3_int64 size;
        if (FORWARD(xFileSize, &size) == SQLITE_OK && offset >= size) return code;
    }
    uint32_t number = (uint32_t)(offset / PAGE) + 1;
    if (offset % PAGE + count > PAGE) return SQLITE_IOERR_DATA;
    if (count == PAGE) return verified(code, bytes, number);
    // From version 3.45, SQLite reads parts of overflow pages.
    uint8_t page[PAGE];
    code = verified(FORWARD(xRead, page, PAGE, offset - offset % PAGE), page, number);
    if (code == SQLITE_OK) memcpy(bytes, page + offset % PAGE, count);
    return code;
}

static int prepare_frame(checked_file *file, uint8_t *bytes, int count, sqlite3_int64 offset) {
    sqlite3_int64 header_offset = file->frame_offset;
    file->frame_offset = 0;
    if (offset == 0 && count == WAL_HEADER) return SQLITE_OK;
    if (count == FRAME_HEADER && offset % FRAME == WAL_HEADER) {
        memcpy(file->frame_header, bytes, count);
        file->frame_offset = offset;
        return SQLITE_OK;
    }
    if (!is_page_of_frame(count, offset) || !dst_trailer_is_balanced(bytes)) {
        return SQLITE_IOERR_WRITE;
    }
    // A transaction that outgrows the cache overwrites its frames, and adds their salts last.
    uint8_t *header = file->frame_header;
    int code = SQLITE_OK;
    if (header_offset != offset - FRAME_HEADER) {
        code = FORWARD(xRead, header, FRAME_HEADER, offset - FRAME_HEADER);
    }
    if (code == SQLITE_OK && big_endian(header + 12) == 0) {
        code = FORWARD(xRead, header + 12, 4, 20);
    }
    if (code != SQLITE_OK) return code;
    uint32_t frame = (uint32_t)(offset / FRAME) + 1;
    dst_trailer_write(bytes, big_endian(header), big_endian(header + 12), frame);
    return SQLITE_OK;
}

static int prepare_page(checked_file *file, uint8_t *bytes, int count, sqlite3_int64 offset) {
    if (count != PAGE || offset % PAGE != 0) return SQLITE_IOERR_WRITE;
    uint32_t number = (uint32_t)(offset / PAGE) + 1;
    // A checkpoint has just read and verified the page.
    if (file->is_in_checkpoint) {
        return trailer_of(bytes).page == number ? SQLITE_OK : SQLITE_IOERR_DATA;
    }
    if (number == 1 && bytes[RESERVED_OFFSET] != DST_TRAILER_BYTES) return SQLITE_IOERR_WRITE;
    dst_trailer_write(bytes, number, 0, 0);
    return SQLITE_OK;
}

static int sync_file(sqlite3_file *file, int flags) {
    ((checked_file *)file)->unsynced_pages = 0;
    return FORWARD(xSync, flags);
}

// The buffer is SQLite's cached page, whose reserved bytes belong to the VFS.
static int write_file(sqlite3_file *base, const void *bytes, int count, sqlite3_int64 offset) {
    checked_file *file = (checked_file *)base;
    if (file->database == file && offset == 0) detect_checksums(file, bytes, count);
    if (file->database && file->database->has_checksums) {
        int code = file->database == file ? prepare_page(file, (uint8_t *)bytes, count, offset)
                                          : prepare_frame(file, (uint8_t *)bytes, count, offset);
        if (code != SQLITE_OK) return code;
    }
    int code = FORWARD(xWrite, bytes, count, offset);
    bool is_bulk = file->is_copy || file->is_in_checkpoint;
    if (code != SQLITE_OK || !is_bulk || ++file->unsynced_pages < UNSYNCED_PAGES_MAX) return code;
    return sync_file(base, SQLITE_SYNC_NORMAL);
}

static int control_file(sqlite3_file *base, int operation, void *argument) {
    checked_file *file = (checked_file *)base;
    if (operation == SQLITE_FCNTL_CKPT_START) file->is_in_checkpoint = true;
    if (operation == SQLITE_FCNTL_CKPT_DONE) file->is_in_checkpoint = false;
    int *value = argument;
    switch (operation) {
    case DST_FCNTL_HAS_CHECKSUMS: *value = file->has_checksums; break;
    case DST_FCNTL_READ_AHEAD: file->reads_ahead = *value && file->descriptor >= 0; break;
    case DST_FCNTL_PAGES_READ: *value = (int)(file->pages_read & INT32_MAX); break;
    default: return FORWARD(xFileControl, operation, argument);
    }
    return SQLITE_OK;
}

static int close_file(sqlite3_file *file) {
    int code = LOWER(file)->pMethods ? FORWARD(xClose) : SQLITE_OK;
    free(LOWER(file));
    return code;
}

static int truncate_file(sqlite3_file *file, sqlite3_int64 end) { return FORWARD(xTruncate, end); }
static int file_size(sqlite3_file *file, sqlite3_int64 *size) { return FORWARD(xFileSize, size); }
static int lock_file(sqlite3_file *file, int level) { return FORWARD(xLock, level); }
static int unlock_file(sqlite3_file *file, int level) { return FORWARD(xUnlock, level); }
static int is_reserved(sqlite3_file *file, int *out) { return FORWARD(xCheckReservedLock, out); }
static int sector_size(sqlite3_file *file) { return FORWARD(xSectorSize); }
static int characteristics(sqlite3_file *file) { return FORWARD(xDeviceCharacteristics); }
static void shared_barrier(sqlite3_file *file) { FORWARD(xShmBarrier); }
static int unmap_shared(sqlite3_file *file, int deletes) { return FORWARD(xShmUnmap, deletes); }

static int map_shared(sqlite3_file *file, int page, int size, int extends, void volatile **out) {
    return FORWARD(xShmMap, page, size, extends, out);
}

// Before SQLite 3.51.3, a checkpoint does not detect that another connection resets the log while
// it starts, and later commits are then never copied (https://sqlite.org/wal.html#walresetbug).
// A writer resets the log only while it has locked out all readers of the log. Taking the checkpoint
// lock for that moment too makes resets and checkpoints exclude each other. A writer that does not
// get it appends to the log, as it does when a reader is in the way, so it never waits.
static int lock_for_log_reset(sqlite3_file *file, int flags) {
    int code = SQLITE_OK;
    if (flags & SQLITE_SHM_LOCK) code = FORWARD(xShmLock, WAL_CHECKPOINT_LOCK, 1, flags);
    if (code != SQLITE_OK) return code;
    code = FORWARD(xShmLock, WAL_FIRST_LOG_READER, WAL_LOG_READERS, flags);
    if (code != SQLITE_OK || flags & SQLITE_SHM_UNLOCK) {
        FORWARD(xShmLock, WAL_CHECKPOINT_LOCK, 1, SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE);
    }
    return code;
}

static int lock_shared(sqlite3_file *base, int first, int count, int flags) {
    checked_file *file = (checked_file *)base;
    if (first == WAL_FIRST_LOG_READER && count == WAL_LOG_READERS && !file->holds_checkpoint_lock) {
        return lock_for_log_reset(base, flags);
    }
    int code = FORWARD(xShmLock, first, count, flags);
    if (code != SQLITE_OK) return code;
    if (first == WAL_WRITE_LOCK) file->is_writing = flags & SQLITE_SHM_LOCK;
    if (first == WAL_CHECKPOINT_LOCK) file->holds_checkpoint_lock = flags & SQLITE_SHM_LOCK;
    return SQLITE_OK;
}

// Version 3 would allow memory mapping, which bypasses the checks.
static const sqlite3_io_methods methods = {
    2,           close_file,      read_file,  write_file,  truncate_file,  sync_file,
    file_size,   lock_file,       unlock_file, is_reserved, control_file,  sector_size,
    characteristics, map_shared,  lock_shared, shared_barrier, unmap_shared, NULL, NULL,
};

// Looked up for each call, since the simulator installs its own default.
#define DEFAULT(method, ...) sqlite3_vfs_find(NULL)->method(sqlite3_vfs_find(NULL), __VA_ARGS__)

static sqlite3_vfs checking, copying;

static int open_file(sqlite3_vfs *vfs, const char *name, sqlite3_file *base, int flags, int *out) {
    sqlite3_vfs *below = sqlite3_vfs_find(NULL);
    checked_file *file = (checked_file *)base;
    *file = (checked_file){.lower = calloc(1, below->szOsFile)};
    if (!file->lower) return SQLITE_NOMEM;
    int code = below->xOpen(below, name, file->lower, flags, out);
    if (code != SQLITE_OK) {
        close_file(base);
        return code;
    }
    base->pMethods = &methods;
    if (flags & SQLITE_OPEN_WAL) {
        file->database = (checked_file *)sqlite3_database_file_object(name);
    }
    if (flags & SQLITE_OPEN_MAIN_DB) {
        file->database = file;
        file->descriptor = name ? dst_descriptor_of(below, file->lower, name) : -1;
        // Page 1 of a copy, which announces the checksums, is written last.
        file->has_checksums = file->is_copy = vfs == &copying && flags & SQLITE_OPEN_CREATE;
    }
    return SQLITE_OK;
}

static int delete_file(sqlite3_vfs *vfs, const char *name, int syncs) {
    return DEFAULT(xDelete, name, syncs);
}

static int access_file(sqlite3_vfs *vfs, const char *name, int flags, int *out) {
    return DEFAULT(xAccess, name, flags, out);
}

static void register_both(void) {
    checking = *sqlite3_vfs_find("unix");
    checking.iVersion = 2;
    checking.szOsFile = sizeof(checked_file);
    checking.xOpen = open_file;
    checking.xDelete = delete_file;
    checking.xAccess = access_file;
    copying = checking;
    checking.zName = "checksums";
    copying.zName = "checksums-copy";
    sqlite3_vfs_register(&checking, 0);
    sqlite3_vfs_register(&copying, 0);
}

const char *dst_checksum_vfs(bool adds_checksums) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, register_both);
    return adds_checksums ? copying.zName : checking.zName;
}
