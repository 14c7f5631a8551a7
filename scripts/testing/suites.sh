# The suites of scripts/test that drive real processes. NAME_setup installs what `suite NAME` needs.
# shellcheck shell=bash

export DST_TEST_LOGS=$LOGS AWS_EC2_METADATA_DISABLED=true CHECKPOINT_DISABLE=1
# Most tests wait more than they compute.
JOBS=$(($(nproc) < 4 ? 2 * $(nproc) : 8))
CONSOLE_TOOLS=$ROOT/.build/console-tests

# suite_directory NAME: prints nothing for the integration suite, which is the testpaths of pytest.ini.
suite_directory() {
    case $1 in
    integration) ;;
    console | proof) echo "Tests/System/$1" ;;
    templates) echo cloud/tests ;;
    *) echo "Tests/Deploy/$1" ;;
    esac
}

# suite_jobs NAME: how many of its test classes may run at once.
suite_jobs() {
    case $1 in
    integration | cloud) echo "${TEST_JOBS:-$JOBS}" ;;
    *) echo "${TEST_JOBS:-1}" ;;
    esac
}

# is_installed NAME: prints a notice if the suite's set-up had to leave out its tools, which fails where CI=true.
is_installed() {
    case $1 in
    console) command -v chromium >/dev/null || { echo "SKIPPED console tests: install chromium" && return 1; } ;;
    helm) [ -n "${KUBERNETES_PREFIX:-}" ] || { echo "SKIPPED Helm tests: install micromamba" && return 1; } ;;
    esac
}

# suite_pytest NAME ARGUMENT...: pytest with the suite's tools and rights.
suite_pytest() {
    local command=("$PYTHON" -m pytest)
    is_installed "$1" || return 0
    case $1 in
    # These create network namespaces.
    proof | cloud | packaging)
        command=(as_root env "PATH=$PATH:/usr/sbin:/sbin" "DSTNODE=$DSTNODE" "DST_TEST_LOGS=$LOGS" "CI=${CI:-}"
            "FULL_PROOF=$FULL_PROOF" "DSTNODE_BUGS=${FULL_PROOF:+$MUTATION_BUILD/dstnode}"
            AWS_EC2_METADATA_DISABLED=true 'PYTEST_ADDOPTS=-p no:cacheprovider' "${command[@]}")
        ;;
    # Its progress and its figures are printed.
    vms) command+=(--capture no) ;;
    console) command[0]=$CONSOLE_TOOLS/bin/python3 ;;
    templates) command=(env ${FULL_PROOF:+DST_APPLY_TESTS=1} cloud/tests/check --pytest) ;;
    esac
    "${command[@]}" --durations 0 --durations-min 2 "${@:2}"
}

# suite NAME [TIER...]: the tests that FILTER selects, by default of every tier.
suite() {
    local name=$1${2:+-$2} tiers=("${@:2}") directory workers
    [ $# -gt 1 ] || tiers=("${TIERS[@]}")
    tiers=("${tiers[@]/#/--tier=}")
    directory=$(suite_directory "$1")
    workers=$(suite_jobs "$1")
    [ "$workers" != 1 ] || workers=0
    # The core includes the quick tier. The tests that passed are listed for check_evidence.
    [ "${2:-}" != core ] || tiers+=(--tier=quick -rpfEs)
    if [ "$1" = templates ]; then
        step "$name" cloud/tests/check "$FILTER" "${tiers[@]}"
    else
        step "$name" suite_pytest "$1" -v ${directory:+"$directory"} -n "$workers" "${tiers[@]}" -k "$FILTER"
    fi
}

# After the core. Elsewhere than in CI, a test may skip for lack of a tool.
check_evidence() {
    [ "${CI:-}" != true ] || step evidence "$PYTHON" Tests/System/project/evidence.py "$LOGS"/*-core.log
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
    install_packages btrfs-progs gcc libargon2-1 libc6-dev mergerfs prometheus valgrind
    install_brokers
    install_sources
    install_chromium
    install_vault
}

# For the integration tests. Without micromamba they skip.
terraform_setup() {
    local prefix=$ROOT/.build/terraform-aws
    if install_conda_packages "$prefix" terraform=1.15.5 terraform-provider-aws=6.46.0; then
        export TERRAFORM_PREFIX=$prefix
    fi
}

proof_setup() { install_packages gcc libc6-dev iproute2 iptables; }

# upgrade_suite [RELEASE]: after previous_build, which leaves no path where it skips.
upgrade_suite() {
    local binary
    binary=$(<"$LOGS/${1:-previous}.path")
    [ -z "$binary" ] || DSTNODE_PREVIOUS=$binary step "upgrade${1:+-$1}" \
        suite_pytest upgrade -v Tests/System/upgrade -n "${TEST_JOBS:-2}" -k "$FILTER"
}

monitoring_setup() { install_packages prometheus prometheus-alertmanager; }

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

cloud_setup() { install_packages dnsmasq-base iproute2 valgrind binutils; }

templates_setup() { cloud/tests/check --install; }

packaging_setup() {
    install_packages systemd-container debootstrap debian-archive-keyring lintian debhelper dpkg-dev \
        iproute2 openssl mandoc zsh fish
    prepare Deploy/packaging 'import machines; machines.base_root()'
}

compose_setup() {
    [ "$(id -u)" = 0 ] || die "the compose tests cut containers off the network: run this as root"
    install_packages openssl iptables util-linux
    install_sources
    prepare Deploy/compose 'import engine; engine.prepare()'
}

helm_setup() {
    local prefix=$ROOT/.build/kubernetes
    install_helm || return 0
    install_conda_packages "$prefix" kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 || return 0
    [ "$(id -u)" = 0 ] || die "the Helm tests serve DNS on port 53 and set the owners of volumes: run this as root"
    install_packages dnsmasq-base openssl prometheus
    prepare Deploy/helm 'import engine; engine.prepare()'
    export KUBERNETES_PREFIX=$prefix
}

vms_setup() {
    [ "$(id -u)" = 0 ] || die "the tests on virtual machines create a network and a system disk: run this as root"
    [ "$(uname -m)" = x86_64 ] || die "the tests on virtual machines need an x86-64 host"
    install_packages qemu-system-x86 qemu-utils mmdebstrap debian-archive-keyring fdisk e2fsprogs iproute2 \
        binutils debhelper dpkg-dev openssl
    helm_setup
    if install_conda_packages "$ROOT/.build/coredns" coredns=1.8.4; then
        export COREDNS=$ROOT/.build/coredns/bin/coredns
    fi
    # It renders the user data.
    if install_conda_packages "$ROOT/.build/terraform-cli" terraform=1.15.5; then
        export PATH=$ROOT/.build/terraform-cli/bin:$PATH
    fi
    command -v terraform >/dev/null || die "neither micromamba nor terraform is on the PATH"
}

release_setup() {
    install_packages binutils
    prepare Deploy/release 'import engine; engine.prepare()'
}
