# Shared by the scripts beside it; sourced, not run.
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(dirname "$HERE")
SECRETS=${DSTORAGE_SECRETS:-$HERE/secrets}
# Compose takes a relative path from its files' directory.
case $SECRETS in /*) ;; *) SECRETS=$HERE/$SECRETS ;; esac
IMAGE=${DSTORAGE_IMAGE:-dstorage}
PROJECT=${COMPOSE_PROJECT_NAME:-dstorage}
# Layouts exclude each other. Without one, a cluster has ten single-role nodes.
LAYOUTS='one-node three-nodes single'
OVERLAYS='single faults load-balancer https vault monitoring no-grafana'
ERASURE_PROFILES='2+1 2+2 3+1 3+2 4+2 4+4 6+2 6+3 8+3 8+4 10+4 12+4'
# Written by compose/up for Prometheus: the nodes to scrape, and their METRICS_TOKEN.
TARGETS=$SECRETS/targets-$PROJECT
INSTALL_COMPOSE="install the docker compose plugin (the package docker-compose-v2 on Ubuntu, or \
docker-compose-plugin from Docker's repository: https://docs.docker.com/compose/install/linux/)"
STARTED=$SECONDS

say() { printf '\033[1m== [%3ds] %s\033[0m\n' $((SECONDS - STARTED)) "$*"; }

die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

help() { sed -n '2,/^[^#]/{/^#/s/^# \{0,1\}//p;}' "$0"; }

# Compose 2 is a plugin of the docker command, compose 1 a command of its own.
find_compose() {
    command -v docker >/dev/null || die "no docker command: install the Docker engine, or podman-docker"
    ENGINE=$(docker info --format '{{json .}}' 2>/dev/null | tr -d ' \n') &&
        [[ $ENGINE != *'"ServerErrors":["'* ]] ||
        die "the Docker engine does not answer: start it, or join the group that may use it"
    if docker compose version >/dev/null 2>&1; then
        COMPOSE=(docker compose)
    elif command -v docker-compose >/dev/null; then
        COMPOSE=(docker-compose)
    else
        die "no compose: $INSTALL_COMPOSE"
    fi
    adapt_to_engine
    COMPOSE+=(--project-name "$PROJECT" --project-directory "$HERE")
}

# For commands that may recreate a container. Compose 1 stops it first, and then fails on the image's field
# ContainerConfig, which Docker 26 removed.
refuse_outdated_compose() {
    local version='"ServerVersion":"v?([0-9]+)'
    [ "${COMPOSE[0]}" = docker-compose ] && ! is_podman || return 0
    case $(docker-compose version --short 2>/dev/null) in 1.* | '') ;; *) return 0 ;; esac
    [[ $ENGINE =~ $version ]] && [ "${BASH_REMATCH[1]}" -lt 26 ] ||
        die "docker-compose 1 cannot recreate containers on Docker 26 or later, and would leave the nodes stopped: \
$INSTALL_COMPOSE"
}

# set_default NAME VALUE: for compose, unless the environment or .env sets it. Exporting overrides .env.
set_default() {
    [ -n "${!1-}" ] || grep -qsE "^ *(export +)?$1 *[=:]" "$HERE/.env" || export "$1=$2"
}

# ENGINE is the output of `docker info` without white space. Its fields differ between Docker and Podman.
adapt_to_engine() {
    local podman_limits_cpus='"cgroupControllers":\[[^]]*"cpu"'
    # An engine without CPU quotas refuses a container that has a limit.
    [[ $ENGINE = *'"CpuCfsQuota":true'* || $ENGINE =~ $podman_limits_cpus ]] || set_default NODE_CPUS 0
    if is_podman; then adapt_to_podman; fi
}

is_podman() { [[ $ENGINE = *'"buildahVersion":'* ]]; }

adapt_to_podman() {
    local socket
    [[ $("${COMPOSE[@]}" version 2>&1) != *podman-compose\ version* ]] ||
        die "podman-compose cannot run these files: install docker-compose, which Podman then prefers"
    # At boot, Podman starts only the containers with this policy.
    set_default RESTART_POLICY always
    # Podman has no BuildKit.
    export DOCKER_BUILDKIT=0
    # Compose must reach the Podman that the docker command runs: each user has a separate one.
    [[ -z ${DOCKER_HOST-} && $ENGINE = *'"serviceIsRemote":false'* ]] || return 0
    socket=$(docker info --format '{{.Host.RemoteSocket.Path}}' 2>/dev/null)
    socket=${socket#unix://}
    [ -S "$socket" ] ||
        die "Podman's socket $socket is missing: run systemctl enable --now podman.socket, \
with --user unless you are root"
    export DOCKER_HOST=unix://$socket
}

# containers [OPTION...]: the IDs of the services' containers, running or not.
containers() {
    docker ps -aq --filter "label=com.docker.compose.project=$PROJECT" \
        --filter label=com.docker.compose.oneoff=False "$@"
}

# layout_of NAME...: prints the layouts among the names.
layout_of() {
    local name found=
    for name in $LAYOUTS; do
        if has_overlay "$name" "$@"; then found+=" $name"; fi
    done
    echo "${found# }"
}

# add_overlays NAME...: adds the files of the layout and the overlays to COMPOSE. compose/up notes the
# names in the secrets' directory.
add_overlays() {
    local name base
    base=$(layout_of "$@")
    case $base in
    *' '*) die "name only one of these layouts: $base" ;;
    '' | single) base=compose ;;
    esac
    COMPOSE+=(-f "$HERE/$base.yaml")
    for name in "$@"; do
        case $base:$name in
        *:one-node | *:three-nodes) ;;
        compose:more) COMPOSE+=(--profile more) ;;
        *-node*:more | *-node*:faults) die "the overlay $name does not apply to $base" ;;
        *-node*:https | *-node*:vault) COMPOSE+=(-f "$HERE/$base-$name.yaml") ;;
        *)
            has_overlay "$name" "$OVERLAYS" ||
                die "unknown overlay '$name': there are one-node three-nodes more $OVERLAYS"
            COMPOSE+=(-f "$HERE/$name.yaml")
            ;;
        esac
    done
    if has_overlay no-grafana "$@" && ! has_overlay monitoring "$@"; then
        die "no-grafana needs the overlay monitoring"
    fi
    [ ! -d "$TARGETS" ] || export PROMETHEUS_TARGETS=$TARGETS
    # Compose cannot nest defaults.
    if [ -n "${DSTORAGE_SECRETS-}" ]; then
        set_default TLS_DIRECTORY "$SECRETS/tls"
        set_default VAULT_DIRECTORY "$SECRETS/vault"
    fi
}

# storage_zones PROFILE: reads `compose config`, and prints the zone of each storage node that starts.
# Compose 1 also lists the services of inactive profiles.
storage_zones() {
    awk -v active="$1" '
        /^  [^ ]/ { service = $1 }
        /NODE_TYPE: (storage|all)$/ { stores[service] = 1 }
        $1 == "ZONE:" { zone[service] = $2 }
        previous == "profiles:" && $2 != active { unused[service] = 1 }
        { previous = $1 }
        END { for (service in stores) if (!unused[service]) print "zone " zone[service] }'
}

# check_erasure_coding NAME...: refuses a profile that this layout and these overlays cannot hold.
check_erasure_coding() {
    local services profile zones count width active=
    [ -n "${ERASURE_CODING-}" ] || grep -qs ERASURE_CODING "$HERE/.env" || return 0
    services=$("${COMPOSE[@]}" config | tr -d "'\"" | awk '
        /^[^ ]/ { section = $1 }
        section == "services:" && !/: (null)?$/')
    profile=$(tr -d ' ' <<<"$services" | awk -F : '$1 == "ERASURE_CODING" && !seen++ { print tolower($2) }')
    case $profile in '' | off | auto) return 0 ;; esac
    [[ " $ERASURE_PROFILES " = *" $profile "* ]] ||
        die "ERASURE_CODING is '$profile': use off, auto or one of $ERASURE_PROFILES"
    # Only the cluster can count its disks, and its nodes on other machines.
    if [[ $services = *DATA_PATHS:* ]]; then return 0; fi
    if has_overlay one-node "$@" && [[ $services = *SEED_NODES:* ]]; then return 0; fi

    if has_overlay more "$@"; then active='more'; fi
    zones=$(storage_zones "$active" <<<"$services")
    count=$(($(wc -l <<<"$zones"))) width=$((profile))
    [ "$count" -ge "$width" ] ||
        die "ERASURE_CODING=$profile needs $width storage nodes or disks, but this layout has $count: \
add some, or choose a narrower profile or off"
    count=$(($(sort -u <<<"$zones" | wc -l)))
    [ "$count" = 1 ] || [ $((count * ${profile#*+})) -ge "$width" ] ||
        die "ERASURE_CODING=$profile may lose ${profile#*+} of $width fragments, but one of the $count zones \
would hold more: choose a profile with more parity"
}

# has_overlay NAME NAMES...
has_overlay() { [[ " ${*:2} " = *" $1 "* ]]; }

noted_overlays() { cat "$SECRETS/overlays-$PROJECT" 2>/dev/null || true; }
