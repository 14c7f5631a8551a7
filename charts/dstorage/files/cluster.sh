# shellcheck shell=bash
# Precedes each script that calls the admin API. The scripts are inlined as container arguments, where
# Kubernetes rewrites a doubled dollar sign.
set -euo pipefail

fail() {
    echo "$*" >&2
    exit 1
}

# Runs a command as if the Service were the local gateway, so its certificate need not name the Service.
admin() {
    local ca=${TLS_CA_FILE:-}
    if [ -z "$ca" ] && [ -s /etc/dstorage/tls/ca.crt ]; then ca=/etc/dstorage/tls/ca.crt; fi
    NODE_TYPE=gateway LISTEN_ADDRESS=$CHART_SERVICE TLS_CA_FILE=$ca dstnode "$@"
}

# kubernetes PATH [CURL OPTION...]
kubernetes() {
    local host=$KUBERNETES_SERVICE_HOST api=/etc/dstorage/api
    if [[ $host == *:* ]]; then host="[$host]"; fi
    echo "Authorization: Bearer $(<"$api/token")" |
        curl --silent --show-error --noproxy '*' --max-time 20 --cacert "$api/ca.crt" --header @- "${@:2}" \
            "https://$host:$KUBERNETES_SERVICE_PORT$1"
}

has_pod() { getent hosts "$CHART_NAME-$1.$CHART_PEERS" >/dev/null; }

# retry SECONDS COMMAND...
retry() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || return 1
        sleep 1
    done
}

# Prints "ORDINAL ROLE STATE MEMBERSHIP ID" for each node of the StatefulSet.
list_nodes() {
    admin node list --json | awk -F '"' -v prefix="$CHART_NAME-" '
        NF == 5 { node[$2] = $4 }
        /^ *}/ {
            if (node["label"] ~ "^" prefix "[0-9]+-" node["role"] "$")
                print substr(node["label"], length(prefix) + 1) + 0,
                    node["role"], node["state"], node["membership"], node["id"]
            delete node
        }'
}

replication_factor() {
    admin settings show --json | grep '"replicationFactor"' | tr -cd 0-9
}
