// The system's SQLite, page checksums, and wrappers of functions that Swift cannot call.
#pragma once

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

// SQLite stops counting the memory that it takes: for that, each allocation of each thread takes
// one lock of the process. To be called before anything else of SQLite. Returns its result code.
int dst_sqlite_configure(void);

#define DST_PAGE_BYTES 4096
#define DST_TRAILER_BYTES 24
// A file control whose argument is a pointer to an int.
#define DST_FCNTL_HAS_CHECKSUMS 0x445354
// The same. While the int is not 0, reading an interior page prefetches its children.
#define DST_FCNTL_READ_AHEAD 0x445355
// The same. Returns how many pages the connection has read from the main file.
#define DST_FCNTL_PAGES_READ 0x445356

// The name of the VFS that verifies page checksums. With `adds_checksums`, the databases that a
// read-only connection creates by VACUUM INTO get checksums.
const char *dst_checksum_vfs(bool adds_checksums);

// `number` counts from 1; 0 accepts any.
bool dst_page_is_valid(const uint8_t *page, uint32_t number);

// Makes an invalid page valid if flipping one bit does that.
bool dst_page_correct_bit(uint8_t *page, uint32_t number);

// Whether SQLite's recovery would combine pages of different transactions, because the write-ahead
// log is damaged at a frame that a checkpoint has passed. Takes two file descriptors.
bool dst_log_lost_checkpointed_frames(int database, int log);
