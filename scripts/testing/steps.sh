# Runs the steps of scripts/test and reports their times. A failed step fails the run, but only
# `stop_if_failed` ends it early.
# shellcheck shell=bash

LOGS=$ROOT/.build/test-logs
mkdir -p "$LOGS"
# Steps run in several processes, so a file collects their names when they start, and then their results.
RESULTS=$(mktemp)
SUMMARY=''

# step NAME COMMAND...: output goes to a log file, and to the terminal too if VERBOSE is set.
step() {
    local name=$1 log=$LOGS/$1.log began=$SECONDS result=ok progress
    shift
    say "$name"
    : >"$log"
    echo "$name" >>"$RESULTS"
    if [ -n "${VERBOSE:-}" ]; then
        "$@" 2>&1 | tee "$log" || result=FAILED
    else
        show_progress "$name" "$log" &
        progress=$!
        "$@" >"$log" 2>&1 || result=FAILED
        kill "$progress"
        sed -nE '/^(✔ Test run|SKIPPED|=+ .*[0-9]+ (passed|failed))/p' "$log"
    fi
    record_step "$name" "$began" "$result"
    echo "   $name: $result after $((SECONDS - began)) s"
}

# record_step NAME START RESULT
record_step() { echo "$1 $(($2 - STARTED)) $((SECONDS - $2)) $3" >>"$RESULTS"; }

# show_progress NAME LOG: prints the log's last line at intervals, until it is killed.
show_progress() {
    local interval=15 began=$SECONDS
    [ "${CI:-}" != true ] || interval=120
    while sleep "$interval" >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
        printf '   %s, %d s: %.110s\n' "$1" $((SECONDS - began)) \
            "$(tail -n 5 "$2" | awk '/%\]/ { done = $0 } NF { last = $0 } END { print done ? done : last }')"
    done
}

# together COMMANDS...: runs each argument, a line of shell, at the same time.
together() {
    local one processes=() code=0
    for one in "$@"; do
        eval "$one" &
        processes+=($!)
    done
    for one in "${processes[@]}"; do wait "$one" || code=$?; done
    return "$code"
}

failed_steps() { awk '$4 == "FAILED" { print $1 }' "$RESULTS"; }

unfinished_steps() { awk '{ fields[$1] = NF } END { for (name in fields) if (fields[name] == 1) print name }' "$RESULTS"; }

# add_to_report TEXT
add_to_report() { SUMMARY+=$1; }

stop_if_failed() { [ -z "$(failed_steps)" ] || exit 1; }

# Failures come last, since often only the end of the output is shown.
report() {
    local name
    if [ -s "$RESULTS" ]; then
        printf '\n%-28s %8s %8s  %s\n' step 'start/s' 'time/s' result
        sort -s -n -k 2,2 "$RESULTS" | awk 'NF > 1 { printf "%-28s %8d %8d  %s\n", $1, $2, $3, $4 }'
        printf '%-28s %8s %8d  (steps overlap)\n' total '' $((SECONDS - STARTED))
    fi
    [ -z "$SUMMARY" ] || echo "$SUMMARY"
    for name in $(failed_steps); do
        printf '\n%s failed at commit %s; all output is in %s\n' "$name" "$DST_COMMIT" "$LOGS/$name.log"
        sed -nE '/^(Traceback|Timeout \()/,/^$/{p;d;}; /✘|error:|^(FAIL|SUBFAIL|ERROR|E  )|[Ff]atal|^SUMMARY: /p' \
            "$LOGS/$name.log" | sed -n 1,80p | cut -c 1-500
        tail -n 15 "$LOGS/$name.log"
    done >&2
    rm -f "$RESULTS"
}

# Background jobs ignore Ctrl-C, and must not outlive an early exit either.
end_descendants() {
    local child
    for child in $(pgrep -P "$1"); do
        kill -STOP "$child" 2>/dev/null || continue
        end_descendants "$child"
        # It may have exited meanwhile.
        { kill -TERM "$child" && kill -CONT "$child"; } 2>/dev/null || continue
    done
}

trap 'exit 130' INT TERM
trap 'end_descendants $$; report' EXIT
