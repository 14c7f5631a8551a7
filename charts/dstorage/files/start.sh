# shellcheck shell=bash
# Adds the settings that differ between pods, and starts the node.
set -euo pipefail

ordinal=${NODE_ID##*-}
if [ "$NODE_TYPE" = all ] && [ "$CHART_MODE" = standalone ] && [ "$ordinal" != 0 ]; then
    echo "a standalone release has one pod: add more with helm upgrade --set mode=distributed" >&2
    exit 78
fi
# Forming a cluster takes all of the first three pods, so a second one cannot form beside it.
if [ "$NODE_TYPE" = all ] && [ "$ordinal" -ge 3 ]; then export FORM_CLUSTER=never; fi

export ADVERTISE_ADDRESS=$POD_IP:9000
if [[ $POD_IP == *:* ]]; then export ADVERTISE_ADDRESS="[$POD_IP]:9000" LISTEN_ADDRESS='[::]:9000'; fi

if [ -s /tmp/zone ]; then ZONE=$(</tmp/zone); fi
export ZONE=${ZONE:-$POD_HOST}
if [ "${#ZONE}" -gt 64 ]; then ZONE=${ZONE:0:55}-$(sha256sum <<<"$ZONE" | cut -c -8); fi

exec dstnode start
