# `scripts/test ci`: the core, and then as much of the suites as fits before the deadline.
# shellcheck shell=bash

# From short to long.
SUITES=(project upgrade monitoring identity s3 cloud faults cluster features simulations proof console release
    templates packaging helm compose)
# If the builds end later, only lint and the tests of a plain scripts/test run.
BUILD_MINUTES_MAX=50
# How long a test or an installation may go on after the deadline. It exceeds a test's usual time limit.
GRACE_SECONDS=900
# The commits up to this long before the last one count as the newest.
RECENT_SECONDS=$((4 * 3600))

elapsed() { echo $((SECONDS - STARTED)); }

run_ci() {
    build_all lint required_tools
    if [ "$(elapsed)" -gt $((60 * BUILD_MINUTES_MAX)) ]; then
        add_to_report "The builds ended after minute $BUILD_MINUTES_MAX, so only lint and a plain scripts/test ran."
        required_tests quick
        return
    fi
    required_tests core
    DEADLINE=$(($(date +%s) - $(elapsed) + 60 * TEST_MINUTES))
    mapfile -t CHANGED_FILES < <(recent_changes)
    run_until $((DEADLINE + GRACE_SECONDS)) run_plan
}

recent_changes() {
    local last
    last=$(git log -1 --format=%ct) || return
    git log --since="@$((last - RECENT_SECONDS))" --format= --name-only | sort -u
}

# is_changed SUITE
is_changed() {
    local file folder
    for folder in $(suite_folders "$1"); do
        for file in "${CHANGED_FILES[@]}"; do [[ $file != "$folder"/* ]] || return 0; done
    done
    return 1
}

# Prints a suite and a marker expression on each line. The commit decides the order of the last group.
plan() {
    local name unchanged=() optional='not (quick or core or long)'
    for name in "${SUITES[@]}"; do
        if is_changed "$name"; then
            echo "$name $optional"
        elif [ "$name" != upgrade ]; then
            unchanged+=("$name")
        fi
    done
    is_changed upgrade || echo "upgrade $optional"
    for name in "${unchanged[@]}"; do
        [ "$name" != simulations ] && [ -z "$(marked_files early "$(suite_directory "$name")")" ] ||
            echo "$name early and $optional"
    done
    for name in $(shuffled "${unchanged[@]}"); do echo "$name not early and $optional"; done
}

run_plan() {
    local line lines name markers
    mapfile -t lines < <(plan)
    for line in "${lines[@]}"; do
        read -r name markers <<<"$line"
        if [ "$(date +%s)" -lt "$DEADLINE" ]; then
            suite "$name" "$markers"
        else
            record_step "$(step_name "$name" "$markers")" "$SECONDS" not-reached
        fi
    done
}

# run_until UNIX_TIME COMMAND: stops the command then. A step that is stopped fails if its log shows a failure.
run_until() {
    local job name
    "$2" </dev/null &
    job=$!
    while kill -0 "$job" 2>/dev/null && [ "$(date +%s)" -lt "$1" ]; do sleep 0.2; done
    if ! kill -STOP "$job" 2>/dev/null; then
        wait "$job" || die "a suite could not be set up or started"
        return
    fi
    end_descendants "$job"
    kill -KILL "$job"
    for name in $(unfinished_steps); do
        if grep -qE '\b(FAILED|SUBFAIL|ERROR)|✘' "$LOGS/$name.log"; then
            record_step "$name" "$SECONDS" FAILED
        else
            record_step "$name" "$SECONDS" stopped
        fi
    done
    add_to_report "The suites were stopped $((GRACE_SECONDS / 60)) minutes after the deadline."
}
