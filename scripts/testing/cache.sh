# Build results that outlive a checkout: the previous release, and in CI the compiled dependencies and the last
# whole build. The cache holds one entry of each name, and may be deleted between runs.
# shellcheck shell=bash

CACHE=${XDG_CACHE_HOME:-${HOME:-$ROOT/.build}/.cache}/dstorage

# cache_entry NAME <INPUTS: prints its path, which also depends on the flags, the toolchain and the libraries.
cache_entry() {
    local key
    key=$({
        cat - /etc/os-release
        echo "${OPTIMIZED[*]//"$ROOT"/} ${CC:-}"
        swift -print-target-info
        ! command -v dpkg-query >/dev/null ||
            dpkg-query -W libc6-dev linux-libc-dev 'libstdc++-*-dev' "${BUILD_LIBRARIES[@]}" 2>&1 || true
    } | sha256sum)
    echo "$CACHE/$1/${key:0:32}"
}

# cache_store ENTRY COMMAND...: the command fills the directory that it gets as its last argument.
cache_store() (
    local parent=${1%/*}
    mkdir -p "$CACHE" && exec 9>"$parent.lock" && flock 9 || return
    [ ! -d "$1" ] || return 0
    rm -rf "$parent" && mkdir -p "$1.part" && "${@:2}" "$1.part" && mv -T "$1.part" "$1"
)

# copy_release_build DIRECTORY: for another build to start from.
copy_release_build() {
    mkdir -p "$1" && (cd "$ROOT/.build" && cp -a --parents --reflink=auto build.db checkouts release release.yaml \
        precompiled repositories workspace-state.json "$(readlink release)" "$1")
}

# The names of this package's modules. Not every folder's: some are named like a dependency's module.
own_modules() {
    find "$ROOT/Sources" \( -name '*.docc' -o -name include -o -name module.modulemap \) -prune -printf '%h\n' |
        sed 's|.*/||'
    basename -a "$ROOT"/Tests/Unit/*/ FuzzTests dstoragePackageTests
}

# A line for each package of the manifest: its URL, a comma, and its version and traits.
pinned_packages() {
    tr -d ' \n' <"$ROOT/Package.swift" | grep -oE '\.package\(url:[^)]*\)' | sed 's/\.git"/"/'
}

# copy_dependencies DIRECTORY: the release build without this package's modules.
copy_dependencies() {
    local name
    copy_release_build "$1" || return
    pinned_packages >"$1/packages.txt" || return
    for name in $(own_modules); do
        rm -rf "$1/release/$name"{,.*} "$1/release/Modules/$name".* "$1/release/ModuleCache"/*/"$name"-*.pcm* || return
    done
}

# is_reusable ENTRY: also if packages were added or removed, but not if one has changed. SwiftPM would not
# compile its indirect users again.
is_reusable() {
    [ -f "$1/packages.txt" ] && [ -z "$(pinned_packages | sort -u - "$1/packages.txt" | cut -d , -f 1 | uniq -d)" ]
}

# with_cached_dependencies COMMAND...: SwiftPM reuses them only at the same path, so that is an input too.
with_cached_dependencies() {
    local entry
    entry=$(echo "$ROOT" | cache_entry dependencies) || return
    if is_reusable "$entry" && [ ! -e "$ROOT/.build/checkouts" ]; then
        echo "using the dependencies in $entry"
        flock "${entry%/*}.lock" cp -a --reflink=auto "$entry/." "$ROOT/.build" || return
    fi
    "$@" || return
    if [ -d "$entry" ] && ! cmp -s <(pinned_packages) "$entry/packages.txt"; then
        flock "${entry%/*}.lock" rm -rf "$entry" || return
    fi
    cache_store "$entry" copy_dependencies
}

# Everything that the compilers read, and the scripts that run them.
BUILD_INPUTS=(Package.swift Sources Tests/Fuzz Tests/Unit scripts/lib.sh scripts/testing/builds.sh)

# Prints the entry of the whole build, whose key covers the name and the content of each input.
build_entry() {
    { echo "$ROOT" && cd "$ROOT" && find -L "${BUILD_INPUTS[@]}" -type f -print0 | LC_ALL=C sort -z |
        xargs -0 sha256sum; } | cache_entry build
}

# copy_build DIRECTORY: with empty files that keep the inputs' modification times, which SwiftPM compares.
copy_build() {
    copy_release_build "$1/build" && mkdir "$1/times" &&
        (cd "$ROOT" && cp -a --attributes-only --parents "${BUILD_INPUTS[@]}" "$1/times")
}

# from_cached_build COMMAND...: in a fresh clone, first restores the build of identical inputs, if there is one.
from_cached_build() {
    local entry
    entry=$(build_entry) || return
    if [ -d "$entry" ] && [ ! -e "$ROOT/.build/checkouts" ]; then
        echo "using the build in $entry"
        flock "${entry%/*}.lock" cp -a --reflink=auto "$entry/build/." "$ROOT/.build" || return
        cp -R --attributes-only --preserve=timestamps "$entry/times/." "$ROOT" || return
    fi
    "$@"
}

# After the tests are built.
store_build() {
    local entry
    entry=$(build_entry) && cache_store "$entry" copy_build
}
