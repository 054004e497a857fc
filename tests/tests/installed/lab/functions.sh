# shellcheck shell=bash
# Functions for scripts on the workstation. A host is named by the last number of its address.

readonly WAIT_MAX_S=90

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# on HOST COMMAND...: as root.
# shellcheck disable=SC2029
on() { ssh "root@10.0.0.$1" "${@:2}"; }

cluster() { quoratectl cluster "$@"; }

as_root() (
    # shellcheck source=/dev/null
    source tls/root.env
    quoratectl "$@"
)

# as_app DIRECTORY HOST ARGUMENT...: etcdctl with the application's files in DIRECTORY.
as_app() { etcdctl --cacert "$1/ca.pem" --cert "$1/app.pem" --key "$1/app.key" --endpoints "https://10.0.0.$2:2379" "${@:3}"; }

# prints PATTERN COMMAND...: the command succeeds with this output.
prints() {
    echo "+ ${*:2}"
    "${@:2}" 2>&1 | tee ~/output || fail "${*:2}"
    printed "$1"
}

# refuses PATTERN COMMAND...: the command fails with this output.
refuses() {
    echo "+ ${*:2}"
    if "${@:2}" 2>&1 | tee ~/output; then fail "${*:2} succeeded"; fi
    printed "$1"
}

# printed PATTERN: checks the output of the last `prints` or `refuses`.
printed() { grep -qE -- "$1" ~/output || fail "the output lacks: $1"; }

# rejects_key HOST NAME: the member closes a connection with NAME.pem. curl's code depends on when it notices.
rejects_key() {
    refuses 'curl: \((35|52|55|56)\)' curl --silent --show-error --http1.1 --cacert tls/ca.pem --cert "$2.pem" --key "$2.key" \
        "https://10.0.0.$1:2379/version"
}

eventually() {
    local deadline=$((SECONDS + WAIT_MAX_S)) output
    until output=$("$@" 2>&1); do
        ((SECONDS < deadline)) || fail "timed out waiting for $*: $output"
        sleep 0.5
    done
}

unplug() {
    local host
    for host; do ip link set "host$host" down; done
    ip neighbour flush all
}

plug_in() {
    local host
    for host; do ip link set "host$host" up; done
    ip neighbour flush all
    for host; do eventually on "$host" true; done
}

# isolate_etcd HOST: drops what the user etcd sends, and waits until its member notices.
isolate_etcd() {
    on "$1" "ip rule add blackhole uidrange \$(id -u etcd)-\$(id -u etcd)"
    eventually on "$1" "curl --silent http://10.0.0.$1:2379/metrics | grep '^etcd_server_has_leader 0'"
}

plugged_hosts() { ip -brief link show up | sed -n 's/^host\([0-9]*\).*/\1/p'; }

# leave_free HOST MEBIBYTES: resizes the host's only disk.
leave_free() { on "$1" "mount -o remount,size=\$((\$(df -m --output=used / | tail -n 1) + $2))m /"; }

fill_disk() {
    leave_free "$1" 1
    on "$1" '! cat /dev/zero >>/filler'
}

free_disk() { on "$1" 'rm /filler; mount -o remount,size=50% /'; }

# The workstation's keys, and each reachable host's files, package and processes.
fingerprint() {
    local host
    if [ -d tls ]; then find tls -type f -exec cksum {} + | sort; fi
    for host in $(plugged_hosts); do
        on "$host" 'exec 2>&1; find /etc/quorate -type f -exec cksum {} + | sort; dpkg-query --show quorate
            systemctl show -p MainPID,UnitFileState quorate quorate-backup etcd' | sed "s/^/$host: /"
    done
}

changes_nothing() {
    local before
    before=$(fingerprint)
    "$@"
    diff <(echo "$before") <(fingerprint) || fail "changed by: $*"
}

# set_key KEY VALUE: replaces a top-level key of cluster.yaml.
set_key() {
    awk -v key="$1:" '/^[a-z]/ { skips = $1 == key } !skips' cluster.yaml >edited.yaml
    echo "$1: $2" >>edited.yaml
    mv edited.yaml cluster.yaml
}

set_hosts() { set_key hosts "[$(printf '10.0.0.%s,' "$@")]"; }

# with_key KEY VALUE COMMAND...: undoes the edit of cluster.yaml after the command.
with_key() {
    cp cluster.yaml unedited.yaml
    set_key "$1" "$2"
    "${@:3}"
    mv unedited.yaml cluster.yaml
}

# Gives the writer its own copy of the application's files.
hand_over() {
    local copy
    copy=$(mktemp -d app.XXXX)
    cp tls/ca.pem tls/app.* "$copy"
    ln -s "$copy" next
    mv -T next app
}

add_application() {
    as_root role add app
    as_root role grant-permission app readwrite app/ --prefix
    as_root user add app --no-password
    as_root user grant-role app app
    quoratectl tls client app
    hand_over
}

start_writer() {
    touch acknowledged failed writing
    flock writer.lock writer &>writer.log &
    await_writes
}

# Waits for a write that began after this call.
await_writes() { eventually awk -v before="$(wc -l <acknowledged)" 'END { exit NR <= before + 1 }' acknowledged; }

# Also stops the writer.
no_write_failed() {
    await_writes
    rm writing
    flock writer.lock diff /dev/null failed
}

no_write_is_lost() {
    test -s acknowledged
    as_root get --prefix app/ --keys-only | sort >keys
    sort acknowledged | comm -23 - keys | diff /dev/null -
}

revision() { as_root get a -w fields | sed -n 's/^"Revision" : //p'; }

# back_up HOST: waits until the host's own store has the current revision.
back_up() {
    on "$1" 'systemctl reset-failed; systemctl restart quorate-backup'
    eventually on "$1" "quoratectl backup list --from /var/backups/quorate -w json | grep '\"revision\":$(revision)[,}]'"
}
