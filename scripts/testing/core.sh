# The tests that always run: those of a plain scripts/test (marker `quick`), and the rest of the core.
# shellcheck shell=bash

lint() {
    step format swift format lint --strict --parallel --recursive Sources Tests Package.swift
    step lint scripts/lint
    stop_if_failed
}

required_tools() {
    install_clients
    install_tools proof
}

# Only what the marked tests use, which is a small part of their suites' tools.
core_tools() {
    install_packages e2fsprogs xfsprogs
    install_brokers
    install_minio
    install_terraform
}

# required_tests quick|core: first the Swift tests and simulations, which take all cores, and then the tests
# that wait for real time, which would time out beside them.
required_tests() {
    local markers=quick files
    if [ "$1" = core ]; then
        markers='quick or core'
        core_tools
    fi
    mapfile -t files < <(marked_files "${markers/ or /|}" Tests cloud/tests | grep -v ^Tests/System/proof/)
    together 'unit_tests; fuzz_tests' 'scenarios quick'
    together 'socket_tests; power_cuts' "step $1 marked_tests '$markers' ${files[*]}"
    # Elsewhere than in CI, a test may skip for lack of a tool.
    [ "$1:${CI:-}" != core:true ] ||
        step evidence "$PYTHON" Tests/System/project/evidence.py "$LOGS"/{core,power-cuts}.log
}

# marked_tests MARKERS FILE...: lists the tests that passed, for evidence.py.
marked_tests() { "$PYTHON" -m pytest "${PYTEST_OPTIONS[@]}" -rpfEs -n "${TEST_JOBS:-$((JOBS - 1))}" -m "$@"; }

power_cuts() { step power-cuts root_pytest Tests/System/proof -rpfEs -m 'quick or core'; }
