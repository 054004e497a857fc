# The operations that `quoratectl cluster` runs on a host, as root, in bash.
#
# ssh.rs sends this text, then the arrays FILES (path, content, ...) and VARIABLES (NAME=VALUE, ...), then a call of
# `main`. Everything in them is quoted data. Each operation can be repeated. It writes to files instead of the connection,
# so it completes even if the workstation is gone, and the next operation waits for it.

readonly ETC=/etc/quorate DATA=/var/lib/quorate STAGE=/var/lib/quorate-cluster
readonly DROP_IN=/etc/systemd/system/quorate-backup.service.d/store.conf
readonly LOCK_WAIT_S=600

# main MARKER OPERATION ARGUMENT...: MARKER separates the result from what the login shell has printed.
main() {
    set -euo pipefail
    export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C DEBIAN_FRONTEND=noninteractive
    umask 022
    cd /
    marker=$1 work=$(mktemp -d)
    shift
    exec 3>&1 4>&2 >"$work/out" 2>"$work/err"
    trap finish EXIT
    if [ "$1" != status ]; then
        exec 9>>/run/quorate-cluster.lock
        flock --wait "$LOCK_WAIT_S" 9 || fail "an earlier quoratectl cluster command still runs on this host"
    fi
    ("$@") 3>&- 4>&-
}

finish() {
    local code=$?
    set +e
    trap '' PIPE
    { printf '\n%s\n' "$marker" && cat "$work/out"; } >&3
    tail -n 20 "$work/err" >&4
    rm -rf "$work"
    exit $((code != 0))
}

fail() {
    echo "$*" >&2
    exit 1
}

# Files in the member's directories are written with the member's rights, so a link there leads root nowhere.
as_member() {
    setpriv --reuid=quorate --regid=quorate --clear-groups -- "$@"
}

# field NAME COMMAND...: one line of a result. The value is empty if the command fails.
field() {
    printf '%s ' "$1"
    shift
    { "$@" 2>/dev/null || true; } | base64 -w 0
    echo
}

admin() {
    quorate admin --socket "$DATA/admin.sock" "$@"
}

has_database() {
    compgen -G "$DATA/member/snap/state-*.db" || compgen -G "$DATA/member/snap/db"
}

