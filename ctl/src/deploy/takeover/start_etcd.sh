# The command of etcd's container on the way back. Pod 0 restores the snapshot of export.sh, and the others join it.
# Bitnami's entry point is bypassed: while the peers are down, it may replace the data with an old backup.
set -e
cd /bitnami/etcd
file=/opt/bitnami/etcd/conf/etcd.yaml
url=$ETCD_INITIAL_ADVERTISE_PEER_URLS ordinal=${ETCD_NAME##*-} members= n=0
while [ $n -le "$ordinal" ]; do
    pod=${ETCD_NAME%-*}-$n n=$((n + 1))
    members=${members:+$members,}$pod=${url%%:*}://$pod.${url#*.}
done
if [ "$ordinal" = 0 ]; then
    if [ -e data/member/identity ]; then
        now=$(date +%s)
        rm -rf data.restored
        # A new token gives new IDs, so that archived members cannot rejoin.
        "$(command -v etcdutl || echo etcdctl)" snapshot restore takeover.db --data-dir=data.restored --name="$ETCD_NAME" \
            --initial-cluster="$members" --initial-advertise-peer-urls="$url" --initial-cluster-token="takeover-$now"
        # If etcd cannot start, Quorate must serve this data again without waiting for other members.
        : >data.restored/member/has-served
        sync data.restored/member/*/* data.restored/member/* data.restored/member data.restored
        mv data "data.archived-$now"
    fi
    [ -e data ] || mv data.restored data
    sync .
    rm -f takeover.db
    [ -e data/member/snap/db ] || { echo "the import is unfinished; run quoratectl takeover without --undo" >&2; exit 1; }
    chmod 700 data
    if [ -e data/member/survivor ]; then
        export ETCD_FORCE_NEW_CLUSTER=true
        # With a configuration file, etcd ignores its environment.
        if [ -e $file ]; then
            { sed /^force-new-cluster:/d $file; printf '\nforce-new-cluster: true\n'; } >takeover.yaml
            file=takeover.yaml
        fi
    fi
fi
export ETCD_INITIAL_CLUSTER="$members" ETCD_INITIAL_CLUSTER_STATE=existing
# etcd logs the variables that it does not know.
unset ETCD_ROOT_PASSWORD
[ ! -e $file ] || exec etcd --config-file=$file
exec etcd
