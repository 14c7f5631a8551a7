#include "CCore.h"

#include <pthread.h>
#include <stdbool.h>
#include <string.h>

// One bit-reflected CRC of 32 or 64 bits.
typedef struct {
    // Slicing by eight (Kounavis and Berry 2005): eight tables, eight bytes a step.
    uint64_t table[8][256];
    // Multipliers that move 16 bytes of a message forward by 16, 128 and 256 bytes.
    uint64_t by16[2], by128[2], by256[2];
} Model;

// Folding works on this many lanes of 16 bytes, enough to hide the latency of a multiplication.
enum { lane_count = 8, stride = lane_count * 16 };

static Model model32c, model32, model64;
static bool has_multiply, has_crc32c;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static uint64_t load64(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, 8);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    word = __builtin_bswap64(word);
#endif
    return word;
}

static uint64_t sliced(const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
    const uint64_t(*table)[256] = model->table;
    for (; count >= 8; count -= 8, next += 8) {
        uint64_t word = load64(next) ^ crc;
        crc = table[7][word & 255] ^ table[6][word >> 8 & 255] ^ table[5][word >> 16 & 255] ^
              table[4][word >> 24 & 255] ^ table[3][word >> 32 & 255] ^
              table[2][word >> 40 & 255] ^ table[1][word >> 48 & 255] ^ table[0][word >> 56];
    }
    for (; count > 0; count--, next++) crc = crc >> 8 ^ table[0][(crc ^ *next) & 255];
    return crc;
}

typedef uint64_t Lane __attribute__((vector_size(16)));

// Per architecture: `multiply` (the sum of the carry-less products of the low and of the high
// halves), the CRC-32C instruction, and `detect`, which says whether this CPU has them.
#if defined(__x86_64__)
#include <immintrin.h>
#define MULTIPLIES __attribute__((target("pclmul")))
#define HAS_CRC32C __attribute__((target("sse4.2")))
#define crc32c_word(crc, word) _mm_crc32_u64(crc, word)
#define crc32c_byte(crc, byte) _mm_crc32_u8((uint32_t)(crc), byte)

MULTIPLIES static inline Lane multiply(Lane lane, Lane by) {
    return (Lane)_mm_clmulepi64_si128((__m128i)lane, (__m128i)by, 0x00) ^
           (Lane)_mm_clmulepi64_si128((__m128i)lane, (__m128i)by, 0x11);
}

#define MULTIPLIES_PAIRS __attribute__((target("avx2,pclmul,vpclmulqdq")))
static bool has_multiply_pairs;

static void detect(void) {
    has_multiply_pairs = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("vpclmulqdq");
    has_multiply = __builtin_cpu_supports("pclmul");
    has_crc32c = __builtin_cpu_supports("sse4.2");
}
#elif defined(__aarch64__) && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#include <arm_acle.h>
#include <arm_neon.h>
#if defined(__linux__)
#include <sys/auxv.h>
#endif
#define MULTIPLIES __attribute__((target("aes")))
#define HAS_CRC32C __attribute__((target("crc")))
#define crc32c_word(crc, word) __crc32cd((uint32_t)(crc), word)
#define crc32c_byte(crc, byte) __crc32cb((uint32_t)(crc), byte)

MULTIPLIES static inline Lane multiply(Lane lane, Lane by) {
    return (Lane)vreinterpretq_u64_p128(vmull_p64(lane[0], by[0])) ^
           (Lane)vreinterpretq_u64_p128(vmull_high_p64((poly64x2_t)lane, (poly64x2_t)by));
}

static void detect(void) {
#if defined(__linux__)
    has_multiply = getauxval(AT_HWCAP) & HWCAP_PMULL;
    has_crc32c = getauxval(AT_HWCAP) & HWCAP_CRC32;
#elif defined(__APPLE__)
    has_multiply = has_crc32c = true;
#endif
}
#else
static void detect(void) {}
#endif

#if defined(MULTIPLIES)
static inline Lane load128(const void *bytes) {
    Lane lane;
    memcpy(&lane, bytes, 16);
    return lane;
}

// Folding by carry-less multiplication (Gopal et al. 2009): reduces `count` bytes, a multiple of 16
// and at least one stride, to 16 bytes with the same remainder.
MULTIPLIES static Lane fold(const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
    Lane lanes[lane_count], by16 = load128(model->by16), by128 = load128(model->by128);
    const uint8_t *end = next + count;
#pragma clang loop unroll(full)
    for (int lane = 0; lane < lane_count; lane++) lanes[lane] = load128(next + 16 * lane);
    lanes[0] ^= (Lane){crc, 0};
    for (next += stride; end - next >= stride; next += stride) {
#pragma clang loop unroll(full)
        for (int lane = 0; lane < lane_count; lane++)
            lanes[lane] = multiply(lanes[lane], by128) ^ load128(next + 16 * lane);
    }
    Lane rest = lanes[0];
#pragma clang loop unroll(full)
    for (int lane = 1; lane < lane_count; lane++) rest = multiply(rest, by16) ^ lanes[lane];
    for (; next < end; next += 16) rest = multiply(rest, by16) ^ load128(next);
    return rest;
}

