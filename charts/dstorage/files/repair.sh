# shellcheck shell=bash
# First step of an upgrade or a rollback. The StatefulSet controller replaces one pod and waits until it is
# ready, which takes a quorum. So if no pod is ready, this deletes those with another template, and before
# them the StatefulSet, which would recreate them as they were. Helm then creates the new StatefulSet.
# A post-upgrade hook cannot do this: with --wait, it runs only once the pods are ready.

pods=/api/v1/namespaces/$CHART_NAMESPACE/pods
statefulset=/apis/apps/v1/namespaces/$CHART_NAMESPACE/statefulsets/$CHART_NAME
outdated=()

is_serving() { curl --silent --fail --noproxy '*' --max-time 5 "http://$CHART_SERVICE/health" >/dev/null; }

has_no_pods() { ! getent hosts "$CHART_PEERS" >/dev/null; }

needs_no_repair() { is_serving || has_no_pods; }

# call METHOD PATH [OPTION...]: prints the HTTP status if it is 404 or a success, and keeps the body.
call() {
    local status
    status=$(kubernetes "$2" --request "$1" --output /tmp/response --write-out '%{http_code}' "${@:3}") || return
    [[ $status == 404 || $status == 2?? ]] || { cat /tmp/response >&2 && return 1; }
    echo "$status"
}

is_gone() { [ "$(call GET "$1")" = 404 ]; }

# Sets `outdated`, to nothing if a pod is ready.
find_outdated() {
    local ordinal status pod
    outdated=()
    for ((ordinal = 0; ordinal < CHART_REPLICAS; ordinal++)); do
        status=$(call GET "$pods/$CHART_NAME-$ordinal") || return
        [ "$status" != 404 ] || continue
        pod=$(tr -d ' \n' </tmp/response)
        if grep -q '"type":"Ready",[^}]*"status":"True"' <<<"$pod"; then
            outdated=()
            return
        fi
        [[ $pod == *"\"checksum/template\":\"$CHART_TEMPLATE\""* ]] || outdated+=("$CHART_NAME-$ordinal")
    done
}

# The next hook refuses to scale down a cluster that does not answer.
if is_serving || has_pod "$CHART_REPLICAS"; then exit 0; fi

if [ ! -s /etc/dstorage/api/token ] || ! retry 5 find_outdated; then
    retry "$CHART_HEALTH_SECONDS" needs_no_repair ||
        fail "no pod is ready, and this Job cannot replace them. Run this, which keeps the volumes, and try again:" \
            "kubectl --namespace $CHART_NAMESPACE delete statefulset $CHART_NAME --cascade=foreground"
    exit 0
fi
[ "${#outdated[@]}" != 0 ] || exit 0

# Pods that are only starting or electing a leader get a rolling update.
if [ "$CHART_MODE" = distributed ] && retry "$CHART_HEALTH_SECONDS" is_serving; then exit 0; fi
retry 5 find_outdated
[ "${#outdated[@]}" != 0 ] || exit 0

echo "no pod is ready: replacing ${outdated[*]}"
# Orphaning deletes no claim, whatever the retention policy is.
call DELETE "$statefulset?propagationPolicy=Orphan" >/dev/null
retry 60 is_gone "$statefulset" || fail "the StatefulSet is still being deleted: try again"
for pod in "${outdated[@]}"; do call DELETE "$pods/$pod" >/dev/null; done
