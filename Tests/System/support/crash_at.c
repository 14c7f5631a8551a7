// LD_PRELOAD: kills the process after its CRASH_AT'th deletion or rename among MinIO's files.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static atomic_int count;

static int counted(int result, const char *path) {
    int is_own = strstr(path, "/.dstorage/") && !strstr(path, "/.takeover") && !strstr(path, "/.minio-removed");
    if (result == 0 && !is_own && ++count == atoi(getenv("CRASH_AT"))) kill(getpid(), SIGKILL);
    return result;
}

int unlinkat(int directory, const char *name, int flags) {
    char link[64], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
    if (readlink(link, path, sizeof path - 2) > 0) strcat(path, "/");
    return counted(((int (*)(int, const char *, int))dlsym(RTLD_NEXT, "unlinkat"))(directory, name, flags), path);
}

int rmdir(const char *path) { return counted(((int (*)(const char *))dlsym(RTLD_NEXT, "rmdir"))(path), path); }

int rename(const char *from, const char *to) {
    return counted(((int (*)(const char *, const char *))dlsym(RTLD_NEXT, "rename"))(from, to), to);
}
