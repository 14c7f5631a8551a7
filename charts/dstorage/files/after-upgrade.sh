# shellcheck shell=bash
# Raises the replication factor and sets the erasure profile once enough pods have joined, and removes the
# gateways of deleted pods.

remove_gateways() {
    local ids id
    ids=$(list_nodes |
        awk -v count="$CHART_REPLICAS" '$1 >= count && $2 == "gateway" && $4 != "left" { print $5 }') || return
    for id in $ids; do admin node remove "$id" || return; done
}

have_all_joined() {
    list_nodes | awk -v count="$CHART_REPLICAS" '
        $1 < count && $2 == "storage" && $4 == "member" && !seen[$1]++ { joined++ }
        END { exit joined < count }'
}

# Without --wait, every pod may still have to be scheduled and pull its image.
copies=$(retry $((3 * CHART_HEALTH_SECONDS)) replication_factor) ||
    fail "the cluster does not answer. Correct the values, or wait for pods that are starting, and upgrade again." \
        "To see why: kubectl --namespace $CHART_NAMESPACE describe pod $CHART_NAME-0"
if [ "$copies" -lt "$CHART_COPIES" ]; then
    retry "$CHART_TIMEOUT_SECONDS" admin settings set REPLICATION_FACTOR "$CHART_COPIES"
else
    echo "the cluster keeps $copies copies"
fi
if [ -n "${CHART_PROFILE:-}" ]; then
    # auto goes by the pods that have joined.
    retry "$CHART_TIMEOUT_SECONDS" have_all_joined || fail "not all $CHART_REPLICAS pods have joined"
    retry "$CHART_HEALTH_SECONDS" admin erasure set "$CHART_PROFILE"
fi
retry "$CHART_TIMEOUT_SECONDS" remove_gateways
