# The tiers of scripts/test. Each has two phases: first compilers and simulations, which take all cores,
# and then the tests that wait for real time, which would time out beside them.
# shellcheck shell=bash

lint() {
    step format swift format lint --strict --parallel --recursive Sources Tests Package.swift
    step lint scripts/lint
    stop_if_failed
}

# beside_release_build COMMANDS: runs a line of shell in this process meanwhile.
beside_release_build() {
    local build
    release_build &
    build=$!
    eval "$1"
    wait "$build"
    stop_if_failed
}

# set_up SUITE...: installs the clients and the suites' tools.
set_up() {
    local name
    install_clients
    for name in "$@"; do "${name}_setup"; done
}

build_and_set_up() { beside_release_build "set_up $*"; }

quick_tier() {
    build_and_set_up proof
    test_build
    stop_if_failed
    together 'unit_tests; fuzz_tests' 'scenarios quick'

    together socket_tests "JOBS=$((JOBS - 1)) integration_suite quick; proof_suite quick"
}

# at_idle_priority COMMANDS: a line of shell that gets only the CPU time that other steps leave.
at_idle_priority() (
    local self=$BASHPID
    chrt --idle --pid 0 "$self" || renice -n 19 -p "$self"
    eval "$1"
)

# ci_tier ci|more: with or without the steps of the quick tier. The tests that wait for real time often leave
# a core idle, which goes to the steps that have no timeouts.
ci_tier() {
    local group=$1 previous simulations deployments
    beside_release_build \
        'lint; set_up proof integration terraform cloud monitoring compose helm release console packaging templates'
    together test_build 'release_suite cpu; integration_suite cpu; cloud_suite cpu'
    stop_if_failed
    if [ "$group" = ci ]; then
        together 'unit_tests; fuzz_tests; scenarios quick' simulation_tests
    else
        simulation_tests
    fi

    at_idle_priority previous_build &
    previous=$!
    at_idle_priority 'core_seeds; scenarios ci' &
    simulations=$!
    together "[ $group = more ] || socket_tests" "proof_suite $group"
    # Fewer clusters at once use less CPU time in all.
    together "JOBS=$((JOBS - 1)) integration_suite $group" 'templates_suite ci; packaging_suite ci; console_suite ci'
    # The kernel may give all Docker containers together the CPU share of one node of the suites below.
    together 'compose_suite ci' 'helm_suite ci'
    together 'JOBS=2 cloud_suite ci; monitoring_suite ci' &
    deployments=$!
    wait "$previous"
    upgrade_suite
    wait "$deployments"
    wait "$simulations"
}

mutation_tier() {
    mutation_build dstnode
    mutation_build dstoragePackageTests
    stop_if_failed
    together mutation_tests known_mutations
}

# After ci_tier, which has built and installed the rest.
extended_tier() {
    mutation_tier
    together cluster_seeds 'previous_build 0.1.0; previous_build 0.2.0'
    release_suite extended

    together 'JOBS=2 integration_suite extended' 'upgrade_suite 0.1.0; upgrade_suite 0.2.0'
    together 'JOBS=2 cloud_suite extended' 'console_suite extended'
    together 'compose_suite extended' 'packaging_suite extended'
    together 'helm_suite extended' 'monitoring_suite extended'
    DST_APPLY_TESTS=1 templates_suite extended
    FULL_PROOF=1 proof_suite
}
