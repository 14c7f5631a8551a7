#define _GNU_SOURCE
#include "CCore.h"

#include <pthread.h>
#include <string.h>

void dst_name_thread(const char *name) {
    char shortened[16] = {0};
    strncpy(shortened, name, sizeof shortened - 1);
#if defined(__APPLE__)
    pthread_setname_np(shortened);
#else
    pthread_setname_np(pthread_self(), shortened);
#endif
}

static _Thread_local void *simulation;
static _Thread_local uint16_t partitions = 4096;

void *dst_simulation(void) { return simulation; }
uint16_t dst_partitions(void) { return partitions; }

void dst_set_simulation(void *other, uint16_t count) {
    simulation = other;
    partitions = count;
}
