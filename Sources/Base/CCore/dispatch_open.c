// Keeps a process that is out of file descriptors from crashing in libdispatch.
//
// While work is queued, libdispatch reads /proc/TID/stat of its workers every second, and traps if
// open returns -1 (_dispatch_workq_count_runnable_workers in src/event/workqueue.c). It tolerates a
// failed read, so it is given an invalid descriptor instead. The binary that links libdispatch
// statically uses --wrap=open; elsewhere this is never called.
#ifdef __linux__
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>

int __real_open(const char *path, int flags, ...) __attribute__((weak));

int __wrap_open(const char *path, int flags, ...) {
    mode_t mode = 0;
    if ((flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    int descriptor = __real_open(path, flags, mode);
    if (descriptor != -1 || (errno != EMFILE && errno != ENFILE)) return descriptor;
    if (flags != (O_RDONLY | O_NONBLOCK)) return -1;
    return fnmatch("/proc/[0-9]*/stat", path, FNM_PATHNAME) == 0 ? -2 : -1;
}
#endif
