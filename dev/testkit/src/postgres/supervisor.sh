# Controls one private PostgreSQL server while its standard input is open.
#
# usage: sh -c "$script" supervisor DIRECTORY BIN OWNER     (an empty OWNER is the current user)
#
# Each line of the input is a command with an optional argument. The response is the line "ok" or "failed". When the input
# ends, the supervisor stops this server and deletes its directory. The input also ends if the test process is killed.

trap '' HUP INT TERM PIPE

directory=$1 bin=$2 owner=$3
data=$directory/data

as_owner() {
    if [ -n "$owner" ]; then runuser -u "$owner" -- "$@"; else "$@"; fi
}

# Checks that a process belongs to this server, because another one can have got the same process id.
is_ours() {
    [ -n "$1" ] && [ "$(readlink "/proc/$1/cwd")" = "$data" ]
}

postmaster() {
    candidate=$(head -n 1 "$data/postmaster.pid" 2>/dev/null)
    is_ours "$candidate" && echo "$candidate"
}

children() {
    cat "/proc/$1/task/$1/children" 2>/dev/null
}

wait_until_gone() {
    for process in "$@"; do
        while is_ours "$process"; do sleep 0.02; done
    done
}

initialize() {
    as_owner "$bin/initdb" -D "$data" --wal-segsize="$1" -A trust -U postgres --no-locale -E UTF8 --no-sync
}

save() {
    # An interrupted copy would become the parent of the new one.
    rm -rf "$1.partial"
    as_owner cp -Rp "$data" "$1.partial" && mv "$1.partial" "$1"
}

restore() {
    as_owner cp -Rp "$1" "$data"
}

follow() {
    as_owner "$bin/pg_basebackup" -D "$data" -h 127.0.0.1 -p "$1" -U postgres --write-recovery-conf --checkpoint=fast --no-sync
}

# Replaces the stopped cluster with a new one of the same version, through pg_upgrade.
upgrade() (
    cd "$directory" && mv data old && initialize "$1" &&
        as_owner "$bin/pg_upgrade" -b "$bin" -B "$bin" -d old -D data -U postgres --no-sync &&
        as_owner cp old/postgresql.conf data
)

start() {
    as_owner "$bin/pg_ctl" -D "$data" -l "$directory/server.log" -w -t 60 start
}

stop() {
    resume
    as_owner "$bin/pg_ctl" -D "$data" -w -t 60 -m "$1" stop
}

# A killed postmaster does not delete its System V shared memory segment. Line 7 of its file contains the id.
release_segment() {
    segment=$(sed -n 7p "$data/postmaster.pid" 2>/dev/null | awk '{ print $2 }')
    [ -z "$segment" ] || ipcrm -m "$segment"
}

crash() {
    main=$(postmaster) || return 1
    kill -STOP "$main"
    family="$main $(children "$main")"
    # shellcheck disable=SC2086
    kill -KILL $family
    # shellcheck disable=SC2086
    wait_until_gone $family
    # In a container without an init process, the dead postmaster remains as a zombie. PostgreSQL would then not start.
    release_segment
    rm -f "$data/postmaster.pid"
}

# The postmaster is paused first and continued last, so that it starts no process in between.
pause() {
    main=$(postmaster) || return 1
    kill -STOP "$main"
    for child in $(children "$main"); do kill -STOP "$child"; done
}

resume() {
    main=$(postmaster) || return 1
    for child in $(children "$main"); do kill -CONT "$child"; done
    kill -CONT "$main"
}

# Limits the size of files. The postmaster comes first, because new processes inherit its limit. The server's user sets the
# limit, because root may not do this in some containers.
bound() {
    main=$(postmaster) || return 1
    for process in $main $(children "$main"); do
        as_owner prlimit --pid "$process" --fsize="$1:" || ! is_ours "$process" || return 1
    done
}

clean_up() {
    if postmaster >/dev/null; then stop immediate; else release_segment; fi
    rm -rf "$directory"
}

respond() {
    if "$@" >&2; then echo ok; else echo failed; fi
}

while read -r command argument; do
    case $command in
        initialize) respond initialize "$argument" ;;
        save) respond save "$argument" ;;
        restore) respond restore "$argument" ;;
        follow) respond follow "$argument" ;;
        upgrade) respond upgrade "$argument" ;;
        start) respond start ;;
        stop) respond stop fast ;;
        crash) respond crash ;;
        pause) respond pause ;;
        resume) respond resume ;;
        bound) respond bound "$argument" ;;
        *) respond false ;;
    esac
done
clean_up
