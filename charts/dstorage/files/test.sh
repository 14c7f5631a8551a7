# shellcheck shell=bash
# helm test: every pod is ready, an object can be stored and read, and the cluster has no problem.

pods=()
for ((ordinal = 0; ordinal < CHART_REPLICAS; ordinal++)); do
    pods+=("$CHART_NAME-$ordinal.$CHART_PEERS:9000")
done
dstnode health --redundant --wait "${CHART_HEALTH_SECONDS}s" --endpoint "${pods[@]}"
admin prove --timeout "${CHART_HEALTH_SECONDS}s" --also "${pods[@]}"
retry "$CHART_HEALTH_SECONDS" admin status
copies=$(replication_factor)
[ "$copies" -ge "$CHART_COPIES" ] || fail "the cluster keeps $copies copies, not $CHART_COPIES"
