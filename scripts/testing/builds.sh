# The builds of scripts/test: the release binary and its tests, the mutations, and the previous release.
# shellcheck shell=bash

export DSTNODE=$ROOT/.build/release/dstnode
export MUTATION_BUILD=$ROOT/.build/mutations/release

release_build() {
    local cache=()
    [ "${CI:-}" != true ] || cache=(from_cached_build with_cached_dependencies)
    step build-release "${cache[@]}" compile --product dstnode
}

# beside_release_build FUNCTION...: runs these in this process meanwhile.
beside_release_build() {
    local build function
    release_build &
    build=$!
    for function in "$@"; do "$function"; done
    wait "$build"
    stop_if_failed
}

# build_all FUNCTION...: also builds the simulator and the Swift tests.
build_all() {
    beside_release_build "$@"
    step build-tests compile_tests
    stop_if_failed
}

compile_tests() {
    local before
    before=$(product_objects)
    compile --product dstoragePackageTests && compile --product dstsim || return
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

# previous_build [--optimized]: exports DSTNODE_PREVIOUS, unless that is set or the release cannot be built.
previous_build() {
    [ -z "${DSTNODE_PREVIOUS:-}" ] || return 0
    step build-previous compile_previous "$@"
    DSTNODE_PREVIOUS=$(<"$LOGS/previous.path")
    export DSTNODE_PREVIOUS
}

compile_previous() {
    local code=0
    scripts/build-previous "$@" >"$LOGS/previous.path" || code=$?
    [ "$code" = 3 ] && [ "${CI:-}" != true ] || return "$code"
    echo "SKIPPED upgrade tests: clone the repository with its full history"
}
