# Configuration of one Quorate member. Unchanged, it runs a single-member cluster that listens on loopback.
#
# To enable a setting such as `#log-level: warn`, uncomment it and any lines indented below it. quorate(1)
# lists all settings. The flag --some-flag is the key some-flag here. Flags and ETCD_* variables are ignored
# when this file is used. After an edit, run:
#
#   quorate check --config-file /etc/quorate/quorate.yaml
#   systemctl restart quorate

# The name of this member, unique in its cluster.
name: default

# The data directory. To use another path, also run `systemctl edit quorate` and add for example
# ReadWritePaths=/srv/quorate to the [Service] section.
data-dir: /var/lib/quorate

# The socket for `sudo quorate admin status`, which reads this line to find it.
admin-socket: /var/lib/quorate/admin.sock

# The URLs to listen on for clients, and the URLs to advertise to them. For remote clients, listen on
# http://0.0.0.0:2379 and advertise this machine's address.
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379

# The URLs to listen on for peers, and the URLs to advertise to them.
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380

# The initial members, each with its name and advertised peer URL. Use the same value on all of them.
# Used only when the data directory is empty.
initial-cluster: default=http://127.0.0.1:2380
#initial-cluster: a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380

# Self-healing: a member whose data directory was lost or corrupted rejoins the cluster without an operator.
# Recommended for every member of a cluster. Without it, such a member refuses to start, as etcd does.
#self-healing: true

# To join a running cluster instead, set the peer URL of any of its members and remove initial-cluster.
#initial-cluster-state: existing
#join-seeds: http://10.0.0.1:2380

# TLS certificates. Also change the URLs above to https. The user quorate must be able to read the files,
# which may be replaced while the member runs. Use a separate CA for peers: any certificate that the peer
# port accepts can join the cluster and read every key.
#client-transport-security:
#  cert-file: /etc/quorate/server.crt
#  key-file: /etc/quorate/server.key
#  trusted-ca-file: /etc/quorate/ca.crt
#  client-cert-auth: true
#peer-transport-security:
#  cert-file: /etc/quorate/peer.crt
#  key-file: /etc/quorate/peer.key
#  trusted-ca-file: /etc/quorate/peer-ca.crt
#  client-cert-auth: true

# The database quota (2 GiB by default), and how much history to keep (all by default).
#quota-backend-bytes: 8589934592
#auto-compaction-retention: 1h

# Near the quota, compact the oldest history instead of rejecting writes. On by default with self-healing.
#quota-compaction: "on"

# Human-readable logs instead of JSON, and the log level.
#log-format: console
#log-level: warn

# An additional URL that serves only /metrics and the health endpoints.
#listen-metrics-urls: http://127.0.0.1:2381
