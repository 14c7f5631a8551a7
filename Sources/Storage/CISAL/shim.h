#include <isa-l/erasure_code.h>

// ISA-L 2.30 returns with the upper halves of the vector registers in use. Until they are cleared,
// Intel CPUs run SSE instructions, such as those of the CRC that follows, at a fraction of their
// speed.
static inline void dst_clear_upper_registers(void) {
#if defined(__x86_64__)
    if (!__builtin_cpu_supports("avx")) return;
    __asm__ volatile("vzeroupper");
#endif
}
