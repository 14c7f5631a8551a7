# The steps of scripts/test that are written in Swift: unit tests, simulations and mutations.
# shellcheck shell=bash

# These use sockets or wait for real time.
SOCKETS='^(GatewayTests|WireTests|CoordinatorTests|ObjectStoreTests|CloudTests|StorageNodeTests)\.'
SOCKETS+='|^S3ClientTests\.|^DiscoveryTests\.DNSResolverTests'
SOCKETS+='|^NodeTests\.(BenchRunner|NotifySocket|Departure|LaunchWatch|FallbackWatchdog)Tests'
# These share process-wide state, such as SQLite's random numbers.
SIMULATIONS='^SimulationTests\.'
# A failure of these stops the process.
FUZZ='^FuzzTests\.'

# If all start at once, a test spends its time limit waiting for a thread. Needs Swift 6.3.
WIDTH=SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=$(nproc)
# Run directly, since `swift test` would build again. A test that hangs fails its step, and the log's last
# line names it. `sanitize` and `mutation_unit_tests` override the command.
SWIFT_TESTS=(timeout --foreground --verbose --kill-after 10 "${DST_SUITE_SECONDS:-1800}"
    env NO_COLOR=1 "$WIDTH" .build/release/dstoragePackageTests.xctest --testing-library swift-testing)
STEP_PREFIX=''
# Simulations are about 4 % faster with these settings of malloc.
SIMULATION_MALLOC=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=4096:glibc.malloc.mxfast=0
# DST_TESTS turns on Invariant.check.
SIMULATE=(env DST_TESTS=1 "GLIBC_TUNABLES=$SIMULATION_MALLOC" "$ROOT/.build/release/dstsim")

unit_tests() {
    step "${STEP_PREFIX}unit-tests" "${SWIFT_TESTS[@]}" --skip "$SOCKETS" --skip "$SIMULATIONS" --skip "$FUZZ"
}

socket_tests() { step "${STEP_PREFIX}socket-tests" "${SWIFT_TESTS[@]}" --no-parallel --filter "$SOCKETS" "$@"; }

# Deterministic hashing gives sets the same order in each process.
fuzz_tests() { SWIFT_DETERMINISTIC_HASHING=1 step fuzz-tests "${SWIFT_TESTS[@]}" --filter "$FUZZ"; }

simulation_tests() {
    SWIFT_DETERMINISTIC_HASHING=1 GLIBC_TUNABLES=$SIMULATION_MALLOC step "${STEP_PREFIX}simulation-tests" \
        "${SWIFT_TESTS[@]}" --no-parallel --filter "$SIMULATIONS"
}

consensus_seeds() {
    step raft-seeds "${SIMULATE[@]}" raft --seeds "${DST_CORE_SEEDS:-10000}"
    step formation-seeds "${SIMULATE[@]}" formation --seeds "${DST_CORE_SEEDS:-10000}"
}

wire_seeds() { step wire-seeds "${SIMULATE[@]}" wire --seeds "${DST_WIRE_SEEDS:-300}"; }

# scenarios quick|early|rest: one run of each scenario that Tests/scenarios.txt puts into that group.
scenarios() { step "scenarios-$1" run_scenarios "$1"; }

run_scenarios() {
    local names
    names=$("${SIMULATE[@]}" --list | awk -v wanted="$1" '
        NR == FNR { if (!/^#/) for (i = 2; i <= NF; i++) group[$i] = $1; next }
        { sub(/:.*/, ""); if (($0 in group ? group[$0] : "rest") == wanted) print }' Tests/scenarios.txt -) || return
    # shellcheck disable=SC2016,SC2086
    shuffled $names | xargs -P "$(nproc)" -n 1 sh -c '[ "$(date +%s)" -ge "$0" ] || exec "$@"' \
        "${DEADLINE:-9999999999}" "${SIMULATE[@]}" cluster --seed 1 --scenario
}

# simulations MARKERS: the groups that an expression of scripts/testing/ci.sh selects.
simulations() {
    [ -n "$1" ] || scenarios quick
    [[ $1 = 'not early '* ]] || together 'scenarios early' consensus_seeds
    [[ $1 != 'early '* ]] || return 0
    together simulation_tests wire_seeds
    scenarios rest
}

# The seed chooses the scenario, so these run each at least once.
cluster_seeds() {
    local count=${DST_CLUSTER_SEEDS:-140}
    [ "$count" = 0 ] || step cluster-seeds "${SIMULATE[@]}" cluster --replay-every 10 --seeds "$count"
}

mutation_tests() {
    mutation_build dstsim
    mutation_build dstoragePackageTests
    stop_if_failed
    together mutation_unit_tests known_mutations
}

mutation_unit_tests() {
    local SWIFT_TESTS=("${SWIFT_TESTS[@]/#.build\/release/$MUTATION_BUILD}")
    SWIFT_DETERMINISTIC_HASHING=1 step mutation-tests "${SWIFT_TESTS[@]}" --no-parallel \
        --filter MutationTests
}

known_mutations() { DST_TESTS=1 step known-mutations "$MUTATION_BUILD/dstsim" mutations --known; }

demangled() { "$@" 2>&1 | swift demangle --simplified; }

# sanitize thread|address: the unit tests, in an instrumented build of their own.
sanitize() {
    local build=.build/$1 STEP_PREFIX=$1- wrappers symbol skipped=()
    local flags=(--build-system native --sanitize "$1" --scratch-path "$build")
    mkdir -p "$build"
    if [ "$1" = thread ]; then
        # Named for its content: a build relinks when its command changes, not when this file does.
        wrappers=$ROOT/$build/wrappers-$(cksum <Tests/Unit/Sanitizers/thread.c | cut -d ' ' -f 1).o
        clang -Wall -Wextra -Werror -Wno-dollar-in-identifier-extension -O1 -fPIC \
            -c Tests/Unit/Sanitizers/thread.c -o "$wrappers"
        for symbol in __tsan_external_write swift_release "\$ss25isKnownUniquelyReferencedySbxzRlzClF"; do
            flags+=(-Xlinker "--wrap=$symbol")
        done
        flags+=(-Xlinker "$wrappers")
    fi
    SWIFT_DETERMINISTIC_HASHING=1 step "$1-build" swift build --build-tests "${flags[@]}"
    stop_if_failed
    local SWIFT_TESTS=(demangled env "$WIDTH" TSAN_OPTIONS=halt_on_error=0:exitcode=66
        ASAN_OPTIONS=halt_on_error=1:detect_leaks=0 swift test --skip-build "${flags[@]}")
    if [ -n "$FILTER" ]; then
        step "$1-tests" "${SWIFT_TESTS[@]}" --no-parallel --filter "$FILTER"
        return
    fi
    unit_tests
    # LongListTests measure memory, and this sanitizer keeps what was freed.
    [ "$1" != address ] || skipped=(--skip LongListTests)
    socket_tests "${skipped[@]}"
    # Not FuzzTests: scripts/fuzz has a sanitizer of its own.
    simulation_tests
}