#if defined(MULTIPLIES_PAIRS)
// `fold` with two lanes in a register, for at least two strides.
MULTIPLIES_PAIRS static Lane fold_pairs(
    const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
    __m256i pairs[lane_count], by256 = _mm256_broadcastsi128_si256((__m128i)load128(model->by256));
    const uint8_t *end = next + count;
#pragma clang loop unroll(full)
    for (int pair = 0; pair < lane_count; pair++)
        pairs[pair] = _mm256_loadu_si256((const void *)(next + 32 * pair));
    pairs[0] ^= _mm256_set_epi64x(0, 0, 0, (int64_t)crc);
    for (next += 2 * stride; end - next >= 2 * stride; next += 2 * stride) {
#pragma clang loop unroll(full)
        for (int pair = 0; pair < lane_count; pair++)
            pairs[pair] = _mm256_clmulepi64_epi128(pairs[pair], by256, 0x00) ^
                          _mm256_clmulepi64_epi128(pairs[pair], by256, 0x11) ^
                          _mm256_loadu_si256((const void *)(next + 32 * pair));
    }
    Lane rest = {0, 0}, by16 = load128(model->by16);
#pragma clang loop unroll(full)
    for (int pair = 0; pair < lane_count; pair++) {
        rest = multiply(rest, by16) ^ (Lane)_mm256_castsi256_si128(pairs[pair]);
        rest = multiply(rest, by16) ^ (Lane)_mm256_extracti128_si256(pairs[pair], 1);
    }
    for (; next < end; next += 16) rest = multiply(rest, by16) ^ load128(next);
    return rest;
}
#endif

static Lane fold_widest(const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
#if defined(MULTIPLIES_PAIRS)
    // Below this size, joining twice as many lanes takes longer than they save.
    if (has_multiply_pairs && count >= 8 * stride) return fold_pairs(model, crc, next, count);
#endif
    return fold(model, crc, next, count);
}

HAS_CRC32C static uint64_t by_instruction(uint64_t crc, const uint8_t *next, size_t count) {
    for (; count >= 8; count -= 8, next += 8) crc = crc32c_word(crc, load64(next));
    for (; count > 0; count--, next++) crc = crc32c_byte(crc, *next);
    return crc;
}
#endif

// x^exponent modulo the polynomial, with x^0 in bit 63.
static uint64_t power(uint64_t polynomial, int width, int exponent) {
    uint64_t value = 1ull << (width - 1);
    while (exponent-- > 0) value = value & 1 ? value >> 1 ^ polynomial : value >> 1;
    return value << (64 - width);
}

static void make_model(Model *model, uint64_t polynomial, int width) {
    // The product of two reflected numbers carries an extra factor x, hence 63 and -1.
    model->by16[0] = power(polynomial, width, 8 * 16 + 63);
    model->by16[1] = power(polynomial, width, 8 * 16 - 1);
    model->by128[0] = power(polynomial, width, 8 * stride + 63);
    model->by128[1] = power(polynomial, width, 8 * stride - 1);
    model->by256[0] = power(polynomial, width, 16 * stride + 63);
    model->by256[1] = power(polynomial, width, 16 * stride - 1);
    for (uint64_t byte = 0; byte < 256; byte++) {
        uint64_t crc = byte;
        for (int bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >> 1 ^ polynomial : crc >> 1;
        model->table[0][byte] = crc;
    }
    for (int slice = 1; slice < 8; slice++)
        for (int byte = 0; byte < 256; byte++) {
            uint64_t crc = model->table[slice - 1][byte];
            model->table[slice][byte] = crc >> 8 ^ model->table[0][crc & 255];
        }
}

static void prepare(void) {
    detect();
    make_model(&model32c, 0x82F63B78u, 32);
    make_model(&model32, 0xEDB88320u, 32);
    make_model(&model64, 0x9A6C9329AC4BC9B5ull, 64);
}

static uint64_t serial(const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
#if defined(MULTIPLIES)
    if (model == &model32c && has_crc32c) return by_instruction(crc, next, count);
#endif
    return sliced(model, crc, next, count);
}

static uint64_t update(const Model *model, uint64_t crc, const uint8_t *next, size_t count) {
    pthread_once(&once, prepare);
#if defined(MULTIPLIES)
    if (has_multiply && count >= 2 * stride) {
        size_t whole = count - count % 16;
        Lane rest = fold_widest(model, crc, next, whole);
        crc = serial(model, 0, (const uint8_t *)&rest, 16);
        return serial(model, crc, next + whole, count - whole);
    }
#endif
    return serial(model, crc, next, count);
}

uint32_t dst_crc32c(uint32_t crc, const void *bytes, size_t count) {
    return ~(uint32_t)update(&model32c, ~crc, bytes, count);
}

uint32_t dst_crc32(uint32_t crc, const void *bytes, size_t count) {
    return ~(uint32_t)update(&model32, ~crc, bytes, count);
}

uint64_t dst_crc64nvme(uint64_t crc, const void *bytes, size_t count) {
    return ~update(&model64, ~crc, bytes, count);
}
