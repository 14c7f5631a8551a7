#include "CConsole.h"

#include <limits.h>
#define ZLIB_CONST
#include <zlib.h>

size_t dst_console_gzip(const dst_console_asset *asset, unsigned char *output) {
    // Adding 16 to the window bits selects the gzip format. The memory level is zlib's default.
    enum { window_bits = MAX_WBITS + 16, memory_level = 8 };
    if (asset->length > UINT_MAX) return 0;
    z_stream stream = {
        .next_in = asset->bytes,
        .avail_in = (uInt)asset->length,
        .next_out = output,
        .avail_out = (uInt)asset->length,
    };
    int status = deflateInit2(
        &stream, Z_BEST_COMPRESSION, Z_DEFLATED, window_bits, memory_level, Z_DEFAULT_STRATEGY);
    if (status != Z_OK) return 0;
    size_t length = deflate(&stream, Z_FINISH) == Z_STREAM_END ? stream.total_out : 0;
    deflateEnd(&stream);
    return length;
}
