#include "CTasks.h"

#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

static const int fatal[] = {SIGILL, SIGTRAP, SIGABRT, SIGFPE, SIGBUS, SIGSEGV};
static struct sigaction former[NSIG];
static _Thread_local const char *last_words;

// Then the signal goes to whom it went before, such as Swift's backtracer: a fault comes again by
// itself, and what was sent is sent again.
static void speak(int number, siginfo_t *info, void *context) {
    (void)context;
    if (last_words && write(STDERR_FILENO, last_words, strlen(last_words)) > 0) last_words = NULL;
    sigaction(number, &former[number], NULL);
    if (info->si_code <= 0) raise(number);
}

static void install(void) {
    struct sigaction action = {.sa_sigaction = speak, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    for (size_t place = 0; place < sizeof fatal / sizeof *fatal; place++) {
        sigaction(fatal[place], &action, &former[fatal[place]]);
    }
}

void dst_last_words(const char *line) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install);
    last_words = line;
}
