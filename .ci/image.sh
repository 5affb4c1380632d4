# The step `image` of `release`: builds the container image from the archive, checks it in real containers, and saves it.

base_image=$(sed -n 's/^ARG BASE=//p' deploy/Dockerfile)
# Stands in for the base where no registry is reachable. It has its own name, so that no later build can take it for the real one.
local_base=localhost/stanchion-check-base:bookworm

# Takes Debian packages that are named like their commands.
need_packages() {
    hash "$@" 2> /dev/null && return
    [ "$(id -u)" = 0 ] && hash apt-get || fail "tools are missing; on Debian, run: apt-get install $*"
    apt-get update -qq || echo "some package lists are out of date"
    DEBIAN_FRONTEND=noninteractive apt-get install --yes -qq "$@"
}

# Sets `engine`.
choose_engine() {
    engine=docker
    docker info > /dev/null 2>&1 && return
    engine=podman
    need_packages podman runc catatonit
    # The default format of Podman has no health check.
    export BUILDAH_FORMAT=docker
    # Podman's defaults fail on machines without systemd, or without the right to raise resource limits.
    export CONTAINERS_CONF=${CONTAINERS_CONF:-$work/containers.conf}
    cat > "$work/containers.conf" << END
[containers]
cgroups = "no-conmon"
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
[engine]
runtime = "runc"
END
}

