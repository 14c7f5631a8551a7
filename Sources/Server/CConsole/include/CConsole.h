#pragma once
#include <stddef.h>

/// One file of the web console.
typedef struct {
    /// Relative to Sources/Server/CConsole/Assets.
    const char *_Nonnull path;
    const unsigned char *_Nonnull bytes;
    size_t length;
} dst_console_asset;

/// All files, which last as long as the process.
const dst_console_asset *_Nonnull dst_console_assets(size_t *_Nonnull count);

/// Compresses a file into `output`, which holds `asset->length` bytes. Returns the length, or 0 if
/// the result does not fit or zlib has no memory.
size_t dst_console_gzip(const dst_console_asset *_Nonnull asset, unsigned char *_Nonnull output);
