// Preloaded into a process, makes every file system report as many free bytes as the file
// FREE_SPACE_FILE says at that moment, in decimal digits. Without that file, nothing changes.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

int statvfs(const char *restrict path, struct statvfs *restrict status) {
    int (*real)(const char *, struct statvfs *);
    *(void **)&real = dlsym(RTLD_NEXT, "statvfs");
    int result = real(path, status);
    const char *name = getenv("FREE_SPACE_FILE");
    FILE *file = result == 0 && name ? fopen(name, "re") : NULL;
    if (!file) return result;
    unsigned long long bytes;
    if (fscanf(file, "%llu", &bytes) == 1)
        status->f_bavail = status->f_bfree = bytes / status->f_frsize;
    fclose(file);
    return result;
}
