# Shared by `run` and `release`: the environment, and steps that are timed and stop the script at the first failure.
set -euo pipefail
exec </dev/null

export CARGO_INCREMENTAL=0
export CARGO_TERM_PROGRESS_WHEN=never
# The compiler allocates with jemalloc, and needs a few percent less CPU time with huge pages.
[ "$(uname)" != Linux ] || export MALLOC_CONF=thp:always,metadata_thp:always

# The build directory outlives the checkout where the environment allows it.
choose_build_directory() {
    local cache="${XDG_CACHE_HOME:-${HOME:+$HOME/.cache}}"
    local directory="${CARGO_TARGET_DIR:-${cache:-$PWD/target}/stanchion/target}"
    if ! mkdir -p "$directory" 2>/dev/null || [ ! -w "$directory" ]; then
        echo "build directory: target, since $directory cannot be written"
        export CARGO_TARGET_DIR=$PWD/target
        return
    fi
    local size_mb
    size_mb=$(du -sm "$directory" 2>/dev/null | cut -f1)
    if [ "${size_mb:-0}" -gt 15360 ]; then
        echo "build directory: $directory has grown to ${size_mb} MB and starts afresh"
        find "$directory" -mindepth 1 -delete
    fi
    CARGO_TARGET_DIR=$(cd "$directory" && pwd)
    export CARGO_TARGET_DIR
    echo "build directory: $directory, ${size_mb:-0} MB"
}

# Cargo compares only the times of files, so it could take the build of another checkout for that of this one.
claim_build_directory() {
    local owner=$CARGO_TARGET_DIR/checkout
    if [ -f "$owner" ] && [ "$(cat "$owner")" != "$PWD" ]; then
        git ls-files -z --cached --others --exclude-standard | xargs -0 touch -c
    fi
    mkdir -p "$CARGO_TARGET_DIR"
    echo "$PWD" > "$owner"
}

choose_data() {
    if [ -n "${STANCHION_DATA:-}" ] || [ -d ../shared/data ]; then
        STANCHION_DATA=$(cd "${STANCHION_DATA:-../shared/data}" && pwd)
        export STANCHION_DATA
    fi
    echo "data: ${STANCHION_DATA:-generated}"
}

fail() {
    echo "error: $*" >&2
    exit 1
}

names=()
seconds=()
verdict=failed

report() {
    local total=0 index
    echo
    echo "step          seconds"
    for index in "${!names[@]}"; do
        printf '%-12s %8d\n' "${names[$index]}" "${seconds[$index]}"
        total=$((total + seconds[index]))
    done
    printf '%-12s %8d  %s\n' total "$total" "$verdict"
}
trap report EXIT

step() {
    local name=$1 start=$SECONDS
    shift
    echo
    echo "== $name: $*"
    names+=("$name")
    seconds+=(0)
    # The bash of macOS has no negative indexes.
    local last=$((${#seconds[@]} - 1))
    local status=0
    # In a subshell of its own, so that -e holds inside functions too.
    set +e
    (set -e; "$@")
    status=$?
    set -e
    seconds[last]=$((SECONDS - start))
    echo "== $name: ${seconds[last]} s, status $status"
    return "$status"
}

choose_build_directory
claim_build_directory
choose_data
