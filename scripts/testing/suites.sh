# The suites of scripts/test that drive real processes. NAME_setup installs what NAME_suite needs, and
# NAME_suite takes a group of MARKERS to run; without one, it runs all.
# shellcheck shell=bash

export DST_TEST_LOGS=$LOGS AWS_EC2_METADATA_DISABLED=true CHECKPOINT_DISABLE=1
# Most tests wait more than they compute.
JOBS=$(($(nproc) < 4 ? 2 * $(nproc) : 8))
# A command to run the suite with; `root_suite` sets it.
LAUNCHER=()

IN_CI='(quick or ci or not extended)'
# The tests of each group, by the markers of pytest.ini.
declare -A MARKERS=(
    [all]='' [quick]=quick [cpu]=cpu [timed]='not cpu' [ci]="$IN_CI and not cpu"
    [more]="$IN_CI and not cpu and not quick" [extended]="not $IN_CI"
)

# suite NAME DIRECTORY JOBS [GROUP]: an empty DIRECTORY means the testpaths of pytest.ini.
suite() {
    local workers=${TEST_JOBS:-$3}
    [ "$workers" != 1 ] || workers=0
    step "$1${4:+-$4}" "${LAUNCHER[@]}" "$PYTHON" -m pytest -v ${2:+"Tests/$2"} -n "$workers" --durations 0 \
        --durations-min 2 -m "${MARKERS[${4:-all}]}" -k "$FILTER"
}

# For suites that create network namespaces.
root_suite() {
    local LAUNCHER=(as_root env "PATH=$PATH:/usr/sbin:/sbin" "DSTNODE=$DSTNODE" "DST_TEST_LOGS=$LOGS"
        "CI=${CI:-}" "FULL_PROOF=$FULL_PROOF" "DSTNODE_BUGS=${FULL_PROOF:+$MUTATION_BUILD/dstnode}"
        AWS_EC2_METADATA_DISABLED=true 'PYTEST_ADDOPTS=-p no:cacheprovider')
    suite "$@"
}

# On Ubuntu it is a snap.
install_chromium() {
    if grep -qsx ID=debian /etc/os-release; then install_packages chromium fonts-dejavu-core; fi
}

install_vault() {
    local vault=$ROOT/.build/vault
    if install_conda_packages "$vault" vault=1.21.4; then export VAULT_SERVER=$vault/bin/vault; fi
}

# The stores that migrations are tested from. Each variable may already name a binary.
install_sources() {
    local prefix=$ROOT/.build/sources
    if [ -n "${MINIO_SERVER:-}" ] && [ -n "${SEAWEEDFS_SERVER:-}" ] && [ -n "${GARAGE_SERVER:-}" ]; then return; fi
    install_conda_packages "$prefix" minio-server=2025.01.20 seaweedfs=4.18 garage=2.2.0 || return 0
    export MINIO_SERVER=${MINIO_SERVER:-$prefix/bin/minio}
    export SEAWEEDFS_SERVER=${SEAWEEDFS_SERVER:-$prefix/bin/weed}
    export GARAGE_SERVER=${GARAGE_SERVER:-$prefix/bin/garage}
}

# prepare DIRECTORY CODE: makes what several test processes would otherwise each try to make.
prepare() { as_root env "PATH=$PATH" "PYTHONPATH=Tests/System/support:Tests/Deploy/compose:Tests/$1" "$PYTHON" -c "$2"; }

integration_setup() {
    install_packages gcc libargon2-1 libc6-dev prometheus valgrind
    install_brokers
    install_sources
    install_chromium
    install_vault
}
integration_suite() { suite integration '' "$JOBS" "$@"; }

# For the integration tests. Without micromamba they skip.
terraform_setup() {
    local prefix=$ROOT/.build/terraform-aws
    if install_conda_packages "$prefix" terraform=1.15.5 terraform-provider-aws=6.46.0; then
        export TERRAFORM_PREFIX=$prefix
    fi
}

proof_setup() { install_packages gcc libc6-dev iproute2 iptables; }
proof_suite() { root_suite proof System/proof 1 "$@"; }

# upgrade_suite [RELEASE]: after previous_build, which leaves no path where it skips.
upgrade_suite() {
    local binary
    binary=$(<"$LOGS/${1:-previous}.path")
    [ -z "$binary" ] || DSTNODE_PREVIOUS=$binary suite "upgrade${1:+-$1}" System/upgrade 2
}

monitoring_setup() { install_packages prometheus prometheus-alertmanager; }
monitoring_suite() { suite monitoring Deploy/monitoring 1 "$@"; }

CONSOLE_TOOLS=$ROOT/.build/console-tests

console_setup() {
    install_sources
    install_chromium
    install_vault
    if ! command -v chromium >/dev/null; then
        [ "${CI:-}" != true ] || die "the console tests need chromium"
    else
        install_test_environment "$CONSOLE_TOOLS" Tests/System/console/requirements.txt
    fi
}

console_suite() {
    if command -v chromium >/dev/null; then
        PYTHON=$CONSOLE_TOOLS/bin/python3 suite console System/console 1 "$@"
    else
        say "SKIPPED console tests: install chromium"
    fi
}

cloud_setup() { install_packages dnsmasq-base iproute2 valgrind binutils; }
cloud_suite() { root_suite cloud Deploy/cloud "$JOBS" "$@"; }

templates_setup() { cloud/tests/check --install; }
templates_suite() { step "templates${1:+-$1}" cloud/tests/check "$FILTER" -m "${MARKERS[${1:-all}]}"; }

packaging_setup() {
    install_packages systemd-container debootstrap debian-archive-keyring lintian debhelper dpkg-dev \
        iproute2 openssl mandoc zsh fish
    prepare Deploy/packaging 'import machines; machines.base_root()'
}
packaging_suite() { root_suite packaging Deploy/packaging 1 "$@"; }

compose_setup() {
    [ "$(id -u)" = 0 ] || die "the compose tests cut containers off the network: run this as root"
    install_packages openssl iptables util-linux
    install_sources
    prepare Deploy/compose 'import engine; engine.prepare()'
}
compose_suite() { suite compose Deploy/compose 1 "$@"; }

helm_setup() {
    local prefix=$ROOT/.build/kubernetes
    install_helm || return 0
    install_conda_packages "$prefix" kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 || return 0
    [ "$(id -u)" = 0 ] || die "the Helm tests serve DNS on port 53 and set the owners of volumes: run this as root"
    install_packages dnsmasq-base openssl prometheus
    prepare Deploy/helm 'import engine; engine.prepare()'
    export KUBERNETES_PREFIX=$prefix
}

helm_suite() {
    if [ -n "${KUBERNETES_PREFIX:-}" ]; then
        suite helm Deploy/helm 1 "$@"
    else
        say "SKIPPED Helm tests: install micromamba"
    fi
}

release_setup() {
    install_packages binutils
    prepare Deploy/release 'import images; images.build_image()'
}
release_suite() { suite release Deploy/release 1 "$@"; }
