// What Swift can't ask of SQLite, for the function takes any number of arguments.
#pragma once

// SQLite stops counting the memory that it takes: for that, each allocation of each thread takes
// one lock of the process. To be called before anything else of SQLite. Returns its result code.
int dst_sqlite_count_no_memory(void);
