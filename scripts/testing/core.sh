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
    local markers=quick scripts=:
    if [ "$1" = core ]; then
        markers='quick or core' scripts='step core-scripts marked_tests core Tests/Deploy cloud/tests'
        core_tools
    fi
    together unit_tests 'scenarios quick; fuzz_tests'
    together socket_tests "step $1 marked_tests '$markers' Tests/System; $scripts; power_cuts"
    # Elsewhere than in CI, a test may skip for lack of a tool.
    [ "$1:${CI:-}" != core:true ] ||
        step evidence "$PYTHON" Tests/System/project/evidence.py "$LOGS"/{core,core-scripts,power-cuts}.log
}

# marked_tests MARKERS DIRECTORY...: imports only the files with these markers, since the others need more
# tools. Lists the tests that passed, for evidence.py.
marked_tests() {
    local files
    mapfile -t files < <(marked_files "${1/ or /|}" "${@:2}" | grep -v ^Tests/System/proof/)
    "$PYTHON" -m pytest "${PYTEST_OPTIONS[@]}" -rpfEs -n "${TEST_JOBS:-$((JOBS - 1))}" -m "$1" "${files[@]}"
}

power_cuts() { step power-cuts root_pytest Tests/System/proof -rpfEs -m 'quick or core'; }