# Sets `base` and `image`. Only a pull proves where a base came from, because anything can be imported under its name.
choose_base() {
    base=$base_image
    image=stanchion:$version
    # Podman files an import under localhost/, and may report a successful pull when it finds that.
    if "$engine" pull "$base" && [[ $("$engine" image inspect --format '{{.RepoTags}}' "$base") != *localhost/* ]]; then
        return
    fi
    base=$local_base
    image=localhost/stanchion-check:never-publish
    "$engine" image inspect "$base" > /dev/null 2>&1 && return
    need_packages mmdebstrap
    mmdebstrap --variant=apt bookworm base.tar
    "$engine" import --change "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" base.tar "$base"
    rm base.tar
}

# Starts a container with the restrictions of the Kubernetes manifest, and sets `container`. Takes the arguments of `docker run`.
start_container() {
    local options=(--read-only --cap-drop ALL --security-opt no-new-privileges --volume "$work/mounted:/etc/stanchion:ro,z")
    # Unlike Docker and Kubernetes, Podman adds a writable /tmp by itself.
    [ "$engine" = docker ] || options+=(--read-only-tmpfs=false)
    echo "container: $*"
    container=$("$engine" create "${options[@]}" "$@")
    containers=("$container" "${containers[@]}")
    "$engine" start "$container" > /dev/null
}

# Shows the last container's log without the demo's API key, and removes the containers, the newest first.
clean_up_containers() {
    [ $? = 0 ] || "$engine" logs "${container:-}" 2>&1 | grep -v stn_ || true
    for container in "${containers[@]}"; do
        "$engine" kill "$container" > /dev/null 2>&1 || true
        "$engine" rm --force --volumes "$container" > /dev/null || true
    done
    rm -rf "$work"
}

# Takes a field of the container's state and a value.
has_state() {
    [ "$("$engine" inspect --format "{{.State.$1}}" "$container")" = "$2" ]
}

# Takes `healthy` or `unhealthy`.
has_health() {
    has_state Running true || fail "the container has ended"
    # Podman needs systemd to run health checks by itself.
    [ "$engine" = docker ] || podman healthcheck run "$container" || true
    has_state Health.Status "$1"
}

expect_health() {
    wait_for "the container is not $1" has_health "$1"
}

# Takes an exit code and a part of the output.
expect_exit() {
    wait_for "the container has not ended" has_state Running false
    has_state ExitCode "$1" || fail "the exit code is not $1"
    "$engine" logs "$container" > log.txt 2>&1
    grep -qF "$2" log.txt || fail "the output lacks '$2'"
}

stop_container() {
    "$engine" stop -t 40 "$container" > /dev/null
    expect_exit 0 "stopped: all"
}

# Starts the demo and uploads an image. Takes options of `docker run`.
check_upload() {
    local url key
    start_container "$@" --publish 127.0.0.1::8080 "$image" serve --demo
    expect_health healthy
    url=http://$("$engine" port "$container" 8080)
    check_demo "$url"
    key=$("$engine" logs "$container" 2>&1 | awk '/admin key/ { print $3 }')
    upload_image "$url" "$key"
    stop_container
}

check_directories() {
    start_container "$image" serve --check
    expect_exit 1 media.directory
    start_container "$image" serve
    expect_exit 1 media.directory
    check_upload --user 54321:0 --env STANCHION_MEDIA__DIRECTORY=/var/lib/stanchion/work
}

check_sandbox() {
    start_container --tmpfs /tmp "$image" serve --check
    expect_exit 0 "the image decoder has no access to files or the network"
    echo '{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["seccomp"], "action": "SCMP_ACT_ERRNO"}]}' > profile.json
    check_upload --tmpfs /tmp --security-opt "seccomp=$work/profile.json"
    expect_exit 0 "the image decoder has NO sandbox"
}

# Writes a private authority, and a certificate for localhost, to the directory that the containers see as /etc/stanchion.
create_certificates() {
    local create=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc)
    mkdir mounted
    "${create[@]}" -subj /CN=authority -keyout ca.key -out mounted/ca.pem
    "${create[@]}" -subj /CN=localhost -keyout mounted/tls.key -out mounted/tls.pem -CA mounted/ca.pem -CAkey ca.key \
        -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE
    printf '[server]\ntls_certificate = "/etc/stanchion/tls.pem"\ntls_key = "/etc/stanchion/tls.key"\n' > mounted/tls.toml
    chmod -R a+rX mounted
}

check_other_commands() {
    start_container --tmpfs /tmp --init "$image" serve --config /etc/stanchion/tls.toml --listen 0.0.0.0:8443
    expect_health healthy
    stop_container
    # This import waits for its input.
    start_container --tmpfs /tmp --interactive "$image" import --create -
    expect_health healthy
}

start_postgres() {
    "$engine" build --network host --tag localhost/stanchion-check-postgres --file - mounted << END
FROM $base
RUN apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install --yes -qq --no-install-recommends postgresql-15 > /dev/null
ENV PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin PGDATA=/tmp/data
USER postgres
END
    start_container --tmpfs /tmp localhost/stanchion-check-postgres sh -c 'initdb --auth trust --encoding UTF8 &&
        install -m 600 /etc/stanchion/tls.key /tmp &&
        exec postgres -k /tmp --ssl=on --ssl_cert_file=/etc/stanchion/tls.pem --ssl_key_file=/tmp/tls.key'
    wait_for "PostgreSQL is not ready" "$engine" exec "$container" pg_isready --host localhost
}

check_workers_on_postgres() {
    start_postgres
    local postgres=$container setting='STANCHION_DATABASE__URL=postgres://postgres@localhost/postgres?sslmode=verify-full'
    local options=(--tmpfs /tmp --network "container:$postgres")
    start_container "${options[@]}" --env "$setting" "$image" migrate
    expect_exit 1 sslrootcert
    options+=(--env "$setting&sslrootcert=/etc/stanchion/ca.pem")
    start_container "${options[@]}" "$image" migrate
    expect_exit 0 ""
    start_container "${options[@]}" "$image" work --max 2 --metrics-listen 0.0.0.0:9464
    expect_health healthy
    stop_container
    start_container "${options[@]}" "$image" work
    expect_health healthy
    "$engine" kill "$postgres" > /dev/null
    expect_health unhealthy
}

build_image() {
    unpack
    # The image of an earlier run must not be published beside this archive.
    rm -f "$files/$name.image.tgz"
    need_packages curl openssl
    choose_engine
    choose_base
    "$engine" build --network host --file deploy/Dockerfile --build-arg BINARY=archive --build-arg "BASE=$base" \
        --label "org.opencontainers.image.revision=$commit" --tag "$image" .
    check_version "$engine" run --rm "$image"
    containers=()
    trap clean_up_containers EXIT
    create_certificates
    check_directories
    check_sandbox
    check_other_commands
    check_workers_on_postgres
    if [ "$base" = "$base_image" ]; then
        "$engine" save --output image.tar "$image"
        gzip < image.tar > "$files/$name.image.tgz"
    fi
}
