# shellcheck shell=bash
# The init container. It runs once per pod, so a role that a scale-down has just removed does not rejoin
# when its container restarts.

save_zone() {
    kubernetes "/api/v1/nodes/$POD_HOST?pretty=true" --fail |
        awk -F '"' -v label="$CHART_ZONE_LABEL" '$2 == label && !seen++ { print $4 }' >/tmp/zone
}

# A claim that is left from a scale-down holds removed nodes, which can never rejoin.
set_aside_removed_roles() {
    local nodes role membership id
    if ! nodes=$(list_nodes); then
        echo "the cluster does not answer: starting with the volume as it is"
        return
    fi
    while read -r _ role _ membership id; do
        if [ "$membership" = left ] && grep -qsF "${id//-/}" "$DATA_PATH/$role/node.json"; then
            mkdir -p "$DATA_PATH/.removed"
            mv --no-target-directory "$DATA_PATH/$role" "$DATA_PATH/.removed/$role-$id"
            echo "the $role node was removed from the cluster: its files are now in .removed/$role-$id"
        fi
    done <<<"$nodes"
}

if [ -n "${CHART_ZONE_LABEL:-}" ]; then save_zone; fi
if [ "$CHART_MODE" = distributed ] && [ -d "$DATA_PATH/gateway" ]; then set_aside_removed_roles; fi
