# The suites of scripts/test. Each installs its tools when it starts.
# shellcheck shell=bash

export DST_TEST_LOGS=$LOGS AWS_EC2_METADATA_DISABLED=true CHECKPOINT_DISABLE=1
# Most tests wait more than they compute.
JOBS=$(($(nproc) < 4 ? 2 * $(nproc) : 8))
CONSOLE_TOOLS=$ROOT/.build/console-tests
PYTEST_OPTIONS=(-v --durations 0 --durations-min 2)
# Set in CI: the Unix time after which no test starts, and the files of the newest commits.
DEADLINE='' CHANGED_FILES=()

# suite_directory NAME: prints nothing for the integration suite, which is the testpaths of pytest.ini.
suite_directory() {
    case $1 in
    integration) ;;
    simulations) echo Tests/Unit/SimulationTests ;;
    templates) echo cloud/tests ;;
    image) echo Tests/Deploy/release ;;
    cloud | compose | helm | monitoring | packaging | release | vms) echo "Tests/Deploy/$1" ;;
    *) echo "Tests/System/$1" ;;
    esac
}

# suite_folders NAME: the suite's tests, and the parts of the product that mainly this suite tests.
suite_folders() {
    suite_directory "$1"
    case $1 in
    project) echo .ci docs scripts ;;
    upgrade) echo Tests/Fixtures ;;
    simulations) echo Sources/Simulation Sources/Program/dstsim ;;
    console) echo Sources/Server/CConsole ;;
    cloud) echo Sources/External/Cloud Sources/External/Discovery ;;
    templates) echo cloud ;;
    helm) echo charts ;;
    release) echo .github docker ;;
    compose | monitoring | packaging) echo "$1" ;;
    esac
}

# marked_files 'MARKER|...' DIRECTORY...
marked_files() { grep -rlE --include='test_*.py' "^ *(@|pytestmark = .*)pytest\.mark\.($1)\b" "${@:2}" | sort; }

# shuffled WORD...: in an order that depends only on the commit.
shuffled() { printf '%s\n' "$@" | sort -R --random-source=<(sha256sum <<<"$DST_COMMIT"); }

# step_name SUITE MARKERS
step_name() { if [[ $2 = 'early '* ]]; then echo "$1-early"; else echo "$1"; fi; }

# suite NAME [MARKERS]: the tests that FILTER and this expression of pytest's markers select.
suite() {
    local name directory workers=0 selected=$FILTER options=(-m "${2:-}") runner
    if [ "$1" = simulations ]; then
        simulations "${2:-}"
        return
    fi
    name=$(step_name "$1" "${2:-}") directory=$(suite_directory "$1")
    install_clients
    install_tools "$1"
    has_tools "$1" || return 0
    [ -z "$DEADLINE" ] ||
        options+=("--start-before=$DEADLINE" "--order-seed=$DST_COMMIT" "--first=${CHANGED_FILES[*]}" --no-loadscope-reorder)
    runner=("$PYTHON" -m pytest "${PYTEST_OPTIONS[@]}")
    case $1 in
    integration | s3 | identity | cluster | faults | features | project) workers=$JOBS ;;
    upgrade) workers=2 ;;
    cloud) workers=$JOBS runner=(root_pytest) ;;
    proof | packaging) runner=(root_pytest) ;;
    console) runner[0]=$CONSOLE_TOOLS/bin/python3 ;;
    # Its progress and its figures are printed.
    vms) runner+=(--capture no) ;;
    release) selected="not test_source_build${FILTER:+ and ($FILTER)}" ;;
    image) selected=test_source_build ;;
    templates)
        step "$name" env ${FULL_PROOF:+DST_APPLY_TESTS=1} cloud/tests/check "$FILTER" "${options[@]}"
        return
        ;;
    esac
    workers=${TEST_JOBS:-$workers}
    step "$name" "${runner[@]}" ${directory:+"$directory"} -n "$((workers == 1 ? 0 : workers))" -k "$selected" "${options[@]}"
}

