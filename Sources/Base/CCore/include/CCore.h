// What Core needs of C: checksums with the processor's own instructions where it has them (each
// continues from a former result: start with 0, feed pieces in order), AES-GCM, and variadic
// system calls.
#ifndef DST_CCORE_H
#define DST_CCORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// CRC-32C (Castagnoli, RFC 3720 B.4).
uint32_t dst_crc32c(uint32_t crc, const void *bytes, size_t count);
/// CRC-32 (ISO-HDLC, as in zlib).
uint32_t dst_crc32(uint32_t crc, const void *bytes, size_t count);
/// CRC-64/NVME (NVM Express base specification, 64-bit CRC).
uint64_t dst_crc64nvme(uint64_t crc, const void *bytes, size_t count);

/// A running xxHash with seed 0.
typedef struct dst_xxhash dst_xxhash;
typedef enum { DST_XXH64, DST_XXH3_64, DST_XXH3_128 } dst_xxhash_variant;
/// A null pointer when out of memory.
dst_xxhash *dst_xxhash_new(dst_xxhash_variant variant);
void dst_xxhash_free(dst_xxhash *hash);
void dst_xxhash_update(dst_xxhash *hash, const void *bytes, size_t count);
/// Writes the hash, big-endian, and returns its size: 8 or 16 bytes.
size_t dst_xxhash_digest(const dst_xxhash *hash, void *output);

/// MD5's chaining value.
typedef struct {
    uint32_t words[4];
} dst_md5_state;
/// Advances `count` states, 1 to 4, each by `blocks` blocks of 64 bytes of its own message.
void dst_md5_compress(
    dst_md5_state *states, const uint8_t *const *messages, size_t count, size_t blocks);

/// SHA-256 and HMAC-SHA256 of a message that is in memory. `output` has 32 bytes.
void dst_sha256(const void *bytes, size_t count, uint8_t *output);
void dst_hmac_sha256(
    const void *key, size_t key_count, const void *bytes, size_t count, uint8_t *output);

/// AES-256-GCM with one key, for one thread at a time.
typedef struct dst_gcm dst_gcm;
typedef struct {
    /// 12 bytes.
    const void *nonce;
    /// Authenticated, but not encrypted.
    const void *data;
    size_t data_count;
    /// The same memory, or not overlapping. The ciphertext is followed by a tag of 16 bytes.
    const void *input;
    void *output;
    /// Bytes without the tag.
    size_t count;
} dst_gcm_message;
/// `key` has 32 bytes. A null pointer when out of memory.
dst_gcm *dst_gcm_new(const uint8_t *key);
void dst_gcm_free(dst_gcm *cipher);
/// False for a message of 2 GiB or more.
bool dst_gcm_encrypt(dst_gcm *cipher, dst_gcm_message message);
/// False if the message is not authentic.
bool dst_gcm_decrypt(dst_gcm *cipher, dst_gcm_message message);
/// Both in steps, for a message that arrives in pieces and has no further data.
bool dst_gcm_begin(dst_gcm *cipher, const void *nonce, bool encrypts);
bool dst_gcm_update(dst_gcm *cipher, const void *input, void *output, size_t count);
bool dst_gcm_end_encryption(dst_gcm *cipher, void *tag);
bool dst_gcm_end_decryption(dst_gcm *cipher, const void *tag);

/// Gives the file its size and, where the file system can, its space. 0, or -1 with errno.
int dst_preallocate(int file, int64_t bytes);
/// Frees the space of a range, which reads as zeros afterwards. 0, or -1 with errno.
int dst_punch_hole(int file, int64_t offset, int64_t bytes);
/// fdatasync; F_FULLFSYNC on Darwin. 0, or -1 with errno.
int dst_sync_data(int file);
/// Where the next bytes at or after `offset` are that are not a hole; -1 with errno (ENXIO: none).
int64_t dst_next_data(int file, int64_t offset);
/// Opens a file for writing past the page cache, in whole pages from page-aligned memory. -1 with
/// errno where the file system has no such thing.
int dst_open_direct(const char *path);
/// Asks the kernel to begin writing dirty pages of a range. No promise.
void dst_start_writeback(int file, int64_t offset, int64_t bytes);
/// Reads what is in the page cache and never waits for the disk. Bytes read, or -1 with errno
/// (EAGAIN: not cached).
int64_t dst_read_cached(int file, void *into, size_t bytes, int64_t offset);
/// Brings a range into the page cache without copying it, and waits for the disk. False if that
/// fails, or if the file ends before the range does.
bool dst_load_pages(int file, int64_t offset, size_t bytes);

/// Names the calling thread; the first 15 bytes count.
void dst_name_thread(const char *name);

/// The simulation that the calling thread runs, or a null pointer: what is random, and what would
/// go to another thread, is asked of it.
void *dst_simulation(void);
/// Into how many partitions the chunk space is cut: 4,096, or as many as that simulation has.
uint16_t dst_partitions(void);
void dst_set_simulation(void *simulation, uint16_t partitions);

#endif
