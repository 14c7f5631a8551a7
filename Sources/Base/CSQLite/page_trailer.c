#include "page_trailer.h"

#include <stddef.h>
#include <unistd.h>

#include "CCore.h"

enum { TRAILER = PAGE - sizeof(page_trailer), COVERED = TRAILER + offsetof(page_trailer, crc) };

// The checksum of the write-ahead log: SQLite's "Database File Format", section 4.2.
static void add_to_log_sum(uint32_t sum[2], const uint8_t *bytes, size_t count) {
    for (size_t offset = 0; offset < count; offset += 8) {
        uint32_t words[2];
        memcpy(words, bytes + offset, sizeof words);
        sum[0] += words[0] + sum[1];
        sum[1] += words[1] + sum[0];
    }
}

bool dst_trailer_is_balanced(const uint8_t *page) {
    uint32_t sum[2] = {0, 0};
    add_to_log_sum(sum, page + TRAILER, sizeof(page_trailer));
    return sum[0] == 0 && sum[1] == 0;
}

// SQLite sums a frame before the VFS sees it. That sum is linear, so replacing one balanced trailer
// with another leaves it valid, also for a program that reads the log without this VFS.
void dst_trailer_write(uint8_t *page, uint32_t number, uint32_t salt, uint32_t frame) {
    page_trailer trailer = {.page = number, .salt = salt, .frame = frame};
    memcpy(page + TRAILER, &trailer, sizeof trailer);
    trailer.crc = dst_crc32c(0, page, COVERED);
    uint32_t sum[2] = {0, 0};
    add_to_log_sum(sum, (const uint8_t *)&trailer, offsetof(page_trailer, balance));
    trailer.balance[0] = -(sum[0] + sum[1]);
    trailer.balance[1] = -sum[1];
    memcpy(page + TRAILER, &trailer, sizeof trailer);
}

bool dst_page_is_valid(const uint8_t *page, uint32_t number) {
    page_trailer trailer = trailer_of(page);
    return trailer.page != 0 && (number == 0 || trailer.page == number) &&
           dst_trailer_is_balanced(page) && trailer.crc == dst_crc32c(0, page, COVERED);
}

bool dst_frame_has_trailer(const uint8_t *frame, uint32_t number) {
    const uint8_t *page = frame + FRAME_HEADER;
    return trailer_of(page).frame == number && dst_page_is_valid(page, big_endian(frame));
}

bool dst_page_correct_bit(uint8_t *page, uint32_t number) {
    for (int bit = 0; bit < PAGE * 8; bit++) {
        page[bit / 8] ^= 1 << bit % 8;
        if (dst_page_is_valid(page, number)) return true;
        page[bit / 8] ^= 1 << bit % 8;
    }
    return false;
}

static bool read_frame(int log, uint32_t number, uint8_t *frame) {
    return pread(log, frame, FRAME, WAL_HEADER + (off_t)(number - 1) * FRAME) == FRAME;
}

static bool is_stored_sum(const uint32_t sum[2], const uint8_t *stored) {
    return sum[0] == big_endian(stored) && sum[1] == big_endian(stored + 4);
}

bool dst_log_lost_checkpointed_frames(int database, int log) {
    uint8_t header[WAL_HEADER], frame[FRAME], page[PAGE];
    if (pread(log, header, sizeof header, 0) != sizeof header) return false;
    uint32_t sum[2] = {0, 0}, recovered = 0;
    add_to_log_sum(sum, header, 24);
    bool has_header = big_endian(header) != 0 && is_stored_sum(sum, header + 24);
    for (uint32_t number = 1; has_header && read_frame(log, number, frame); number++) {
        add_to_log_sum(sum, frame, 8);
        add_to_log_sum(sum, frame + FRAME_HEADER, PAGE);
        if (memcmp(frame + 8, header + 16, 8) != 0 || !is_stored_sum(sum, frame + 16)) break;
        if (!dst_frame_has_trailer(frame, number)) break;
        if (big_endian(frame + 4) != 0) recovered = number;
    }
    // Without frames the database stands alone, which is right unless a checkpoint was partial.
    bool has_salt = has_header;
    uint32_t salt = big_endian(header + 20), newest_copied = 0, oldest_uncopied = UINT32_MAX;
    for (uint32_t number = 1; read_frame(log, number, frame); number++) {
        if (!dst_page_is_valid(frame + FRAME_HEADER, 0)) continue;
        page_trailer logged = trailer_of(frame + FRAME_HEADER);
        if (!has_salt) salt = logged.salt;
        has_salt = true;
        if (logged.salt != salt) continue;
        bool is_read = pread(database, page, PAGE, (off_t)(logged.page - 1) * PAGE) == PAGE &&
                       dst_page_is_valid(page, logged.page);
        uint32_t copied = is_read && trailer_of(page).salt == salt ? trailer_of(page).frame : 0;
        if (copied > newest_copied) newest_copied = copied;
        if (is_read && copied < number && number < oldest_uncopied) oldest_uncopied = number;
    }
    return recovered > 0 ? newest_copied > recovered : oldest_uncopied < newest_copied;
}
