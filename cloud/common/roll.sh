# Shared by gcp/roll and azure/roll; sourced, not run. Avoids what macOS's bash 3.2 lacks.
set -euo pipefail

say() { printf '== %s\n' "$*"; }

die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

usage() { sed -n '2,/^\. /s/^# \{0,1\}//p' "$0"; }

# Seconds: for the cluster to become healthy, for a new machine to start, between two checks.
read_timeouts() {
    local seconds
    cluster_timeout=${DST_ROLL_TIMEOUT:-7200}
    start_timeout=${DST_ROLL_START_TIMEOUT:-2700}
    pause=${DST_ROLL_PAUSE:-10}
    for seconds in "$cluster_timeout" "$start_timeout" "$pause"; do
        [[ $seconds =~ ^(0|[1-9][0-9]{0,8})$ ]] ||
            die "DST_ROLL_TIMEOUT, DST_ROLL_START_TIMEOUT and DST_ROLL_PAUSE are seconds," \
                "not '$seconds'"
    done
    if [ -z "${DST_ROLL_START_TIMEOUT:-}" ] && [ "$cluster_timeout" -lt "$start_timeout" ]; then
        start_timeout=$cluster_timeout
    fi
}

# retry SECONDS COMMAND...: runs it until it succeeds; fails once the time is up.
retry() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || return 1
        sleep "$pause"
    done
}

# capture COMMAND...: runs it with its output in $output.
capture() { output=$("$@" 2>&1 </dev/null); }

# contains NAMES NAME: each of NAMES follows a space.
contains() { [[ "$1 " == *" $2 "* ]]; }

require_command() { command -v "$1" >/dev/null || die "$1: command not found"; }

# wait_until_well COMMAND...: a cluster that does not become healthy keeps its other machines.
wait_until_well() {
    retry "$cluster_timeout" capture "$@" ||
        die "the cluster is not well, says '$*'; no more machines are replaced"$'\n'"$output"
}
