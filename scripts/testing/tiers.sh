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

# build_and_set_up SUITE...: installs the clients and the suites' tools during the release build.
build_and_set_up() {
    local name build
    release_build &
    build=$!
    install_clients
    for name in "$@"; do "${name}_setup"; done
    wait "$build"
    stop_if_failed
}

quick_tier() {
    lint
    build_and_set_up integration proof
    together test_build "cluster_seeds 0 $QUICK_SEEDS"
    stop_if_failed
    together 'simulation_tests; core_seeds' 'unit_tests; fuzz_tests'

    together socket_tests 'proof_suite quick'
    integration_suite quick
}

more_tier() {
    build_and_set_up integration cloud monitoring compose release
    together previous_build "release_suite cpu; cluster_seeds $QUICK_SEEDS $MORE_SEEDS" \
        'integration_suite cpu; cloud_suite cpu'

    integration_suite slow
    together 'compose_suite quick slow; monitoring_suite' upgrade_suite 'JOBS=2 cloud_suite quick slow'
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
    templates_suite
    FULL_PROOF=1 proof_suite
}
