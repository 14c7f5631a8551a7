#include "CCore.h"

#include <string.h>

// Contexts on the stack: libcrypto's EVP interface allocates and locks for each digest, which costs
// more than hashing a request's head. See gcm.c for the choice of library.
#ifdef __APPLE__
#include <openssl/sha.h>
#else
#include <CCryptoBoringSSL_sha.h>
#endif

enum { block_bytes = 64, digest_bytes = 32 };

void dst_sha256(const void *bytes, size_t count, uint8_t *output) { SHA256(bytes, count, output); }

static void hash_after_key(
    const uint8_t *key, uint8_t mask, const void *bytes, size_t count, uint8_t *output) {
    uint8_t pad[block_bytes];
    for (size_t index = 0; index < block_bytes; index++) pad[index] = key[index] ^ mask;
    SHA256_CTX context;
    SHA256_Init(&context);
    SHA256_Update(&context, pad, block_bytes);
    SHA256_Update(&context, bytes, count);
    SHA256_Final(output, &context);
}

void dst_hmac_sha256(
    const void *key, size_t key_count, const void *bytes, size_t count, uint8_t *output) {
    uint8_t block[block_bytes] = {0}, inner[digest_bytes];
    if (key_count > block_bytes) {
        SHA256(key, key_count, block);
    } else if (key_count > 0) {
        memcpy(block, key, key_count);
    }
    hash_after_key(block, 0x36, bytes, count, inner);
    hash_after_key(block, 0x5C, inner, digest_bytes, output);
}
