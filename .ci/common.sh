# shellcheck shell=bash
# shellcheck disable=SC2034 # The scripts that source this file use its variables.
# What the scripts in this folder share. They source it from the root of the repository.

export CARGO_TERM_COLOR=never
# Nothing is edited between builds, so incremental compilation would only cost time.
export CARGO_INCREMENTAL=0
# rustc's allocator then uses huge pages, which makes it faster on large crates.
export MALLOC_CONF=thp:always,metadata_thp:always
# These would let tests pass without checking, or change their size.
unset GOLDENS PROPTEST_CASES SPLITBRAIN_BUDGET SPLITBRAIN_SEED TEST_SIZE

# The releases. The files of all must open, and the documented programs of the latest must work.
versions=(012b93b 20bfb1f addace3 fd69410d 47712c29 98fb8e04 e3a112b7 be6c65e9 4fd592d5 ab1a507a 9a731913 52fe7909)
latest=${versions[-1]}
platforms=(x86_64-pc-windows-msvc aarch64-apple-darwin)

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
# For builds that share nothing with those of the tests.
side_target=$target/side
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# These selections use the build of the engine that `cargo test` makes.
full=(--locked --features splitbrain-cli/full)
databases=(--locked --features splitbrain-tests/databases)
# The packages that run services, programs, and searches on several machines. `splitbrain-tests` only
# selects the engine's features.
runtimes=(
    --locked --package={splitbrain-{async,cluster,hosts,maelstrom,process},maelstrom-node,splitbrain-tests}
    # Optimising the tests of this package takes much longer than running them.
    --config profile.dev.package.splitbrain-async.opt-level=0
)
# Optimising the exercises with our answers takes many minutes, and only the labs gain by it.
unoptimised_exercises=(--config profile.dev.package.exercises.opt-level=0)
# The ignored tests that are not checks: a benchmark, and the two with which a
# reader of the guide saves a file. Those of the playground have a stage that builds it.
not_checks=(--skip={browser::playground::,a_million_operations,election::save_the_counterexample,jobs::find_and_save_the_bug})
# Cargo only warns about a name that an earlier version lacks.
unpublished=(--exclude=splitbrain-{workshop,schema,tests,gallery} --exclude={exercises,check-raft,maelstrom-node,test-support,xtask})

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

# Runs a command in the scratch folder, and fails unless its exit code matches the pattern. Leaves
# its output in `output`.
expect() { # exit codes, command...
    local code=0
    output=$(cd "$scratch" && "${@:2}" 2>&1 < /dev/null) || code=$?
    [[ $code =~ ^($1)$ ]] || fail "$output" "\`${*:2}\` exits with $code instead of $1"
}

extract() { # version, folder, destination
    mkdir -p "$3"
    git archive "$1:$2" | tar -xm -C "$3"
}

# Makes the edits that the accepted breaks require of released code.
upgrade() { # files and folders...
    find "$@" -name '*.rs' -exec sed -i -Ezf .ci/accepted-breaks.sed {} +
}

# Runs the tests that match the filters after `--`, and fails if a filter matches none.
test_matching() { # cargo arguments... -- flags and filters...
    local options=() listed filter
    while [ "$1" != -- ]; do
        options+=("$1")
        shift
    done
    listed=$(cargo test "${options[@]}" "$@" --list)
    for filter; do
        [[ $filter = -* || $listed = *"$filter"* ]] || fail "no test matches \`$filter\`"
    done
    cargo test --no-fail-fast "${options[@]}" "$@"
}

