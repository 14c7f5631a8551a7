# The steps of scripts/test that are written in Swift: unit tests, simulations and mutations.
# shellcheck shell=bash

# These use sockets or wait for real time.
SOCKETS='^(GatewayTests|WireTests|CoordinatorTests|ObjectStoreTests|CloudTests|StorageNodeTests)\.'
SOCKETS+='|^S3ClientTests\.|^DiscoveryTests\.DNS(Transport|Resolver)Tests'
SOCKETS+='|^NodeTests\.(BenchRunner|NotifySocket|Departure|LaunchWatch|OwnWatchdog)Tests'
# These share process-wide state: SQLite's random numbers, and the active mutation.
SIMULATIONS='^SimulationTests\.|\.CrashMutationTests'
# A failure of these stops the process.
FUZZ='^FuzzTests\.'

# Run directly, since `swift test` would build again. A test that hangs fails its step, and the log's last
# line names it. `sanitize` overrides both variables.
SWIFT_TESTS=(timeout --foreground --verbose --kill-after 10 "${DST_SUITE_SECONDS:-1800}"
    env NO_COLOR=1 "$TEST_BUILD/dstoragePackageTests.xctest" --testing-library swift-testing)
STEP_PREFIX=''
# Simulations are about 4 % faster with these settings of malloc.
SIMULATION_MALLOC=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=4096:glibc.malloc.mxfast=0

unit_tests() {
    # If all start at once, a test spends its time limit waiting for a thread. Needs Swift 6.3.
    SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=$(nproc) step "${STEP_PREFIX}unit-tests" \
        "${SWIFT_TESTS[@]}" --skip "$SOCKETS" --skip "$SIMULATIONS" --skip "$FUZZ"
}

socket_tests() { step "${STEP_PREFIX}socket-tests" "${SWIFT_TESTS[@]}" --no-parallel --filter "$SOCKETS" "$@"; }

# Deterministic hashing gives sets the same order in each process.
fuzz_tests() { SWIFT_DETERMINISTIC_HASHING=1 step fuzz-tests "${SWIFT_TESTS[@]}" --filter "$FUZZ"; }

simulation_tests() {
    SWIFT_DETERMINISTIC_HASHING=1 GLIBC_TUNABLES=$SIMULATION_MALLOC step "${STEP_PREFIX}simulation-tests" \
        "${SWIFT_TESTS[@]}" --no-parallel --filter "$SIMULATIONS" "$@"
}

core_seeds() {
    step raft-seeds "$DSTNODE" simulate raft --seeds "${DST_CORE_SEEDS:-10000}"
    step formation-seeds "$DSTNODE" simulate formation --seeds "${DST_CORE_SEEDS:-10000}"
    step wire-seeds "$DSTNODE" simulate wire --seeds "${DST_WIRE_SEEDS:-300}"
}

# cluster_seeds FIRST END: the seeds from FIRST to before END.
cluster_seeds() {
    [ "$1" -ge "$2" ] || GLIBC_TUNABLES=$SIMULATION_MALLOC step "cluster-seeds-$1-$(($2 - 1))" \
        "$DSTNODE" simulate cluster --replay-every 10 --seed "$1" --seeds $(($2 - $1))
}

known_mutations() { step known-mutations "$TEST_BUILD/dstnode" simulate mutations --known; }

demangled() { "$@" 2>&1 | swift demangle --simplified; }

# sanitize thread|address: the unit tests, in an instrumented build of their own.
sanitize() {
    local build=.build/$1 STEP_PREFIX=$1- wrappers symbol skipped=()
    local flags=(--sanitize "$1" --scratch-path "$build")
    mkdir -p "$build"
    if [ "$1" = thread ]; then
        # Named for its content: a build relinks when its command changes, not when this file does.
        wrappers=$ROOT/$build/wrappers-$(cksum <Tests/Sanitizers/thread.c | cut -d ' ' -f 1).o
        clang -Wall -Wextra -Werror -Wno-dollar-in-identifier-extension -O1 -fPIC \
            -c Tests/Sanitizers/thread.c -o "$wrappers"
        for symbol in __tsan_external_write swift_release "\$ss25isKnownUniquelyReferencedySbxzRlzClF"; do
            flags+=(-Xlinker "--wrap=$symbol")
        done
        flags+=(-Xlinker "$wrappers")
    fi
    SWIFT_DETERMINISTIC_HASHING=1 step "$1-build" swift build --build-tests "${flags[@]}"
    stop_if_failed
    local SWIFT_TESTS=(demangled env TSAN_OPTIONS=halt_on_error=0:exitcode=66
        ASAN_OPTIONS=halt_on_error=1:detect_leaks=0 swift test --skip-build "${flags[@]}")
    if [ -n "$FILTER" ]; then
        step "$1-tests" "${SWIFT_TESTS[@]}" --no-parallel --filter "$FILTER"
        return
    fi
    unit_tests
    # LongListTests measure memory, and this sanitizer keeps what was freed.
    [ "$1" != address ] || skipped=(--skip LongListTests)
    socket_tests "${skipped[@]}"
    # Mutations take too long here, and scripts/fuzz has a sanitizer of its own.
    simulation_tests --skip MutationTests
}
