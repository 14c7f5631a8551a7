# shellcheck shell=bash
# Raises the replication factor once enough pods have joined, and removes the gateways of deleted pods.

remove_gateways() {
    local ids id
    ids=$(list_nodes |
        awk -v count="$CHART_REPLICAS" '$1 >= count && $2 == "gateway" && $4 != "left" { print $5 }') || return
    for id in $ids; do admin node remove "$id" || return; done
}

copies=$(retry "$CHART_TIMEOUT_SECONDS" replication_factor)
if [ "$copies" -lt "$CHART_COPIES" ]; then
    retry "$CHART_TIMEOUT_SECONDS" admin settings set REPLICATION_FACTOR "$CHART_COPIES"
else
    echo "the cluster keeps $copies copies"
fi
retry "$CHART_TIMEOUT_SECONDS" remove_gateways
