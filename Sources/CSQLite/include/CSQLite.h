// The system's SQLite, and wrappers of the variadic functions that Swift cannot call.
#pragma once

#include <sqlite3.h>

// SQLite stops counting the memory that it takes: for that, each allocation of each thread takes
// one lock of the process. To be called before anything else of SQLite. Returns its result code.
int dst_sqlite_count_no_memory(void);