checksums() {
    cd "$ETC" && sha256sum seeds tls/*
}

free_kib() {
    df --output=avail -k "$([ -d "$DATA" ] && echo "$DATA" || echo /var/lib)" | tail -n 1
}

# The kernel's tables have ports in hexadecimal, and state 0A is LISTEN.
listeners() {
    grep -Ehs ':094[BC] [0-9A-F]+:0000 0A ' /proc/net/tcp /proc/net/tcp6
}

etcd_service() {
    if systemctl --quiet is-enabled etcd.service || systemctl --quiet is-active etcd.service; then echo present; fi
}

status() {
    field status admin --timeout-s 10 status
    field service systemctl show --property=ActiveState,UnitFileState,NRestarts quorate
    field refused ls "$DATA/restore.db.refused"
}

probe() {
    field now date +%s
    status
    field auth admin --timeout-s 5 auth
    field backup-service systemctl show --property=ActiveState,UnitFileState quorate-backup
    field systemd ls -d /run/systemd/system
    field program command -v quorate
    field package cat "$STAGE/installed"
    field etcd etcd_service
    field listeners listeners
    field free free_kib
    field database has_database
    field backups find /var/backups/quorate -type f -print -quit
    field checksums checksums
    local file
    for file in quorate.yaml backup.env tls/server.pem tls/peer.pem tls/root.pem tls/revoked; do
        field "$file" cat "$ETC/$file"
    done
}

# reach ADDRESS...: prints each address whose peer port neither accepts nor refuses a connection.
reach() {
    local address error
    for address; do
        # shellcheck disable=SC2016
        error=$(timeout 5 bash -c ': <>"/dev/tcp/$1/2380"' bash "$address" 2>&1) && continue
        error=${error%%$'\n'*}
        [[ $error == *refused* ]] || echo "$address (${error:+${error##*: }}${error:+, }no response)"
    done
}

journal() {
    journalctl --unit "$1" --lines 8 --output cat --no-pager
}

# receive SHA256 FILE COMMAND...: COMMAND writes the standard input to FILE.
receive() {
    local sum=$1 file=$2
    shift 2
    "$@"
    [ "$(sha256sum <"$file")" = "$sum  -" ] || { rm -f "$file" && fail "the upload of $file was damaged; run the command again"; }
}

upload_package() {
    mkdir -p "$STAGE"
    receive "$1" "$STAGE/quorate.deb" dd of="$STAGE/quorate.deb" bs=1M status=none
}

# The package does not start a disabled service.
install_package() {
    command -v apt-get >/dev/null || fail "this host has no apt-get; install the release archive, and remove package from cluster.yaml"
    systemctl disable --now quorate 2>/dev/null || [ ! -e /usr/bin/quorate ]
    dpkg --configure --pending >&2 </dev/null || true
    QUORATE_START=false apt-get install --yes --quiet --reinstall --allow-downgrades -o DPkg::Lock::Timeout=120 \
        -o Dpkg::Options::=--force-confold "$STAGE/quorate.deb" >&2 </dev/null
    sha256sum <"$STAGE/quorate.deb" | cut -d ' ' -f 1 >"$STAGE/installed"
    rm -f "$STAGE/quorate.deb"
}

# Writes FILES below $ETC. Only root can change them, and the member can read all but backup.env.
write_files() {
    local at path mode
    install -d -m 755 "$ETC"
    install -d -m 750 -o root -g quorate "$ETC/tls"
    changed=
    for ((at = 0; at < ${#FILES[@]}; at += 2)); do
        path=$ETC/${FILES[at]} mode=640
        [ "${FILES[at]}" != backup.env ] || mode=600
        printf %s "${FILES[at + 1]}" >"$work/file"
        ! cmp --silent "$work/file" "$path" || continue
        rm -f "$path.new"
        install -m "$mode" -o root -g quorate "$work/file" "$path.new"
        sync "$path.new"
        mv -T "$path.new" "$path"
        changed+=" ${FILES[at]}"
    done
    sync "$ETC" "$ETC/tls"
    # The backup service reads its certificates only when it starts.
    [[ $changed != *tls/backup.* && $changed != *tls/ca.pem* ]] || systemctl try-restart --no-block quorate-backup
}

# Prints the time from which the member must have read its certificates.
copy() {
    write_files
    date +%s%3N
    if admin --timeout-s 10 status >/dev/null 2>&1; then
        systemctl kill --kill-who=main --signal=HUP quorate || true
    fi
}

# prepare HAS_PACKAGE: writes FILES, and has the program that will run check the staged settings. A running member goes on.
prepare() {
    local program=/usr/bin/quorate
    if [ "$1" = false ]; then
        rm -f "$STAGE/quorate.deb"
    elif [ ! -e "$program" ] || ! id quorate >/dev/null 2>&1; then
        install_package
    else
        program=$STAGE/quorate
        dpkg-deb --fsys-tarfile "$STAGE/quorate.deb" | tar -xO --wildcards '*usr/bin/quorate' >"$program"
        chmod 755 "$program"
    fi
    write_files
    install -d -m 700 -o quorate -g quorate "$DATA" /var/log/quorate
    local report code=0
    # The check takes the ports of a member that waits to join for another program's.
    report=$(QUORATE_CHECK_SOCKETS=false as_member "$program" check --config-file "$ETC/quorate.yaml.staged" 2>&1) || code=$?
    rm -f "$STAGE/quorate"
    [ "$code" = 0 ] || fail "$report"
    # A member only warns about a misspelled setting.
    if grep -F 'unrecognized key' <<<"$report" >&2; then
        fail "correct the setting in cluster.yaml, or use a package of release 0.4 or later"
    fi
}

# Restarts the member with what `prepare` has staged.
restart() {
    systemctl stop quorate
    [ ! -e "$STAGE/quorate.deb" ] || install_package
    mv -T "$ETC/quorate.yaml.staged" "$ETC/quorate.yaml"
    sync "$ETC"
    start
}

start() {
    systemctl enable quorate
    systemctl reset-failed quorate 2>/dev/null || true
    systemctl start --no-block quorate
}

stop() {
    systemctl disable --now quorate-backup quorate
}

# Stops the member and moves its data to a new directory, which it prints. A member never restores a snapshot beside
# its own archives, so those move too, and it refuses to start empty if it finds data within three levels.
archive() {
    stop
    compgen -G "$DATA/member*" >/dev/null || return 0
    local place
    place=$DATA/archive/$(date -u +%Y%m%dT%H%M%S.%3NZ)/data
    as_member mkdir -p "$place" && as_member mv "$DATA"/member* "$place" && sync "$DATA" "$place" && echo "$place"
}

# A failed data disk must not keep a host from being removed.
retire() {
    stop
    rm -f "$ETC"/tls/*.key "$ETC/backup.env"
    rm -f "$DATA"/restore.* || true
    archive || echo "$DATA"
}

# backup COMMAND ARGUMENT...: quoratectl backup, with the store's credentials.
backup() {
    [ "${#VARIABLES[@]}" = 0 ] || export "${VARIABLES[@]}"
    as_member quoratectl backup "$@"
}

# start_backups DIRECTORY: the store, or nothing for a bucket.
start_backups() {
    write_files
    rm -f "$ETC/tls/root.key" "$ETC/tls/root.pem" "$DROP_IN"
    if [ -n "$1" ]; then
        mkdir -p "${DROP_IN%/*}"
        printf '[Unit]\nRequiresMountsFor=%s\n[Service]\nReadWritePaths=%s\n' "$1" "$1" >"$DROP_IN"
    fi
    systemctl daemon-reload
    systemctl enable quorate-backup
    systemctl restart quorate-backup
}

# change_auth JSON
change_auth() {
    printf %s "$1" >"$work/changes.json"
    admin auth --changes "$work/changes.json"
}

discard_snapshot() {
    rm -f "$DATA"/restore.staged
}

cancel_restore() {
    rm -f "$DATA"/restore.*
}

snapshot_bytes() {
    stat --format=%s "$DATA/restore.staged"
}

upload_snapshot() {
    discard_snapshot
    receive "$1" "$DATA/restore.staged" as_member dd of="$DATA/restore.staged" bs=1M conv=fsync status=none
    TMPDIR=$DATA as_member quoratectl snapshot status "$DATA/restore.staged" --write-out json
}

# export_snapshot FLAG...
export_snapshot() {
    discard_snapshot
    backup export "$DATA/restore.staged" --write-out json "$@"
}

# clear_for_restore IS_SOURCE: the source's member restores the snapshot at its next start.
clear_for_restore() {
    [ "$1" = false ] || [ -e "$DATA/restore.staged" ] || [ -e "$DATA/restore.db" ] ||
        fail "the snapshot is no longer on this host; run quoratectl cluster restore again"
    archive
    rm -f "$DATA/restore.db.refused"
    if [ "$1" = false ]; then
        rm -f "$DATA"/restore.*
    elif [ -e "$DATA/restore.staged" ]; then
        as_member mv -T "$DATA/restore.staged" "$DATA/restore.db"
        sync "$DATA"
    fi
}

check_restore() {
    [ ! -e "$DATA/restore.db.refused" ] || fail "the member could not restore the snapshot: $(journal quorate)"
}
