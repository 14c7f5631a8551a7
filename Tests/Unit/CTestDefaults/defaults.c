// Gives a plain `swift test` the environment that the tests need, which a manifest cannot set.
//
// Tests run one at a time, because simulations share process-wide state and socket tests time out
// under load. Simulations also need deterministic hashing. The Swift runtime has read that variable
// by now, so the process starts again. scripts/test sets the width itself, for each group of tests.
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

__attribute__((constructor)) static void restart_with_defaults(int count, char **arguments) {
    const char *width = "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH";
    // Turns on Invariant.check.
    if (setenv("DST_TESTS", "1", 1) != 0) abort();
    if (count < 1 || getenv(width) != NULL) return;
    if (setenv(width, "1", 1) == 0 && setenv("SWIFT_DETERMINISTIC_HASHING", "1", 1) == 0) {
        execvp(arguments[0], arguments);
    }
    perror("cannot restart the tests with their default environment");
    exit(EXIT_FAILURE);
}
