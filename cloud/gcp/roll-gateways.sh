# shellcheck shell=bash
# The part of ./roll that replaces gateways, the new one first; sourced, not run.
: "${project:?}" "${region:?}" "${group:?}" "${template:?}" "${only_outdated:?}" "${start_timeout:?}"

# The group's own health check passes before a node has joined, so this asks the load balancer.
ready_gateways() {
    local fields='status.healthStatus.instance.basename(),status.healthStatus.healthState'
    gcloud compute backend-services get-health "$group" "--project=$project" "--region=$region" \
        '--flatten=status.healthStatus[]' "--format=csv[no-heading]($fields)" |
        awk -F , '$2 == "HEALTHY" { printf " %s", $1 }'
}

# Sets $present, its $count, $ready, and $unready: machines that are neither ready nor in $old.
# Fails while a machine is being deleted, since the group's size does not include that one.
read_gateways() {
    local name action
    listed=$(machines) && ready=$(ready_gateways) || return 1
    present='' unready='' count=0
    while IFS=, read -r name action _; do
        [ -n "$name" ] || continue
        [ "$action" != DELETING ] || return 1
        present+=" $name" count=$((count + 1))
        contains "$ready$old" "$name" || unready+=" $name"
    done <<<"$listed"
}

has_ready_gateways() { read_gateways && [ "$count" -ge "$1" ] && [ -z "$unready" ]; }

is_deleted() { read_gateways && ! contains "$present" "$1"; }

delete_gateway() {
    say "deleting $1"
    managed delete-instances "--instances=$1" >/dev/null
    retry "$start_timeout" is_deleted "$1" ||
        die "$1 is not deleted after $start_timeout s; no more machines are replaced"
}

add_gateway() {
    local name before=$present wanted=$((count + 1))
    say "adding a machine to $group"
    managed resize "--size=$wanted" >/dev/null
    if retry "$start_timeout" has_ready_gateways "$wanted"; then return; fi
    for name in $unready; do
        contains "$before" "$name" || delete_gateway "$name"
    done
    die "no new gateway was ready after $start_timeout s; the old ones stay. Check the group's" \
        "errors with list-errors, apply a working package and roll again."
}

set_autoscaler() { managed update-autoscaling "--mode=$1" >/dev/null; }

# roll_gateways COMMAND...
roll_gateways() {
    local name version failing='' serving=''
    old=''
    while IFS=, read -r name _ _ version; do
        if ! $only_outdated || [ "$version" != "$template" ]; then old+=" $name"; fi
    done <<<"$listed"
    if [ -n "$old" ]; then
        # A group cannot be resized while its autoscaler is on.
        trap 'set_autoscaler on' EXIT
        set_autoscaler off
    fi
    retry "$start_timeout" has_ready_gateways 1 ||
        die "gateways of the current template are not ready:${unready:- unknown}; no machine is replaced"
    for name in $old; do
        if contains "$ready" "$name"; then serving+=" $name"; else failing+=" $name"; fi
    done
    for name in $failing $serving; do
        # The group deletes machines too, when it rebalances its zones.
        contains "$present" "$name" || continue
        add_gateway
        # COMMAND may fail because of the gateways that do not serve.
        if contains "$serving" "$name"; then wait_until_well "$@"; fi
        if contains "$present" "$name"; then delete_gateway "$name"; fi
    done
    wait_until_well "$@"
    say "$group is up to date"
}
