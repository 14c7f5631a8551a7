# The tiers of scripts/test. Each has two phases: first compilers and simulations, which take all cores,
# and then the tests that wait for real time, which would time out beside them.
# shellcheck shell=bash

# Where each tier's cluster seeds end.
QUICK_SEEDS=${DST_CLUSTER_SEEDS:-10}
MORE_SEEDS=${DST_CLUSTER_SEEDS:-20}
ALL_SEEDS=${DST_CLUSTER_SEEDS:-140}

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

MORE_SUITES=(integration terraform cloud monitoring compose helm release)

# The Swift tests that wait for no real time.
build_and_simulate() {
    test_build
    stop_if_failed
    together simulation_tests 'unit_tests; fuzz_tests'
}

# The rolling update needs prompt elections, and so prompt syncs. On a disk that the pods share with other
# suites, a burst of writes delays the syncs of all three by seconds. Their volumes take about 1 GB.
helm_beside_other_suites() {
    local directory=${TMPDIR:-/tmp}
    if [ -w /dev/shm ] && [ "$(df --block-size=G --output=avail /dev/shm | tr -dc 0-9)" -ge 4 ]; then
        directory=/dev/shm
    fi
    DST_TEST_DIR=${DST_TEST_DIR:-$directory} helm_suite quick
}

deployment_suites() {
    together 'compose_suite quick slow; monitoring_suite quick slow' 'upgrade_suite; helm_beside_other_suites' \
        'JOBS=2 cloud_suite quick slow'
}

quick_tier() {
    beside_release_build 'lint; set_up integration proof'
    together build_and_simulate "core_seeds; cluster_seeds 0 $QUICK_SEEDS"

    together socket_tests 'proof_suite quick'
    integration_suite quick
}

more_tier() {
    build_and_set_up "${MORE_SUITES[@]}"
    together previous_build "release_suite cpu; cluster_seeds $QUICK_SEEDS $MORE_SEEDS" \
        'integration_suite cpu; cloud_suite cpu'

    integration_suite slow
    deployment_suites
}

# at_idle_priority COMMANDS: a line of shell that gets only the CPU time that other steps leave.
at_idle_priority() (
    local self=$BASHPID
    chrt --idle --pid 0 "$self" || renice -n 19 -p "$self"
    eval "$1"
)

# In beside_release_build: returns when only the program is left to compile, on one core, or the build has ended.
wait_for_libraries() {
    while kill -0 "$build" 2>/dev/null && ! compgen -G ".build/*/release/Modules/Gateway.swiftmodule" >/dev/null; do
        sleep 2
    done
}

seeds_and_containers() {
    at_idle_priority "core_seeds; together 'cluster_seeds 0 $QUICK_SEEDS' 'cluster_seeds $QUICK_SEEDS $MORE_SEEDS'"
    helm_beside_other_suites
    compose_suite quick slow
    monitoring_suite quick slow
}

# The steps of both tiers. Builds and the tests that wait for real time often leave a core idle, which goes
# to the steps that have no timeouts.
both_tiers() {
    local previous containers
    beside_release_build "lint; set_up proof ${MORE_SUITES[*]}; wait_for_libraries; release_suite cpu"
    at_idle_priority previous_build &
    previous=$!
    together build_and_simulate 'integration_suite cpu; cloud_suite cpu'

    seeds_and_containers &
    containers=$!
    together socket_tests 'proof_suite quick'
    # Fewer clusters at once use less CPU time in all, and the steps above take the spare slot.
    JOBS=$((JOBS - 1)) integration_suite quick slow
    wait "$previous"
    together upgrade_suite 'JOBS=2 cloud_suite quick slow'
    wait "$containers"
}

# After the other two, which have built and installed the rest.
extended_tier() {
    console_setup
    packaging_setup
    together "cluster_seeds $MORE_SEEDS $ALL_SEEDS" 'previous_build 0.1.0; known_mutations'
    release_suite

    together 'JOBS=2 integration_suite extended' 'upgrade_suite 0.1.0'
    together 'JOBS=2 cloud_suite extended' console_suite
    together 'compose_suite extended' packaging_suite
    together 'helm_suite extended' 'monitoring_suite extended'
    templates_suite
    FULL_PROOF=1 proof_suite
}
