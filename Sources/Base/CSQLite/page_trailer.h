// The last 24 bytes of each page of a checksummed database, which SQLite reserves and ignores.
#pragma once

#include <stdint.h>
#include <string.h>

#include "CSQLite.h"

enum {
    PAGE = DST_PAGE_BYTES,
    RESERVED_OFFSET = 20, // in the database header
    WAL_HEADER = 32,
    FRAME_HEADER = 24,
    FRAME = FRAME_HEADER + PAGE,
};

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the trailer is little-endian");

typedef struct {
    uint32_t page;       // counted from 1
    uint32_t salt;       // the second salt of the write-ahead log that the page passed through
    uint32_t frame;      // its frame there, counted from 1; 0 if it was written directly
    uint32_t crc;        // CRC-32C of all bytes of the page before this field
    uint32_t balance[2]; // makes the trailer count as zeros in the log's own checksum
} page_trailer;

_Static_assert(sizeof(page_trailer) == DST_TRAILER_BYTES, "no padding");

static inline page_trailer trailer_of(const uint8_t *page) {
    page_trailer trailer;
    memcpy(&trailer, page + PAGE - sizeof trailer, sizeof trailer);
    return trailer;
}

static inline uint32_t big_endian(const uint8_t *bytes) {
    uint32_t value;
    memcpy(&value, bytes, sizeof value);
    return __builtin_bswap32(value);
}

/// Whether the trailer counts as zeros in the log's checksum.
bool dst_trailer_is_balanced(const uint8_t *page);
/// Whether a frame of the log, with its header, has the trailer that was written for it.
bool dst_frame_has_trailer(const uint8_t *frame, uint32_t number);
void dst_trailer_write(uint8_t *page, uint32_t number, uint32_t salt, uint32_t frame);
