// MD5's compression function (RFC 1321) for up to four messages at once. One message is a chain of
// dependent instructions that leaves most of a core idle, so four in the lanes of a vector take
// little longer than one.
#include "CCore.h"

#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are loaded as they are");

static const uint32_t sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391};
static const int shifts[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

// Step `i` takes the word `(first + i * stride) % 16` of the block, by round.
static const int firsts[4] = {0, 1, 5, 0}, strides[4] = {1, 5, 3, 7};

// Keeps the compiler from reordering a sum so that more of it waits for the previous step.
#define PIN_WORD(value) __asm__("" : "+r"(value))
#if defined(__x86_64__)
#define PIN_LANES(value) __asm__("" : "+x"(value))
#elif defined(__aarch64__)
#define PIN_LANES(value) __asm__("" : "+w"(value))
#else
#define PIN_LANES(value) (void)(value)
#endif

// Adds one block's `words` to the state `a`, `b`, `c`, `d`, which are words or lanes of them.
#define COMPRESS_BLOCK(Type, PIN)                                                                  \
    Type a0 = a, b0 = b, c0 = c, d0 = d;                                                           \
    _Pragma("clang loop unroll(full)") for (int i = 0; i < 64; i++) {                              \
        int round = i / 16, shift = shifts[round][i % 4];                                          \
        Type sum = a + sines[i] + words[(firsts[round] + i * strides[round]) % 16];                \
        if (round == 1) sum += c & ~d;                                                             \
        PIN(sum);                                                                                  \
        sum += round == 0   ? (b & (c ^ d)) ^ d                                                    \
               : round == 1 ? b & d                                                                \
               : round == 2 ? b ^ (c ^ d)                                                          \
                            : (b | ~d) ^ c;                                                        \
        a = d, d = c, c = b;                                                                       \
        b += sum << shift | sum >> (32 - shift);                                                   \
    }                                                                                              \
    a += a0, b += b0, c += c0, d += d0

// Without vectors, whose rotations take longer on most CPUs.
static void compress_one(dst_md5_state *state, const uint8_t *message, size_t blocks) {
    uint32_t a = state->words[0], b = state->words[1], c = state->words[2], d = state->words[3];
    for (size_t block = 0; block < blocks; block++) {
        uint32_t words[16];
        memcpy(words, message + block * 64, 64);
        COMPRESS_BLOCK(uint32_t, PIN_WORD);
    }
    *state = (dst_md5_state){{a, b, c, d}};
}

typedef uint32_t Lanes __attribute__((vector_size(16)));

// Loads 16 bytes of each of four messages; `words[n]` gets the n-th word of each.
static inline void transpose(Lanes words[4], const uint8_t *const messages[4], size_t offset) {
    Lanes rows[4];
#pragma clang loop unroll(full)
    for (int lane = 0; lane < 4; lane++) memcpy(&rows[lane], messages[lane] + offset, 16);
    Lanes low01 = __builtin_shufflevector(rows[0], rows[1], 0, 4, 1, 5);
    Lanes low23 = __builtin_shufflevector(rows[2], rows[3], 0, 4, 1, 5);
    Lanes high01 = __builtin_shufflevector(rows[0], rows[1], 2, 6, 3, 7);
    Lanes high23 = __builtin_shufflevector(rows[2], rows[3], 2, 6, 3, 7);
    words[0] = __builtin_shufflevector(low01, low23, 0, 1, 4, 5);
    words[1] = __builtin_shufflevector(low01, low23, 2, 3, 6, 7);
    words[2] = __builtin_shufflevector(high01, high23, 0, 1, 4, 5);
    words[3] = __builtin_shufflevector(high01, high23, 2, 3, 6, 7);
}

__attribute__((always_inline)) static inline void compress_lanes(
    Lanes state[4], const uint8_t *const messages[4], size_t blocks) {
    Lanes a = state[0], b = state[1], c = state[2], d = state[3];
    for (size_t block = 0; block < blocks; block++) {
        Lanes words[16];
#pragma clang loop unroll(full)
        for (int i = 0; i < 16; i += 4) transpose(words + i, messages, block * 64 + i * 4);
        COMPRESS_BLOCK(Lanes, PIN_LANES);
    }
    state[0] = a, state[1] = b, state[2] = c, state[3] = d;
}

#if defined(__x86_64__)
// With a rotation and three-input logic, a step is four dependent instructions, not six or seven.
__attribute__((target("avx512vl"))) static void compress_avx512(
    Lanes state[4], const uint8_t *const messages[4], size_t blocks) {
    compress_lanes(state, messages, blocks);
}
#endif

void dst_md5_compress(
    dst_md5_state *states, const uint8_t *const *messages, size_t count, size_t blocks) {
    void (*compress)(Lanes *, const uint8_t *const *, size_t) = compress_lanes;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx512vl")) compress = compress_avx512;
#endif
    if (count == 1 && compress == compress_lanes) return compress_one(states, messages[0], blocks);
    // Spare lanes repeat the first message.
    Lanes state[4];
    const uint8_t *lanes[4];
    for (size_t lane = 0; lane < 4; lane++) {
        size_t source = lane < count ? lane : 0;
        lanes[lane] = messages[source];
        for (int word = 0; word < 4; word++) state[word][lane] = states[source].words[word];
    }
    compress(state, lanes, blocks);
    for (size_t lane = 0; lane < count; lane++)
        for (int word = 0; word < 4; word++) states[lane].words[word] = state[word][lane];
}
