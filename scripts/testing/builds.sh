# The builds of scripts/test: the release binary, the test build, and earlier releases.
# shellcheck shell=bash

export DSTNODE=$ROOT/.build/release/dstnode TEST_BUILD=$ROOT/.build/tests/release

# with_jemalloc COMMAND...: the compiler is about 3 % faster with it.
with_jemalloc() {
    if [ -z "$(LD_PRELOAD=libjemalloc.so.2 env true 2>&1)" ]; then
        LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always "$@"
    else
        "$@"
    fi
}

release_build() { step build-release with_jemalloc compile_release; }

compile_release() { precompile_headers && "${RELEASE[@]}"; }

# test_build [OPTION...]: the Swift tests and a dstnode with mutations, or what the options name.
test_build() { step build-tests with_jemalloc compile_tests "${@:---build-tests}"; }

# Dependencies are most of a build, and SwiftPM reuses them only at the same paths. So the test build
# starts as a copy of the release build, mounted in its place. Without mount namespaces, the dependencies
# are compiled again.
compile_tests() {
    local command=(env DST_TESTS=1 "${OPTIMIZED[@]}" "$@") namespace=(unshare --mount)
    precompile_headers || return
    [ "$(id -u)" = 0 ] || namespace=(unshare --user --map-root-user --mount)
    if ! "${namespace[@]}" true 2>/dev/null; then
        "${command[@]}" --scratch-path .build/tests
        return
    fi
    if [ ! -e .build/tests ] && [ -e .build/release ]; then
        rm -rf .build/tests.part && copy_release_build "$ROOT/.build/tests.part" &&
            mv .build/tests.part .build/tests || return
    fi
    mkdir -p .build/tests/locks
    diff -rq .build/precompiled .build/tests/precompiled >/dev/null 2>&1 ||
        { rm -rf .build/tests/precompiled && cp -a .build/precompiled .build/tests; } || return
    # SwiftPM's locks go by the path, and would block builds of the release binary.
    # shellcheck disable=SC2016
    "${namespace[@]}" bash -c 'mount --bind .build/tests .build && TMPDIR=$PWD/.build/locks exec "$@"' \
        build "${command[@]}"
}

# previous_build [RELEASE]: records the binary's path for upgrade_suite.
previous_build() { step "build-${1:-previous}" with_jemalloc compile_previous "$@"; }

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
