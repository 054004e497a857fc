# A snapshot named restore.db on the volume of a member without data becomes a new cluster.
volume=${ETCD_DATA_DIR%/*}
if [ -f "$volume/restore.db" ]; then
  now=$(date +%s) url=$ETCD_INITIAL_ADVERTISE_PEER_URLS
  rm -rf "$volume/restored"
  if ! ls "$ETCD_DATA_DIR"/member/snap/*db >/dev/null 2>&1 &&
    quorate snapshot restore "$volume/restore.db" --data-dir "$volume/restored" \
      --name "$ETCD_NAME" --initial-cluster "$ETCD_NAME=$url" --initial-advertise-peer-urls "$url" \
      --initial-cluster-token "$ETCD_INITIAL_CLUSTER_TOKEN" --bump-revision "$now" --mark-compacted
  then
    [ ! -e "$ETCD_DATA_DIR" ] || mv "$ETCD_DATA_DIR" "$volume/before-restore-$now"
    mv "$volume/restored" "$ETCD_DATA_DIR"
    rm "$volume/restore.db"
  else
    echo "restore.db was not restored: it needs a valid snapshot and a member without data" >&2
    mv "$volume/restore.db" "$volume/restore.db.refused"
  fi
fi
exec /usr/local/bin/boot "$@"
