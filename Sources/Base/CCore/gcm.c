#include "CCore.h"

#include <limits.h>
#include <string.h>

// swift-crypto's copy of BoringSSL uses 256-bit AES instructions, which libcrypto 3.0 does not.
// swift-crypto leaves that copy out on Apple's platforms; both have the interface used here.
// The header is private: if an update moves it, the build fails instead of becoming slower.
#ifdef __APPLE__
#include <openssl/evp.h>
#else
#include <CCryptoBoringSSL_cipher.h>
#endif

enum { tag_bytes = 16 };

dst_gcm *dst_gcm_new(const uint8_t *key) {
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    if (context == NULL) return NULL;
    // GCM only runs AES forward, so this key schedule serves both directions.
    if (EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, key, NULL, 1) == 1)
        return (dst_gcm *)context;
    EVP_CIPHER_CTX_free(context);
    return NULL;
}

void dst_gcm_free(dst_gcm *cipher) { EVP_CIPHER_CTX_free((EVP_CIPHER_CTX *)cipher); }

static bool start(EVP_CIPHER_CTX *context, const dst_gcm_message *message, int encrypts) {
    int written;
    if (message->count > INT_MAX || message->data_count > INT_MAX) return false;
    if (EVP_CipherInit_ex(context, NULL, NULL, NULL, message->nonce, encrypts) != 1) return false;
    return message->data_count == 0 ||
           EVP_CipherUpdate(context, NULL, &written, message->data, (int)message->data_count) == 1;
}

bool dst_gcm_update(dst_gcm *cipher, const void *input, void *output, size_t count) {
    int written;
    if (count == 0) return true;
    return count <= INT_MAX &&
           EVP_CipherUpdate((EVP_CIPHER_CTX *)cipher, output, &written, input, (int)count) == 1 &&
           written == (int)count;
}

static bool finish(EVP_CIPHER_CTX *context) {
    int written;
    uint8_t unused[EVP_MAX_BLOCK_LENGTH];
    return EVP_CipherFinal_ex(context, unused, &written) == 1;
}

bool dst_gcm_begin(dst_gcm *cipher, const void *nonce, bool encrypts) {
    return start((EVP_CIPHER_CTX *)cipher, &(dst_gcm_message){.nonce = nonce}, encrypts);
}

bool dst_gcm_end_encryption(dst_gcm *cipher, void *tag) {
    EVP_CIPHER_CTX *context = (EVP_CIPHER_CTX *)cipher;
    return finish(context) &&
           EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tag_bytes, tag) == 1;
}

bool dst_gcm_encrypt(dst_gcm *cipher, dst_gcm_message message) {
    return start((EVP_CIPHER_CTX *)cipher, &message, 1) &&
           dst_gcm_update(cipher, message.input, message.output, message.count) &&
           dst_gcm_end_encryption(cipher, (uint8_t *)message.output + message.count);
}

bool dst_gcm_end_decryption(dst_gcm *cipher, const void *tag) {
    EVP_CIPHER_CTX *context = (EVP_CIPHER_CTX *)cipher;
    uint8_t copy[tag_bytes];
    memcpy(copy, tag, tag_bytes);
    return EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tag_bytes, copy) == 1 &&
           finish(context);
}

bool dst_gcm_decrypt(dst_gcm *cipher, dst_gcm_message message) {
    return start((EVP_CIPHER_CTX *)cipher, &message, 0) &&
           dst_gcm_update(cipher, message.input, message.output, message.count) &&
           dst_gcm_end_decryption(cipher, (const uint8_t *)message.input + message.count);
}
