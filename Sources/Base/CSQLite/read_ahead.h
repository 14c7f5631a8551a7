// Prefetching for scans in key order, whose pages lie all over the file.
#pragma once

#include "page_trailer.h"

// The descriptor of a file that `vfs` has opened at `path`; -1 if it is not known.
int dst_descriptor_of(const sqlite3_vfs *vfs, const sqlite3_file *file, const char *path);

// Starts reading the children of an interior B-tree page. Does nothing for other pages.
void dst_prefetch_children(int descriptor, const uint8_t *page);
