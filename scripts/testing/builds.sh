# The builds of scripts/test: the release binary and its tests, the mutations, and earlier releases.
# shellcheck shell=bash

export DSTNODE=$ROOT/.build/release/dstnode
export MUTATION_BUILD=$ROOT/.build/mutations/release

release_build() {
    local cache=()
    [ "${CI:-}" != true ] || cache=(from_cached_build with_cached_dependencies)
    step build-release "${cache[@]}" compile --product dstnode
}

# After release_build.
test_build() { step build-tests compile_tests; }

compile_tests() {
    local before
    before=$(product_objects)
    compile --product dstoragePackageTests || return
    [ "${CI:-}" = true ] || return 0
    diff <(echo "$before") <(product_objects) ||
        { echo "error: the test build compiled modules of the binary again" && return 1; }
    store_build
}

product_objects() { xargs stat -c '%y %n' <.build/release/dstnode.product/Objects.LinkFileList; }

# mutation_build PRODUCT
mutation_build() {
    step "build-mutations-$1" compile --traits DST_MUTATIONS --scratch-path .build/mutations --product "$1"
}

# compile OPTION...: fails on warnings about our Swift code. A flag for that would be another configuration,
# or let a newer compiler stop a user's scripts/up.
compile() { compile_optimized "${CHECK_IMPORTS[@]}" "$@" 2>&1 | fail_on_warnings; }

# Touches the files with warnings, so that the next build reports them again.
fail_on_warnings() {
    local line files=()
    while IFS= read -r line; do
        case $line in "$ROOT"/Sources/*.swift:*warning:* | "$ROOT"/Tests/*.swift:*warning:*)
            files+=("${line%%.swift:*}.swift")
            line=${line/warning:/error:}
            ;;
        esac
        printf '%s\n' "$line"
    done
    [ ${#files[@]} = 0 ] || { touch -c "${files[@]}" && return 1; }
}

# previous_build [RELEASE]: records the binary's path for upgrade_suite.
previous_build() { step "build-${1:-previous}" compile_previous "$@"; }

has_previous_binary() { [ -n "${DSTNODE_PREVIOUS:-}" ] || scripts/build-previous --cached >/dev/null; }

compile_previous() {
    local record=$LOGS/${1:-previous}.path code=0
    if [ $# = 0 ] && [ -n "${DSTNODE_PREVIOUS:-}" ]; then
        echo "$DSTNODE_PREVIOUS" >"$record"
        return
    fi
    scripts/build-previous "$@" >"$record" || code=$?
    [ "$code" = 3 ] && [ "${CI:-}" != true ] || return "$code"
    echo "SKIPPED upgrade tests: clone the repository with its full history"
}
