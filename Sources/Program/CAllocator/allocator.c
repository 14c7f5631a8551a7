#include "CAllocator.h"

#include <stdlib.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

void dst_allocator_trim(void) {
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}

void dst_allocator_configure(void) {
#ifdef __GLIBC__
    // Above the largest buffer of a transfer. Both values are in range, so only the allocator of a
    // sanitizer refuses them.
    (void)mallopt(M_MMAP_THRESHOLD, 4 << 20);
    // Free memory that an arena keeps at its end.
    (void)mallopt(M_TRIM_THRESHOLD, 16 << 20);
#endif
}

void dst_allocator_map_buffers(void) {
#ifdef __GLIBC__
    (void)mallopt(M_MMAP_THRESHOLD, 256 << 10);
#endif
}

void dst_allocator_limit(int arena_count) {
#ifdef __GLIBC__
    (void)mallopt(M_ARENA_MAX, arena_count);
    (void)mallopt(M_TRIM_THRESHOLD, 4 << 20);
#endif
}
