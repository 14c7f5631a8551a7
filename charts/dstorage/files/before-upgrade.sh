# shellcheck shell=bash
# Before an upgrade or a rollback: refuses one that would take a second pod down, and moves the data and
# the votes off the pods that it deletes. It can be interrupted and run again.

nodes=''
refresh() { nodes=$(list_nodes); }

# surplus ROLE: the IDs in the pods that go.
surplus() {
    awk -v count="$CHART_REPLICAS" -v role="$1" '$1 >= count && $2 == role && $4 != "left" { print $5 }' \
        <<<"$nodes"
}

# are_up COUNT: whether the first COUNT pods are, as far as they are members.
are_up() {
    refresh || return
    awk -v count="$1" -v name="$CHART_NAME" '
        $1 >= count || $2 == "gateway" || $4 == "left" { next }
        { up[name "-" $1 "-" $2] += ($3 == "up") }
        END { for (node in up) if (!up[node]) { print node " is not up"; code = 1 }; exit code }' <<<"$nodes"
}

# A lost node is not drained: its removal is refused until its copies are rebuilt.
drain() {
    refresh || return
    case $nodes in
    *" left $1"*) ;;
    *" lost $1"*) admin node remove "$1" ;;
    *) admin drain "$1" ;;
    esac
}

remove() {
    refresh || return
    grep -q " left $1" <<<"$nodes" || admin node remove --force "$1"
}

# Whether every range has a leader and no longer lists this coordinator. IDs alone on a line are members.
is_out_of_ranges() {
    local report
    report=$(admin status --json) || [ $? = 2 ] || return
    ! grep -Eq "\"isStale\"|has no leader|^ *\"$1\",?$" <<<"$report"
}

# The most fragments per chunk that the cluster or a bucket asks for.
erasure_width() {
    admin erasure status --json |
        awk -F '["+]' '$2 == "profile" && $4 + $5 > most { most = $4 + $5 } END { print most + 0 }'
}

if ! retry 5 refresh; then
    if ! has_pod "$CHART_REPLICAS"; then
        echo "the cluster does not answer, and no running pod is deleted: continuing"
        exit 0
    fi
    retry "$CHART_HEALTH_SECONDS" refresh ||
        fail "cannot scale down: the cluster does not answer. Repair it first, with replicas unchanged"
fi
storage=$(surplus storage) coordinators=$(surplus coordinator)

if [ -z "$storage$coordinators" ]; then
    # The StatefulSet controller restarts the last pod first, even while an earlier one is down.
    last=$(awk '$2 != "gateway" && $4 != "left" && $1 > last { last = $1 } END { print last + 0 }' <<<"$nodes")
    retry "$CHART_HEALTH_SECONDS" are_up "$last" ||
        fail "a pod is down, and restarting another could interrupt service. Repair it, or pass --no-hooks"
    exit 0
fi

[ "$CHART_REPLICAS" -ge 3 ] || fail "a distributed cluster cannot become standalone"
copies=$(retry "$CHART_HEALTH_SECONDS" replication_factor)
[ "$CHART_REPLICAS" -ge "$copies" ] || fail "cannot scale down: $copies copies need $copies pods"
width=$(retry "$CHART_HEALTH_SECONDS" erasure_width | tail -n 1)
[ "$CHART_REPLICAS" -ge "$width" ] ||
    fail "cannot scale down to $CHART_REPLICAS: $width fragments need $width pods. Convert to a narrower profile first"
retry "$CHART_HEALTH_SECONDS" are_up "$CHART_REPLICAS" ||
    fail "cannot scale down while one of the remaining pods is down"

# All drains start together, so that no data moves to a pod that goes. Code 2 means "in progress".
for id in $storage; do
    if grep -q " member $id" <<<"$nodes"; then admin drain --wait 0s "$id" || [ $? = 2 ]; fi
done
for id in $storage; do retry "$CHART_TIMEOUT_SECONDS" drain "$id"; done
for id in $storage; do retry "$CHART_HEALTH_SECONDS" remove "$id"; done
# One at a time: together they may be a majority of the voters.
for id in $coordinators; do
    retry "$CHART_TIMEOUT_SECONDS" are_up "$CHART_REPLICAS"
    retry "$CHART_HEALTH_SECONDS" remove "$id"
    retry "$CHART_TIMEOUT_SECONDS" is_out_of_ranges "$id"
done
echo "the pods from $CHART_NAME-$CHART_REPLICAS on hold no data and no vote"
