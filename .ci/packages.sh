# The step `packages` of `release`: packs the archive's binary as a wheel and for npm, and checks both by installing the files.
#
# We do not own the packages' names yet, so anyone could publish under them. No command here may ask a registry for one.

summary="A product catalog and inventory backend for online shops, in a single binary"
wheel_version=${version/-dev/.dev0}

# Takes a target, and sets `npm_os`, `npm_cpu` and `wheel_platform`. The last is a pattern, because its version depends on the binary.
choose_platform() {
    case "$1" in
    x86_64-unknown-linux-gnu) npm_os=linux npm_cpu=x64 wheel_platform='manylinux*_x86_64' ;;
    aarch64-unknown-linux-gnu) npm_os=linux npm_cpu=arm64 wheel_platform='manylinux*_aarch64' ;;
    aarch64-apple-darwin) npm_os=darwin npm_cpu=arm64 wheel_platform='macosx_*_arm64' ;;
    *) fail "there are no packages for $1" ;;
    esac
}

# Takes a target.
require_packages() {
    choose_platform "$1"
    compgen -G "$artifacts/stanchion-$wheel_version-py3-none-$wheel_platform.whl" || fail "no wheel for $1"
    ls "$artifacts/stanchion-$npm_os-$npm_cpu-$version.tgz" "$artifacts/stanchion-$version.tgz" || fail "no npm packages for $1"
}

# The wheel has no Python code. An installer puts the binary itself on the PATH.
pack_wheel() {
    local prefix=wheel/stanchion-$wheel_version platform=macosx_11_0_arm64
    [ "$npm_os" = darwin ] || platform=linux_$(uname -m)
    mkdir -p "$prefix.data/scripts" "$prefix.dist-info/licenses" draft
    cp stanchion "$prefix.data/scripts"
    cp LICENSE THIRD-PARTY.txt "$prefix.dist-info/licenses"
    cat > "$prefix.dist-info/METADATA" << END
Metadata-Version: 2.4
Name: stanchion
Version: $wheel_version
Summary: $summary
License-Expression: Apache-2.0
License-File: LICENSE
License-File: THIRD-PARTY.txt
END
    cat > "$prefix.dist-info/WHEEL" << END
Wheel-Version: 1.0
Generator: stanchion
Root-Is-Purelib: false
Tag: py3-none-$platform
END
    python3 -m venv tools
    local install=(tools/bin/pip install --quiet --disable-pip-version-check)
    "${install[@]}" 'wheel==0.*'
    tools/bin/wheel pack wheel --dest-dir draft
    # Both tools replace the draft's platform with the oldest one on which the binary runs.
    if [ "$npm_os" = darwin ]; then
        "${install[@]}" 'delocate~=0.13'
        tools/bin/delocate-wheel --wheel-dir tagged draft/*.whl
    else
        "${install[@]}" 'auditwheel~=6.8'
        tools/bin/auditwheel repair --patcher none --wheel-dir tagged draft/*.whl
    fi
}

# Takes a directory, the package's name, and further fields in the syntax of `npm pkg set --json`.
pack_for_npm() (
    cp LICENSE "$1"
    cd "$1"
    echo "{\"name\": \"$2\", \"version\": \"$version\", \"description\": \"$summary\", \"license\": \"Apache-2.0\"}" > package.json
    shift 2
    npm pkg set --json "$@"
    npm pack --pack-destination "$work/packed"
)

pack_npm_binary() {
    local fields=("os=[\"$npm_os\"]" "cpu=[\"$npm_cpu\"]" preferUnplugged=true)
    [ "$npm_os" = darwin ] || fields+=('libc=["glibc"]')
    mkdir binary
    cp stanchion THIRD-PARTY.txt binary
    pack_for_npm binary "@stanchion/$npm_os-$npm_cpu" "${fields[@]}"
}

# This package is the same on all platforms. Of its optional dependencies, npm installs the one that fits the machine.
pack_npm_launcher() {
    local fields=('bin.stanchion="launcher.js"' 'engines.node=">=20"') target npm_os npm_cpu wheel_platform
    for target in "${linux_targets[@]}" "${other_targets[@]}"; do
        choose_platform "$target"
        fields+=("optionalDependencies.@stanchion/$npm_os-$npm_cpu=\"$version\"")
    done
    mkdir launcher
    cp "$checkout/.ci/launcher.js" launcher
    pack_for_npm launcher stanchion "${fields[@]}"
}

check_wheel() {
    python3 -m venv installed
    installed/bin/pip install --quiet --disable-pip-version-check --no-index tagged/*.whl
    cmp stanchion installed/bin/stanchion
    start_demo installed/bin/stanchion
    kill "$server"
    wait "$server"
    forget_demo
}

# Takes a command that starts a server, runs it in a terminal, and presses Ctrl-C. The server must get one signal, and so stop cleanly.
check_interrupt() {
    touch terminal.txt
    # shellcheck disable=SC2094 # The keyboard reacts to the screen.
    {
        # Without Ctrl-C, the server would never stop, so a timeout must not skip it.
        (wait_for "the server has not started" grep 'listens on' terminal.txt) || true
        printf '\003'
    } | python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$@" > terminal.txt
    grep 'stopped: all' terminal.txt || fail "Ctrl-C has not stopped the server cleanly: $(cat terminal.txt)"
}

check_npm() {
    local npx=(npx --no --) status=0
    mkdir project
    cd project
    echo '{"private": true}' > package.json
    npm install --no-audit --no-fund ../packed/*.tgz
    cmp ../stanchion "node_modules/@stanchion/$npm_os-$npm_cpu/stanchion"
    "${npx[@]}" stanchion --no-such-option 2> /dev/null || status=$?
    [ "$status" = 2 ] || fail "npx has turned the exit status 2 into $status"
    # Unlike Debian's sh, bash replaces itself with the launcher, which then gets Ctrl-C from both the terminal and npx.
    check_interrupt npx --no --script-shell bash -- stanchion serve --listen 127.0.0.1:0
    start_demo "${npx[@]}" stanchion
    kill "$server"
    wait_for "SIGTERM has not stopped the server cleanly" grep 'stopped: all' log.txt
    forget_demo
}

build_packages() {
    local checkout=$PWD
    unpack
    choose_platform "${name#"stanchion-$version-"}"
    # The packages of an earlier run must not be published if this one fails.
    # shellcheck disable=SC2086 # The platform is a pattern.
    rm -f "$files/stanchion-$wheel_version"-py3-none-$wheel_platform.whl "$files/stanchion-$npm_os-$npm_cpu-$version.tgz"
    export npm_config_offline=true npm_config_cache=$work/npm-cache npm_config_update_notifier=false
    pack_wheel
    mkdir packed
    pack_npm_binary
    pack_npm_launcher
    check_wheel
    check_npm
    mv "$work"/tagged/*.whl "$work"/packed/*.tgz "$files"
}
