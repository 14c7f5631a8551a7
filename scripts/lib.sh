# Shared by the scripts beside it; sourced, not run.
set -euo pipefail

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# Where the dev cluster keeps its state.
DST_HOME=${DST_HOME:-$ROOT/.dstorage}
case $DST_HOME in /*) ;; *) DST_HOME=$PWD/$DST_HOME ;; esac
STARTED=$SECONDS
# What a build says that it was built from.
DST_COMMIT=$(git -C "$ROOT" rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
[ -z "$(git -C "$ROOT" status --porcelain 2>/dev/null)" ] || DST_COMMIT+=-dirty
export DST_COMMIT
# Otherwise SwiftPM gives some dependencies their flags in another order each time, and compiles them
# anew.
# Debug information is most of the binary's size and much of the build time; backtraces still name
# functions without it. DST_DEBUG_INFO=dwarf includes it, and rebuilds everything.
# The compiler is faster with its heap in transparent huge pages.
# The scripts rely on the native build system's files, such as its single test runner.
BUILD=(env SWIFT_DETERMINISTIC_HASHING=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1
    swift build --build-system native -debug-info-format "${DST_DEBUG_INFO:-none}")
PREFIX_HEADER=$ROOT/.build/precompiled/prefix.h
# Needs precompile_headers.
OPTIMIZED=("${BUILD[@]}" -c release -Xcxx -include -Xcxx "$PREFIX_HEADER")
# Without it, a module can import any other that happens to be built already.
CHECK_IMPORTS=(--explicit-target-dependency-import-check error)
FIRST_BUILD='the first time takes 15 to 25 minutes on two cores'

say() { printf '\033[1m== [%3ds] %s\033[0m\n' $((SECONDS - STARTED)) "$*"; }

die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "'$*' needs root: run this as root, or install sudo"
    fi
}

require_docker() {
    command -v docker >/dev/null || die "no docker command: install the Docker engine"
    docker info >/dev/null 2>&1 ||
        die "the Docker engine does not answer: start it, or join the group that may use it"
}

# The version that dstnode reports.
source_version() {
    local file=Sources/Program/Telemetry/BuildInfo.swift
    sed -n 's/.*static let version = "\(.*\)"$/\1/p' "$ROOT/$file" | grep . || die "$file has no version"
}

# The version of packages. A commit without the release's tag sorts before that release.
package_version() {
    local version commit
    version=$(source_version) || return
    if [ -z "$(git -C "$ROOT" tag --points-at HEAD "v$version" 2>/dev/null)" ] &&
        commit=$(git -C "$ROOT" log -1 --format=%cd.%h --date=format:%Y%m%d%H%M%S 2>/dev/null); then
        version+="~git$commit"
    fi
    echo "$version"
}

# apt_get ARGUMENT...: as root. Waits while another apt holds a lock, as on a VM that has just booted. The option
# DPkg::Lock::Timeout would not cover the locks of the package lists and of the download directory.
apt_get() {
    local errors is_waiting='' deadline=$((SECONDS + ${APT_WAIT_SECONDS:-900}))
    until errors=$(as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -qq "$@" 2>&1 >/dev/null); do
        case $errors in
        *'Could not get lock'* | *'locked by another process'*) ;;
        *) die "apt-get $* failed: $errors" ;;
        esac
        [ "$SECONDS" -lt "$deadline" ] ||
            die "another apt is still running; try again later, or raise APT_WAIT_SECONDS: $errors"
        [ -n "$is_waiting" ] || say "waiting for another apt to finish"
        is_waiting=1
        sleep 1
    done
}

# install PACKAGE...: what is missing of them.
install_packages() {
    local missing=() package
    command -v dpkg-query >/dev/null || {
        say "not Debian or Ubuntu: make sure these are installed: $*"
        return 0
    }
    for package in "$@"; do
        dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' ||
            missing+=("$package")
    done
    [ ${#missing[@]} = 0 ] && return 0
    say "installing ${missing[*]}"
    apt_get update
    apt_get install -y --no-install-recommends "${missing[@]}"
}

# install_conda_packages PREFIX PACKAGE...: from conda-forge. Returns 1 without micromamba, so that the
# caller skips its check; exits instead where CI=true.
install_conda_packages() {
    local prefix=$1
    shift
    [ ! -f "$prefix/packages.txt" ] || [ "$(<"$prefix/packages.txt")" != "$*" ] || return 0
    if ! command -v micromamba >/dev/null; then
        [ "${CI:-}" != true ] || die "micromamba is needed to install $*"
        return 1
    fi
    say "installing $* into $prefix"
    rm -rf "$prefix"
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" \
        >/dev/null || die "cannot install $*"
    echo "$*" >"$prefix/packages.txt"
}

# unpack_package PACKAGE: into .build/PACKAGE, with its libraries installed. For a package whose
# installation would start a service.
unpack_package() {
    local prefix=$ROOT/.build/$1 libraries unpacked
    apt-cache show "$1" >/dev/null 2>&1 || apt_get update
    read -ra libraries < <(apt-cache depends "$1" | sed -n 's/^ *Depends: \(lib.*\)/\1/p' | xargs)
    install_packages "${libraries[@]}"
    [ ! -d "$prefix" ] || return 0
    mkdir -p "$ROOT/.build"
    unpacked=$(mktemp -d "$prefix.XXXXXX")
    (cd "$unpacked" && apt-get download -qq "$1" && dpkg-deb --extract "$1"_*.deb .) ||
        die "cannot download $1"
    # Another process may have been faster.
    mv -T "$unpacked" "$prefix" 2>/dev/null || rm -r "$unpacked"
}

install_glewlwyd() {
    install_packages glewlwyd-common openssl
    unpack_package glewlwyd
}

# For Tests/System/support/event_receivers.py. The binary of redis-server is in redis-tools.
install_brokers() {
    install_packages librdkafka1 redis-tools
    command -v nats-server >/dev/null || unpack_package nats-server
}

# Sets HELM, unless that already names a binary. Returns like install_conda_packages.
install_helm() {
    [ -n "${HELM:-}" ] || install_conda_packages "$ROOT/.build/helm" kubernetes-helm=4.2.0 || return
    export HELM=${HELM:-$ROOT/.build/helm/bin/helm}
}

BUILD_LIBRARIES=(libc-ares-dev libisal-dev librdkafka-dev libsqlite3-dev libssl-dev libxxhash-dev zlib1g-dev)

# Accepts the version in .swift-version, and its patch releases.
require_toolchain() {
    local wanted output found='there is no swift on the PATH'
    wanted=$(tr -d '[:space:]' <"$ROOT/.swift-version")
    if command -v swift >/dev/null; then
        # swiftly selects the toolchain by the working directory.
        if ! output=$(cd "$ROOT" && swift --version 2>&1); then
            found="'swift --version' failed: $output"
        elif [[ $output =~ Swift\ version\ ([^[:space:]]+) ]]; then
            case ${BASH_REMATCH[1]} in "${wanted%.*}" | "${wanted%.*}".*) return 0 ;; esac
            found="$(command -v swift) is Swift ${BASH_REMATCH[1]}"
        else
            found="$(command -v swift) is not the Swift compiler"
        fi
    fi
    die "the build needs Swift $wanted, but $found
On Debian 12, Ubuntu 22.04 or Ubuntu 24.04, install swiftly (https://www.swift.org/install/linux/swiftly/), and run:
    swiftly install $wanted
On other systems, use Docker: compose/up builds and runs a cluster, and docker/build builds the image."
}

install_build_packages() {
    require_toolchain
    install_packages ca-certificates git libargon2-1 pkg-config "${BUILD_LIBRARIES[@]}"
}

# boto3, in an environment of its own unless the machine has it; what runs it in PYTHON.
install_python_clients() {
    install_packages python3 python3-venv
    PYTHON=python3
    python3 -c 'import boto3' 2>/dev/null && return 0
    PYTHON=$ROOT/.build/test-clients/bin/python3
    "$PYTHON" -c 'import boto3' 2>/dev/null && return 0
    say "installing boto3"
    python3 -m venv "$ROOT/.build/test-clients"
    "$ROOT/.build/test-clients/bin/pip" install --quiet boto3
}

# install_test_environment DIRECTORY REQUIREMENTS [PIP OPTION...]: with pytest, on the distribution's
# interpreter. One built without profile-guided optimization, as pyenv does by default, takes half as long again.
install_test_environment() {
    local lists=("$2" "$ROOT/Tests/requirements.txt")
    ! cmp -s <(cat "${lists[@]}") "$1/requirements.txt" || return 0
    say "installing ${2#"$ROOT"/} and pytest"
    PATH=/usr/bin:$PATH python3 -m venv --clear "$1"
    "$1/bin/pip" install --quiet "${@:3}" "${lists[@]/#/--requirement=}"
    cat "${lists[@]}" >"$1/requirements.txt"
}

install_clients() {
    install_packages python3 python3-venv rclone restic s3cmd curl openssl
    local clients=$ROOT/.build/test-clients
    install_test_environment "$clients" "$ROOT/Tests/System/requirements.txt"
    PYTHON=$clients/bin/python3
    export PATH=$clients/bin:$PATH
    # AWS CLI 2 is not on PyPI. Without micromamba its tests skip, or fail where CI=true.
    local cli=$ROOT/.build/aws-cli-2 mc=$ROOT/.build/minio-client
    if install_conda_packages "$cli" 'awscli>=2'; then export AWS_CLI_2=$cli/bin/aws; fi
    if install_conda_packages "$mc" minio-client; then export MINIO_CLIENT=$mc/bin/mc; fi
}

# The 500 files of the two copies of BoringSSL spend half of their compile time in the same standard headers.
# Clang loads prefix.h.pch in place of prefix.h, and the object files are the same. It fails if the flags
# below differ from SwiftPM's, so other toolchains get an empty header.
precompile_headers() {
    local info clang
    mkdir -p "${PREFIX_HEADER%/*}"
    info=$(cd "$ROOT" && swift -print-target-info)
    clang=("$(sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p' <<<"$info")/bin/clang"
        -target "$(sed -n 's|.*"triple": "\(.*\)".*|\1|p' <<<"$info")" -O2 -fblocks -fPIC -std=c++17)
    if [[ $info != *'Swift version 6.3'*-linux-gnu* || -n ${CC:-} || ! -x ${clang[0]} ]]; then
        rm -f "$PREFIX_HEADER.pch"
        cmp -s /dev/null "$PREFIX_HEADER" || : >"$PREFIX_HEADER"
        return
    fi
    [ -s "$PREFIX_HEADER" ] || printf '#include <%s>\n' algorithm array atomic bitset functional limits memory \
        optional string_view type_traits utility variant >"$PREFIX_HEADER"
    # Clang detects a changed system header only when a source uses it, so no probe shows that the file is
    # current. Compiling it takes a second, and gives the same bytes for the same inputs.
    local fresh=$PREFIX_HEADER.$$
    "${clang[@]}" -fpch-instantiate-templates -x c++-header "$PREFIX_HEADER" -o - >"$fresh" || return
    if cmp -s "$fresh" "$PREFIX_HEADER.pch"; then rm "$fresh"; else mv "$fresh" "$PREFIX_HEADER.pch"; fi
}

# compile_optimized OPTION...: the one configuration of the binary, the image and the tests.
compile_optimized() { precompile_headers && (cd "$ROOT" && "${OPTIMIZED[@]}" "$@"); }

# jobs_for_memory [ROOT]: one compiler per core, but at most one per 1.5 GiB of the machine's or the
# container's memory. Docker Desktop gives its VM every core, and only part of the memory.
jobs_for_memory() {
    local bytes limit file jobs
    bytes=$(($(sed -n 's/^MemTotal: *\([0-9]*\) kB$/\1/p' "${1:-}/proc/meminfo") * 1024))
    for file in "${1:-}"/sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes}; do
        [ -r "$file" ] || continue
        limit=$(<"$file")
        [ "$limit" = max ] || [ "$limit" -ge "$bytes" ] || bytes=$limit
    done
    jobs=$((bytes / (1536 << 20)))
    [ "$jobs" -le "$(nproc)" ] || jobs=$(nproc)
    echo $((jobs > 1 ? jobs : 1))
}

# The release program; its path in DSTNODE.
build_release() {
    install_build_packages
    say "building dstnode (release); $FIRST_BUILD"
    compile_optimized --product dstnode
    DSTNODE=$ROOT/.build/release/dstnode
}

# The same without optimization.
build_debug() {
    install_build_packages
    say "building dstnode (debug): it compiles sooner, and runs several times slower"
    (cd "$ROOT" && "${BUILD[@]}" --product dstnode)
    DSTNODE=$ROOT/.build/debug/dstnode
}

# refuse_mutations BINARY: by a text of EnabledMutation.swift, since it may be for another architecture.
refuse_mutations() {
    ! grep -qF 'a mutation (deliberate bug) is enabled' -- "$1" ||
        die "$1 contains mutations (deliberate bugs): build it without the trait DST_MUTATIONS"
}

# The dev cluster's process id, if it runs.
dev_pid() {
    local pid
    [ -f "$DST_HOME/dev.pid" ] || return 1
    pid=$(cat "$DST_HOME/dev.pid")
    case $pid in '' | *[!0-9]*) return 1 ;; esac
    # The number may be another process's by now.
    [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = dstnode ] || return 1
    tr '\0' '\n' <"/proc/$pid/cmdline" | grep -qxF -- "$DST_HOME" || return 1
    echo "$pid"
}
