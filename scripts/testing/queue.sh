# The queue of the tests beyond the core, which CI works through until its deadline.
# shellcheck shell=bash
#
# A job is a line `TIER SUITE TARGET`. For a Python suite the target is a file or a class. For the suite `scenario`
# it is a simulator scenario, and for `step` a function of these scripts.

# The suites that have tests in several tiers. The suite `upgrade` always runs whole.
SUITES=(integration proof cloud monitoring console templates packaging compose helm release)
# A Unix time, or empty.
DEADLINE=''
# Every job, in no particular order.
INVENTORY=$LOGS/jobs.txt

# After the release build and the set-up of all suites.
list_jobs() { step list-jobs write_inventory; }

write_inventory() {
    local suite directory listed
    printf '%s\n' 'cpu step simulation_tests' 'more step wire_seeds' >"$INVENTORY"
    scenario_tiers | awk '{ print $1, "scenario", $2 }' >>"$INVENTORY" || return
    for suite in "${SUITES[@]}"; do
        is_installed "$suite" || continue
        directory=$(suite_directory "$suite")
        listed=$(suite_pytest "$suite" ${directory:+"$directory"} --collect-only -qq --list-tiers) ||
            { echo "$listed" && return 1; }
        # Each job starts an interpreter, which is too slow for each of the many short classes of `more`.
        awk -v suite="$suite" '$1 == "tier" {
            split($3, part, "::")
            job = $2 " " suite " " part[1] ($2 ~ /^(extended|long)$/ ? "::" part[2] : "")
            if (!seen[job]++) print job
        }' <<<"$listed" >>"$INVENTORY"
    done
}

# job_kind TIER SUITE: only jobs of one kind run at the same time. Tests that wait for real time would time out
# beside compilers, and the kernel may give all Docker containers together the CPU share of one plain process.
job_kind() {
    case $1:$2 in
    cpu:*) echo cpu ;;
    *:compose | *:helm) echo containers ;;
    *:proof | *:release) echo "$2" ;;
    *) echo processes ;;
    esac
}

# is_background TIER SUITE: such a job has no timeouts. It takes the CPU time that the others leave.
is_background() { [ "$1" != cpu ] && [[ $2 = scenario || $2 = step ]]; }

# ordered START TIER...: the jobs of these tiers. Those of one kind are adjacent, and within a kind the suites
# alternate. The list is rotated by an amount that depends only on the word START.
ordered() {
    local tier suite target rotation
    rotation=$(cksum <<<"$1")
    while read -r tier suite target; do
        [[ " ${*:2} " != *" $tier "* ]] || echo "$(job_kind "$tier" "$suite") $tier $suite $target"
    done <"$INVENTORY" |
        awk '{ line[NR] = $0; group[NR] = $1 " " $3; place[NR] = ++size[group[NR]] }
            END { for (i = 1; i <= NR; i++) print int(1000000 * (place[i] - 0.5) / size[group[i]]), line[i] }' |
        LC_ALL=C sort -k 2,2 -k 1,1n | cut -d ' ' -f 3- |
        awk -v rotation="${rotation%% *}" '{ line[NR - 1] = $0 }
            END { for (i = 0; i < NR; i++) print line[(i + rotation) % NR] }'
}

# numbered_queue START: a number before each job. The upgrade test is jobs 1 and 2 whatever the start.
numbered_queue() {
    {
        printf '%s\n' 'cpu step previous_build' 'more upgrade all'
        ordered "$1" cpu more
        ordered "$1" extended
    } | awk '{ print NR, $0 }'
}

job_name() {
    local file=${3##*/}
    file=${file/.py/}
    echo "$1-$2-${file/::/.}"
}

# run_job TIER SUITE TARGET
run_job() {
    local name self=$BASHPID
    name=$(job_name "$@")
    ! is_background "$1" "$2" || chrt --idle --pid 0 "$self" || renice -n 19 -p "$self"
    case $2 in
    step) "$3" ;;
    upgrade) TEST_JOBS=1 upgrade_suite ;;
    scenario) step "$name" run_scenarios "$3" ;;
    *) step "$name" suite_pytest "$2" -v "$3" "--tier=$1" ${DEADLINE:+"--start-before=$DEADLINE"} ;;
    esac
}