# Creates a crate outside the workspace with the starters as its tests, and changes to its folder.
enter_crate_of_starters() {
    # The manual's crate is next to a clone.
    ln -s "$PWD" "$scratch/splitbrain"
    cd "$scratch" || exit
    cargo new --quiet --lib --vcs none design
    cd design || exit
    mkdir tests
    cp ../splitbrain/examples/starters/*.rs tests
}

# Prints the engine and its dependencies, with the features that a selection of packages gives them.
# The tree also shows `test-support`, which is not part of the engine's build.
engine_dependencies() { # cargo arguments
    cargo tree "$@" --no-dedupe --prefix depth --format ' {p} {f}' | sed 's/ (\*)$//' |
        awk '$1 <= depth { depth = 0 } $2 == "splitbrain" { depth = $1 } depth { $1 = ""; print }' |
        grep -v '^ test-support ' | sort -u
}

assert_shares_engine() { # cargo arguments
    engine_dependencies --locked > "$scratch/features"
    engine_dependencies "$@" | diff "$scratch/features" - ||
        fail "\`$*\` selects other features than \`cargo test\`, so the engine is compiled twice; see tests/Cargo.toml"
}

# Some toolchains come without these two.
need_rustfmt_and_clippy() {
    cargo fmt --version > /dev/null 2>&1 || rustup component add rustfmt
    cargo clippy --version > /dev/null 2>&1 || rustup component add clippy
}

need_chromium() {
    command -v "${CHROMIUM:-chromium}" chromium-browser google-chrome || install_from_debian chromium
}

need_firefox() {
    command -v firefox firefox-esr || install_from_debian firefox-esr
}

install_from_debian() { # package
    apt-get update
    apt-get install -y --no-install-recommends "$1"
}

# Installs packages of conda-forge below the target folder, and puts them on the path.
need_conda() { # name, packages...
    local prefix=$target/tools/$1
    if ! grep -qsxF "$*" "$prefix/installed"; then
        command -v micromamba > /dev/null || fail "micromamba is needed to install ${*:2}"
        rm -rf "$prefix"
        micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "${@:2}"
        echo "$*" > "$prefix/installed"
    fi
    PATH=$prefix/bin:$PATH
}

use_oldest_rust() {
    local version
    version=$(sed -nE 's/^rust-version = "(.*)"/\1/p' Cargo.toml)
    need_conda rust "rust=$version" "${platforms[@]/#/rust-std-}"
    rustc --version | grep -F "rustc $version."
    export CARGO_TARGET_DIR=$target/oldest
}

# A stage is a function `TIER_NAME() { # description` of the calling script, whose array `tiers` has its tiers.
script=.ci/$(basename "$0")

# Prints the comment at the top of the script.
usage() {
    sed -nE '1d; /^#/!q; s/^# ?//p' "$script"
}

list_stages() { # tier
    sed -nE "s/^$1_([a-z-]+)\(\) \{ # /\1\t/p" "$script"
}

# Prints the tier of a stage, and fails if there is no such stage.
tier_of() { # stage
    local tier
    # shellcheck disable=SC2154
    for tier in "${tiers[@]}"; do
        if declare -F "${tier}_$1" > /dev/null; then
            echo "$tier"
            return
        fi
    done
    fail "$script has no tier or stage \`$1\`." "" "$(usage)"
}

# Runs each stage in a process of its own, and continues after a failure.
run_stages() { # stages...
    local stage result wall user system TIMEFORMAT='%0R %0U %0S'
    for stage; do
        printf '\n== %s %s (after %s s)\n' "$script" "$stage" "$SECONDS"
        result=passed
        # In this shell, the time would include a background job that ends meanwhile.
        (time bash "$script" "$stage" 2>&1 | tee "$scratch/$stage.log") 2> "$scratch/$stage.time" || result=FAILED
        [ $result = passed ] || sed -n '/^---- .* stdout ----$/,/^test result:/p' "$scratch/$stage.log" >> "$scratch/failures"
        read -r wall user system < <(tail -n 1 "$scratch/$stage.time")
        printf '%s %5d s %5d CPU s  %s %s\n' "$result" "$wall" $((user + system)) "$script" "$stage" | tee -a "$scratch/results"
    done
}

# The calling script may replace this with a faster schedule.
run_tier() { # stages...
    run_stages "$@"
}

main() { # --list, or a tier and optionally --from STAGE, or stages...
    local tier stage stages=("$@")
    [ $# -gt 0 ] || fail "$(usage)"
    if [[ $1 = -h || $1 = --help ]]; then
        usage
        return
    elif [ "$*" = --list ]; then
        for tier in "${tiers[@]}"; do
            echo "$tier:"
            list_stages "$tier" | sed 's/^/  /' | expand -t 18
        done
        return
    elif [[ " ${tiers[*]} " = *" $1 "* ]]; then
        mapfile -t stages < <(list_stages "$1" | cut -f 1)
        if [ $# -eq 1 ]; then
            run_tier "${stages[@]}"
        else
            [[ $# -eq 3 && $2 = --from ]] || fail "$(usage)"
            [[ " ${stages[*]} " = *" $3 "* ]] || fail "the tier \`$1\` has no stage \`$3\`. It has: ${stages[*]}"
            while [ "${stages[0]}" != "$3" ]; do
                stages=("${stages[@]:1}")
            done
            run_stages "${stages[@]}"
        fi
    elif [ $# -eq 1 ]; then
        tier=$(tier_of "$1")
        "${tier}_$1"
        return
    else
        for stage; do
            tier_of "$stage" > /dev/null
        done
        run_stages "$@"
    fi

    # A reader may get only the end of this long log.
    if [ -s "$scratch/failures" ]; then
        printf '\n== the tests that have failed\n'
        cat "$scratch/failures"
    fi
    printf '\n== results (after %s s)\n' "$SECONDS"
    cat "$scratch/results"
    [ "$(grep -c ^passed "$scratch/results")" -eq ${#stages[@]} ]
}
