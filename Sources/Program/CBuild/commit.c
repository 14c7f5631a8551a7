#include "CBuild.h"

#define TEXT_OF(value) #value
#define TEXT(value) TEXT_OF(value)

#ifndef DST_COMMIT
#define DST_COMMIT unknown
#endif

const char *dst_commit(void) { return TEXT(DST_COMMIT); }
