// Returns each packet of a TUN device to it after a delay, until standard input ends.
// Arguments: the device's descriptor, and the delay in microseconds.
#define _GNU_SOURCE
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define PACKETS_MAX 1024
#define PACKET_BYTES_MAX 66000

static struct packet {
    int64_t due;
    ssize_t count;
    char *bytes;
} queue[PACKETS_MAX];

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    int device = atoi(arguments[1]);
    int64_t delay = 1000 * atoll(arguments[2]);
    prctl(PR_SET_TIMERSLACK, 1);
    for (size_t first = 0, end = 0;;) {
        while (end - first < PACKETS_MAX) {
            struct packet *packet = &queue[end % PACKETS_MAX];
            if ((packet->bytes = malloc(PACKET_BYTES_MAX)) == NULL) return 1;
            if ((packet->count = read(device, packet->bytes, PACKET_BYTES_MAX)) <= 0) {
                free(packet->bytes);
                break;
            }
            packet->due = now() + delay;
            end++;
        }
        int64_t wait = 0;
        for (; first < end && (wait = queue[first % PACKETS_MAX].due - now()) <= 0; first++) {
            struct packet *packet = &queue[first % PACKETS_MAX];
            if (write(device, packet->bytes, packet->count) < 0) return 1;
            free(packet->bytes);
        }
        struct pollfd watched[] = {{0, POLLIN, 0}, {device, end - first < PACKETS_MAX ? POLLIN : 0, 0}};
        struct timespec timeout = {wait / 1000000000, wait % 1000000000};
        ppoll(watched, 2, first < end ? &timeout : NULL, NULL);
        if (watched[0].revents) return 0;
    }
}
