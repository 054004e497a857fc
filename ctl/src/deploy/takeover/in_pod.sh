# Runs one of these functions in a member's container, with Bitnami's image or Quorate's.
set -e
cd /bitnami/etcd
host=127.0.0.1

# etcdctl as root, at an address that the member's certificate may not name.
ctl() {
    unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY ETCDCTL_INSECURE_SKIP_TLS_VERIFY
    url=${ETCD_LISTEN_CLIENT_URLS%%,*}
    case $url in https:*)
        set -- --insecure-transport=false --insecure-skip-tls-verify "$@"
        [ -z "$ETCD_TRUSTED_CA_FILE" ] || set -- --cert="$ETCD_CERT_FILE" --key="$ETCD_KEY_FILE" "$@"
    esac
    [ -z "$ETCD_ROOT_PASSWORD_FILE" ] || ETCD_ROOT_PASSWORD=$(cat "$ETCD_ROOT_PASSWORD_FILE")
    [ -z "$ETCD_ROOT_PASSWORD" ] || export ETCDCTL_USER=root ETCDCTL_PASSWORD="$ETCD_ROOT_PASSWORD"
    ETCDCTL_API=3 etcdctl --endpoints="${url%%:*}://$host:${url##*:}" --dial-timeout=10s "$@"
}

# The process ID keeps an interrupted run, which continues in the pod, away from this run's file.
snapshot() {
    rm -f takeover-*.db takeover-*.db.part
    ctl snapshot save takeover-$$.db >/dev/null
    exec <takeover-$$.db
    rm takeover-$$.db
    cat
}

# receive_copy NEEDED_KIB: takes the output of `snapshot` on stdin. The only member's claim may be on the same disk.
receive_copy() {
    set -- "$1" $(df -Pk . | tail -n 1)
    [ "$5" -ge "$1" ] || { echo "the node of pod 0 has $5 KiB free, and the trial needs $1 KiB; free some disk space" >&2; exit 1; }
    cat >copy.db.part
    mv copy.db.part copy.db
}

# bridge MEMBER_HOST LISTEN_ADDRESS: the command of the bridge pod.
bridge() {
    host=$1
    ctl takeover --bridge="$2" "$ETCD_NAME"
}

# Prints the size of the database and the free space, in KiB.
space() {
    [ -z "$ETCD_WAL_DIR" ] || { echo "ETCD_WAL_DIR is set; use quoratectl migrate instead" >&2; exit 1; }
    used=$(du -sk data/member/snap)
    set -- $(df -Pk . | tail -n 1)
    echo "${used%%[!0-9]*} $4"
}

# Tells Quorate's import and start_etcd.sh that the other voter is permanently stopped.
mark_survivor() {
    : >data/member/survivor
}

unmark_survivor() {
    rm -f data/member/survivor takeover.yaml
    # If a power loss brought the file back, etcd would split from the members that join next.
    # Quorate does not read it after the import, and its image has no sync.
    [ -e data/member/identity ] || sync data/member
}

# add_learner POD
add_learner() {
    url=$ETCD_INITIAL_ADVERTISE_PEER_URLS
    ctl member add "$1" --learner --peer-urls="${url%%:*}://$1.${url#*.}"
}

"$@"
