# A self-healing cluster of three members: delete one and its volume, and `up` brings it back as a voter.
# Clients on this machine use 127.0.0.1:2379, :22379 and :32379. See docs/guide/docker.md.
x-member: &member
  image: ${QUORATE_IMAGE:-quorate:0.7.0}
  restart: unless-stopped
  stop_grace_period: 30s
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-cluster: &cluster
  ETCD_DATA_DIR: /var/lib/quorate
  # A second volume has each member's backups and audit log, so that they outlive its data.
  ETCD_BACKUP_TO: /var/backups/quorate/store
  ETCD_BACKUP_FLAGS: --spool-dir=/var/backups/quorate/spool
  ETCD_AUDIT_LOG: /var/backups/quorate/audit/audit.log
  ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: quorate-compose
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  etcd1:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380
    ports: ["127.0.0.1:${QUORATE_PORT_1:-2379}:2379"]
    volumes: ["etcd1:/var/lib/quorate", "backups1:/var/backups/quorate"]
  etcd2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380
    ports: ["127.0.0.1:${QUORATE_PORT_2:-22379}:2379"]
    volumes: ["etcd2:/var/lib/quorate", "backups2:/var/backups/quorate"]
  etcd3:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd3:2380
    ports: ["127.0.0.1:${QUORATE_PORT_3:-32379}:2379"]
    volumes: ["etcd3:/var/lib/quorate", "backups3:/var/backups/quorate"]

volumes:
  etcd1:
  etcd2:
  etcd3:
  backups1:
  backups2:
  backups3:
