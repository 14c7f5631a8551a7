// Preloaded into a process, blocks fsync below BACKUP_TARGET while that has a file named `hung`.
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) {
    const char *target = getenv("BACKUP_TARGET");
    char name[PATH_MAX], path[PATH_MAX] = "";
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    if (target && readlink(name, path, sizeof path - 1) > 0 && strstr(path, target) == path) {
        snprintf(name, sizeof name, "%s/hung", target);
        while (access(name, F_OK) == 0) usleep(20000);
    }
    return syscall(SYS_fsync, file);
}