# root_pytest ARGUMENT...: for tests that create network namespaces.
root_pytest() {
    as_root env "PATH=$PATH:/usr/sbin:/sbin" "DSTNODE=$DSTNODE" "DST_TEST_LOGS=$LOGS" "CI=${CI:-}" \
        "FULL_PROOF=$FULL_PROOF" "DSTNODE_BUGS=${FULL_PROOF:+$MUTATION_BUILD/dstnode}" AWS_EC2_METADATA_DISABLED=true \
        "$PYTHON" -m pytest -p no:cacheprovider "${PYTEST_OPTIONS[@]}" "$@"
}

# install_tools SUITE
install_tools() {
    case $1 in
    integration | s3)
        integration_setup
        terraform_setup
        ;;
    identity | cluster | faults | features) integration_setup ;;
    project | templates) ;;
    proof) install_packages gcc libc6-dev iproute2 iptables ;;
    monitoring) install_packages prometheus prometheus-alertmanager ;;
    cloud) install_packages dnsmasq-base iproute2 valgrind binutils ;;
    upgrade) previous_build ;;
    image) release_setup ;;
    *) "$1_setup" ;;
    esac
}

# has_tools SUITE: prints a notice if some could not be installed. Where CI=true, that has failed already.
has_tools() {
    case $1 in
    console) command -v chromium >/dev/null || { echo "SKIPPED console tests: install chromium" && return 1; } ;;
    helm) [ -n "${KUBERNETES_PREFIX:-}" ] || { echo "SKIPPED Helm tests: install micromamba" && return 1; } ;;
    upgrade | vms) [ -n "$DSTNODE_PREVIOUS" ] ;;
    esac
}

# On Ubuntu it is a snap.
install_chromium() {
    if grep -qsx ID=debian /etc/os-release; then install_packages chromium fonts-dejavu-core; fi
}

# install_program VARIABLE PACKAGE PROGRAM: from conda-forge, unless the variable already names a binary.
install_program() {
    local prefix=$ROOT/.build/programs/${2%%=*}
    if [ -z "${!1:-}" ] && install_conda_packages "$prefix" "$2"; then export "$1=$prefix/bin/$3"; fi
}

install_minio() { install_program MINIO_SERVER minio-server=2025.01.20 minio; }

# The stores that migrations are tested from.
install_sources() {
    install_minio
    install_program SEAWEEDFS_SERVER seaweedfs=4.18 weed
    install_program GARAGE_SERVER garage=2.2.0 garage
}

# Without providers.
install_terraform() {
    install_program TERRAFORM terraform=1.15.5 terraform
    [ -z "${TERRAFORM:-}" ] || export PATH=${TERRAFORM%/*}:$PATH
    command -v terraform >/dev/null || die "neither micromamba nor terraform is on the PATH"
}

# prepare DIRECTORY CODE: makes what several test processes would otherwise each try to make.
prepare() { as_root env "PATH=$PATH" "PYTHONPATH=Tests/System/support:Tests/Deploy/compose:Tests/$1" "$PYTHON" -c "$2"; }

integration_setup() {
    install_packages btrfs-progs gcc libargon2-1 libc6-dev mergerfs prometheus valgrind
    install_brokers
    install_sources
    install_chromium
    install_program VAULT_SERVER vault=1.21.4 vault
}

# For the integration tests. Without micromamba they skip.
terraform_setup() {
    local prefix=$ROOT/.build/terraform-aws
    if install_conda_packages "$prefix" terraform=1.15.5 terraform-provider-aws=6.46.0; then
        export TERRAFORM_PREFIX=$prefix
    fi
}

console_setup() {
    install_sources
    install_chromium
    install_program VAULT_SERVER vault=1.21.4 vault
    if ! command -v chromium >/dev/null; then
        [ "${CI:-}" != true ] || die "the console tests need chromium"
    else
        install_test_environment "$CONSOLE_TOOLS" Tests/System/console/requirements.txt
    fi
}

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
    install_program COREDNS coredns=1.8.4 coredns
    # It renders the user data.
    install_terraform
    unset DSTNODE_PREVIOUS
    previous_build --optimized
}

release_setup() {
    install_packages binutils
    prepare Deploy/release 'import engine; engine.prepare()'
}
