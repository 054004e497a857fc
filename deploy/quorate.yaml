# Settings of one member of Quorate. As they stand, it is a cluster of one for this machine alone.
#
# Lines such as `#log-level: warn`, with what is indented below them, are settings to take up. quorate(1)
# has all there are: --some-flag is some-flag here. Flags and ETCD_* variables do not count beside this
# file. After an edit:
#
#   quorate check --config-file /etc/quorate/quorate.yaml
#   systemctl restart quorate

# What this member is called in its cluster.
name: default

# Everything it keeps. The service may write to another place after `systemctl edit quorate`, with
# ReadWritePaths=/srv/quorate in the section [Service].
data-dir: /var/lib/quorate

# The socket for `sudo quorate admin status`, which reads this line to find it.
admin-socket: /var/lib/quorate/admin.sock

# Where it takes clients, and what they are told to use. For other machines: http://0.0.0.0:2379 in the first
# line, and this machine's address in the second.
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379

# The same for other members.
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380

# The members that found the cluster, each with its name and the address above; the same line on all of them.
# Read while the data directory is empty.
initial-cluster: default=http://127.0.0.1:2380
#initial-cluster: a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380

# Self-healing: a member whose data directory was lost or corrupted rejoins the cluster without an operator.
# Recommended for every member of a cluster. Without it, such a member refuses to start, as etcd does.
#self-healing: true

# To join a running cluster instead: the address of any of its members, and no initial-cluster.
#initial-cluster-state: existing
#join-seeds: http://10.0.0.1:2380

# Certificates; the addresses above begin with https then. The user quorate must be able to read the files,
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

# Room for keys and their history (2 GiB), and how much history to keep (all).
#quota-backend-bytes: 8589934592
#auto-compaction-retention: 1h

# Lines for people instead of JSON, and how many.
#log-format: console
#log-level: warn

# One more address that serves /metrics and the health checks, and nothing else.
#listen-metrics-urls: http://127.0.0.1:2381