# may_start TIER SUITE: beside the jobs in `running`.
may_start() {
    local kind tier suite background=0 others=0 same_suite=0
    [ ${#running[@]} != 0 ] || return 0
    kind=$(job_kind "$1" "$2")
    while read -r _ tier suite _; do
        if is_background "$tier" "$suite"; then
            background=$((background + 1))
        elif ! is_background "$1" "$2"; then
            [ "$(job_kind "$tier" "$suite")" = "$kind" ] || return 1
            others=$((others + 1))
            [ "$suite" != "$2" ] || same_suite=$((same_suite + 1))
        fi
    done < <(printf '%s\n' "${running[@]}")
    if is_background "$1" "$2"; then
        [ "$background" -lt "$(nproc)" ]
    else
        # Fewer clusters at once use less CPU time in all.
        [ "$others" -lt $((JOBS - 1)) ] && [ "$same_suite" -lt "$(suite_jobs "$2")" ]
    fi
}

# Waits for one job of `running`, and removes it. A job that exits without a result has failed.
await_job() {
    local process job code=0
    # `wait -n` misses a process that the shell has already reaped, and `wait PID` does not.
    while true; do
        for process in "${!running[@]}"; do kill -0 "$process" 2>/dev/null || break 2; done
        sleep 0.2
    done
    wait "$process" || code=$?
    read -ra job <<<"${running[$process]}"
    [ "$code" = 0 ] || step "$(job_name "${job[@]:1}")" fail_with "the job exited with code $code"
    unset "running[$process]"
}

fail_with() { echo "error: $*" && return 1; }

is_late() { [ -n "$DEADLINE" ] && [ "$(date +%s)" -ge "$DEADLINE" ]; }

# run_queue <NUMBERED_JOBS: starts them in their order, none after DEADLINE.
# Sets STARTED_JOBS and UNREACHED_JOBS.
run_queue() {
    local queued job tier suite target
    local -A running=()
    STARTED_JOBS=() UNREACHED_JOBS=()
    mapfile -t queued
    for job in "${queued[@]}"; do
        read -r _ tier suite target <<<"$job"
        until [ ${#UNREACHED_JOBS[@]} != 0 ] || is_late || may_start "$tier" "$suite"; do await_job; done
        if [ ${#UNREACHED_JOBS[@]} != 0 ] || is_late; then
            UNREACHED_JOBS+=("$job")
            continue
        fi
        run_job "$tier" "$suite" "$target" </dev/null &
        running[$!]=$job
        STARTED_JOBS+=("$job")
    done
    while [ ${#running[@]} != 0 ]; do await_job; done
}

# summarize_queue START: after run_queue.
summarize_queue() {
    local job tier suite target log
    printf '\nThe queue started %d jobs, and did not reach %d.\n' ${#STARTED_JOBS[@]} ${#UNREACHED_JOBS[@]}
    for job in "${UNREACHED_JOBS[@]}"; do
        read -r _ tier suite target <<<"$job"
        job_name "$tier" "$suite" "$target"
    done | xargs -r echo 'Not reached:' | fold -s -w 120
    for job in "${STARTED_JOBS[@]}"; do
        read -r _ tier suite target <<<"$job"
        log=$LOGS/$(job_name "$tier" "$suite" "$target").log
        [ ! -f "$log" ] || sed -n 's/^SKIPPED .*not reached before the deadline: /Not reached in a started job: /p' "$log"
    done
    [ ${#STARTED_JOBS[@]} = 0 ] ||
        echo "Repeat this selection:      scripts/test queue $1 ${STARTED_JOBS[0]%% *}-${STARTED_JOBS[-1]%% *}"
    [ ${#UNREACHED_JOBS[@]} = 0 ] ||
        echo "Run the jobs not reached:   scripts/test queue $1 ${UNREACHED_JOBS[0]%% *}-${UNREACHED_JOBS[-1]%% *}"
}
