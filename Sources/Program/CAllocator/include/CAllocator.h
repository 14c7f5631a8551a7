// Settings of the C library's allocator, which Swift cannot import.
#pragma once

/// Makes glibc reuse the buffers of large transfers. By default it returns them to the kernel when
/// they are freed, and every page of the next buffer then faults. Call before threads start. Does
/// nothing with another allocator.
void dst_allocator_configure(void);

/// Returns free pages of the heap to the kernel. Does nothing with another allocator.
void dst_allocator_trim(void);

/// Gives each buffer of a transfer its own mapping. That is slower, but in the heap, long uploads
/// keep almost three times their buffers resident. Does nothing with another allocator.
void dst_allocator_map_buffers(void);

/// Makes glibc keep less free memory, for a process with a memory limit. Call before the node's
/// threads start. Does nothing with another allocator.
void dst_allocator_limit(int arena_count);
