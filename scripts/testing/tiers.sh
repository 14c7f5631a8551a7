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

    together socket_tests "JOBS=$((JOBS - 1)) suite integration quick; suite proof quick"
}

# prepare_all_suites [COMMANDS [COMMANDS]]: builds and installs everything that the core and the queue need. The two
# lines of shell run beside the release build and beside the build of the tests.
prepare_all_suites() {
    beside_release_build "${1:-:}; set_up terraform ${SUITES[*]}"
    together test_build "list_jobs; ${2:-:}"
    stop_if_failed
}

# The quick tier, lint, and the tests with the marker `core`. Sets FIRST_JOB to the queue's first job that is left.
core_tier() {
    local upgrade=:
    FIRST_JOB=1
    rm -f "$LOGS"/*-core.log
    prepare_all_suites lint 'suite release core'
    if has_previous_binary; then upgrade='previous_build; TEST_JOBS=1 upgrade_suite' FIRST_JOB=3; fi
    together unit_tests 'scenarios core quick; fuzz_tests; consensus_seeds'

    together socket_tests 'suite proof core; suite templates core; suite packaging core; suite console core'
    JOBS=$((JOBS - 1)) suite integration core
    # Beside the integration suite, these would exceed their time limits on a slow machine.
    together 'JOBS=1 suite cloud core; suite monitoring core' "$upgrade"
    together 'suite compose core' 'suite helm core'
    check_evidence
}

# queue_jobs START FIRST LAST: a range of the queue. LAST may be `$`.
queue_jobs() { numbered_queue "$1" | sed -n "$2,$3p"; }

# The core, and then the queue until TEST_MINUTES after the start of this script.
ci_tier() {
    local start=${DST_COMMIT:0:8} selected
    core_tier
    selected=$(queue_jobs "$start" "$FIRST_JOB" '$')
    DEADLINE=$(($(date +%s) - (SECONDS - STARTED) + 60 * TEST_MINUTES)) run_queue <<<"$selected"
    add_to_report "$(summarize_queue "$start")"
}

# whole_queue TIER...: after core_tier, the jobs of these tiers, without a deadline.
whole_queue() {
    local selected
    selected=$(queue_jobs all "$FIRST_JOB" '$' | awk -v wanted=" $* " 'index(wanted, " " $2 " ")')
    run_queue <<<"$selected"
}

# repeat_queue START [FIRST-LAST]: without a range, lists the jobs.
repeat_queue() {
    local selected
    prepare_all_suites
    if [ $# = 1 ]; then
        numbered_queue "$1"
        exit 0
    fi
    ! grep -q '^SKIPPED' "$LOGS/list-jobs.log" || die "without all suites, the jobs have other numbers than in CI"
    selected=$(queue_jobs "$1" "${2%-*}" "${2#*-}")
    [ "$(grep -c . <<<"$selected")" = $((${2#*-} - ${2%-*} + 1)) ] ||
        die "the queue has no jobs $2: 'scripts/test queue $1' lists them"
    # Job 2 needs the binary of job 1.
    [ "${2%-*}" != 2 ] || previous_build
    run_queue <<<"$selected"
}

mutation_tier() {
    mutation_build dstnode
    mutation_build dstoragePackageTests
    stop_if_failed
    together mutation_tests known_mutations
}

# From each release before the previous one.
earlier_upgrades() {
    local release
    for release in 0.1.0 0.2.0 0.3.0; do
        previous_build "$release"
        upgrade_suite "$release"
    done
}

# After core_tier, which has built and installed the rest.
long_tier() {
    local selected
    mutation_tier
    cluster_seeds
    earlier_upgrades
    selected=$(ordered all long | awk '{ print NR, $0 }')
    FULL_PROOF=1 run_queue <<<"$selected"
}
