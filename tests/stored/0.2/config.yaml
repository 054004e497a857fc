options:
  bin-source:
    type: string
    default: ""
    description: |
      Address of a release archive of Quorate to run instead of the one the charm carries: http://,
      https:// or file://. Needs source-sum. Fetched through the model's proxies
      (juju-http-proxy, juju-https-proxy, juju-no-proxy), checked before it is unpacked, and rolled
      back when it does not become ready; the other units then do not try it. Empty: the carried
      release.
  source-sum:
    type: string
    default: ""
    description: |
      Sum of the release archive in hexadecimal digits: 40 for SHA-1, 64 for SHA-256, 128 for
      SHA-512. What sha256sum and the like print is taken too. An archive with another sum is not
      unpacked. Applies to bin-source, or to the resource release when bin-source is empty: that one
      is run for as long as its sum is here.
  port:
    type: int
    default: 2379
    description: |
      Port clients connect to, 1 to 65535. Opened on the machine; a change restarts the members
      one after another.
  management-port:
    type: int
    default: 2380
    description: |
      Port the members use among themselves, 1 to 65535 and not the value of port. A change
      restarts the members one after another; each tells the others its new address.
  heartbeat-interval:
    type: int
    default: 100
    description: |
      Milliseconds between two signs of life of the raft leader. About the longest usual round
      trip between two members.
  election-timeout:
    type: int
    default: 1000
    description: |
      Milliseconds without a sign of life after which the members elect another raft leader. At
      least five times heartbeat-interval, at most 50000.
  quota-backend-bytes:
    type: int
    default: 0
    description: |
      Bytes in use beyond which writes are refused until data is deleted and compacted, at least
      1048576. 0 means 2147483648 (2 GiB); a negative number means no quota.
  auto-compaction-mode:
    type: string
    default: periodic
    description: |
      Whether auto-compaction-retention is a time (periodic) or a number of revisions (revision).
  auto-compaction-retention:
    type: string
    default: "0"
    description: |
      How much history to keep. With mode periodic a duration such as 30m, or a plain number of
      hours; with mode revision a number of revisions. 0 keeps everything until the action compact
      is run.
  bind-to-all-interfaces:
    type: boolean
    default: true
    description: |
      Listen on every address of the machine. When false, only on the addresses of the network
      spaces bound to the endpoints client and cluster.
  tls:
    type: boolean
    default: false
    description: |
      Use TLS among the members and for clients, with certificates of the application's own
      authority. Not needed when endpoint certificates is related: then TLS is on, with the
      certificates of that application. A cluster that runs goes over to TLS, and back, unit by
      unit, and refuses no write.
  tls-grace:
    type: int
    default: 300
    description: |
      Seconds from 0 to 604800 that clients get to follow a change: while TLS is turned on, both http
      and https are accepted for this long after https is published, and the other way round when it
      is turned off; an authority that was replaced is trusted for this long.
  client-cert-auth:
    type: boolean
    default: false
    description: |
      Demand a certificate from every client, once TLS is on. Applications related by client, db and
      proxy get one over the relation, people by action package-client-credentials. A change restarts
      the members one after another.
  backup-directory:
    type: string
    default: ""
    description: |
      A directory for backups, instead of relation s3-credentials. It has to exist on every machine,
      and should be one shared mount: the unit of the raft leader writes to it.
  backup-full-every:
    type: string
    default: 24h
    description: |
      Time between full backups, once there is a place for them: a number and s, m, h or d. With 0,
      backups are made by action create-backup only.
  backup-incremental-every:
    type: string
    default: 5m
    description: |
      Time between backups of what has changed: a number and s, m, h or d. The writes of this long
      are lost when all units are.
  backup-keep:
    type: int
    default: 7
    description: |
      How many full backups the schedule keeps, each with the incremental ones after it.
  backup-user:
    type: string
    default: ""
    description: |
      Who makes backups while authentication is enabled: a user with role root. Give the URI of a
      secret with the keys username and password that is granted to this application, or
      name:password, which everybody who can read the options sees.
  extra-args:
    type: string
    default: ""
    description: |
      Further flags for the store, separated by spaces, for example --snapshot-count=50000. A flag
      that another option or the charm itself sets is refused.
  debug:
    type: boolean
    default: true
    description: |
      Deprecated, has no effect: accepted so that bundles written for the earlier etcd charm
      deploy unchanged. Use extra-args with --log-level=debug.
  snapshot:
    type: boolean
    default: true
    description: |
      Deprecated, has no effect: accepted so that bundles written for the earlier etcd charm
      deploy unchanged. The store always shortens its log; see --snapshot-count.
