# An init container with Quorate's image and etcd's settings: serves the data of pod 0 after etcd has failed to start.
# The data is still Quorate's, or start_etcd.sh has restored it and Quorate imports it again.
set -e
cd /bitnami/etcd
[ -e data ] || [ ! -e data.restored ] || mv data.restored data
[ -e data ] || { echo "this pod has no data; run quoratectl takeover again" >&2; exit 1; }
# A full disk may be what stopped etcd.
rm -rf takeover.db data.restored
# Like an import, this data must accept the token of the next takeover. etcd's template does not keep the present one.
rm -f data/member/owner
export ETCD_ENABLE_V2="${ETCD_ENABLE_V2:-false}"
exec quorate
