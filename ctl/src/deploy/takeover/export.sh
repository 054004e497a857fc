# An init container with Quorate's image: saves the last member's data as a snapshot for start_etcd.sh.
# The member runs once more, out of its clients' reach, because the newest writes may be only in its raft log.
set -e
cd /bitnami/etcd
[ -e data/member/identity ] || exit 0
rm -f takeover.db
url=http://127.0.0.1:23790 polls_left=18000
QUORATE_EXPORT_KEEPS_LEASES=1 quorate --data-dir=data --quota-backend-bytes=-1 --log-level=warn \
    --listen-client-urls=$url --advertise-client-urls=$url --listen-peer-urls=http://127.0.0.1:23800 &
until wget -qO /dev/null $url/readyz 2>/dev/null; do
    kill -0 $! 2>/dev/null
    polls_left=$((polls_left - 1))
    [ $polls_left -gt 0 ] || { echo "the member has no quorum; run quoratectl takeover without --undo" >&2; exit 1; }
    sleep 0.1
done
quorate admin --timeout-s 3600 snapshot takeover.db
# etcd may run as its image's user, which no template shows. start_etcd.sh looks for data/member/identity.
chmod 644 takeover.db
chmod go+x data data/member || true
