options:
  bin-source:
    type: string
    default: ""
    description: |
      URL (http://, https:// or file://) of a Quorate release archive to run instead of the release
      bundled with the charm. Requires source-sum. The archive is fetched through the model's
      proxies (juju-http-proxy, juju-https-proxy, juju-no-proxy) and verified before it is unpacked.
      A release that does not become ready is rolled back, and the other units do not try it. Leave
      empty to run the bundled release.
  source-sum:
    type: string
    default: ""
    description: |
      Checksum of the release archive in hexadecimal digits: 40 for SHA-1, 64 for SHA-256, 128 for
      SHA-512. The output of sha256sum and similar tools is also accepted. An archive with a
      different checksum is not unpacked. Applies to bin-source or, if that is empty, to the
      resource release, which runs only while its checksum is set here.
  port:
    type: int
    default: 2379
    description: |
      Client port, 1 to 65535. The charm opens it on the machine. A change causes a rolling restart.
  management-port:
    type: int
    default: 2380
    description: |
      Peer port, 1 to 65535 and different from port. A change causes a rolling restart, in which
      each member updates its peer URL.
  heartbeat-interval:
    type: int
    default: 100
    description: |
      Milliseconds between heartbeats of the raft leader. Set it to about the longest usual
      round-trip time between two members.
  election-timeout:
    type: int
    default: 1000
    description: |
      Milliseconds without a heartbeat after which the members elect a new raft leader. At least
      five times heartbeat-interval, at most 50000.
  quota-backend-bytes:
    type: int
    default: 0
    description: |
      Database quota in bytes, at least 1048576. Above the quota, writes are rejected until keys are
      deleted and compacted. A negative number disables the quota. 0 selects a quota that fits the
      memory and the disk at deployment, at most 8 GiB; in an application that was deployed with an
      earlier revision of this charm, 0 means 2 GiB.
  auto-compaction-mode:
    type: string
    default: periodic
    description: |
      Whether auto-compaction-retention is a duration (periodic) or a number of revisions
      (revision).
  auto-compaction-retention:
    type: string
    default: auto
    description: |
      How much history to keep. In periodic mode, a duration such as 30m or a plain number of hours;
      in revision mode, a number of revisions. 0 keeps all history until you run the compact action.
      auto keeps one hour in either mode; in an application that was deployed with an earlier
      revision of this charm, auto means 0.
  bind-to-all-interfaces:
    type: boolean
    default: true
    description: |
      Listen on every address of the machine. When false, only on the addresses of the network
      spaces bound to the endpoints client and cluster.
  # tls and client-cert-auth have no default, because Juju would apply it to a running application at a refresh.
  tls:
    type: boolean
    description: |
      Use TLS for peer and client connections, with certificates from the application's built-in CA
      or from the provider at endpoint certificates, which turns TLS on by itself. Unset means true,
      except in an application that an earlier revision of this charm deployed and that has not had
      TLS since its refresh. false serves plain HTTP to everybody, for applications that read no
      credentials. A running cluster turns TLS on or off unit by unit, without rejecting writes.
  tls-grace:
    type: int
    default: 300
    description: |
      Seconds, from 0 to 604800, that clients get to follow a TLS change. When TLS is turned on,
      http is still accepted for this long after https is published, and the reverse when it is
      turned off. A replaced CA stays trusted for this long.
  client-cert-auth:
    type: boolean
    description: |
      Require a certificate from every client (mTLS) while TLS is on. Applications related through
      client, db and proxy receive one over the relation; operators get one from the
      package-client-credentials action. Unset means true, except in an application that has had
      option auth since an earlier revision of this charm. A change causes a rolling restart.
  auth:
    type: boolean
    default: false
    description: |
      Enable authentication. Applications on client, db and proxy, which need TLS for this, and the
      package-client-credentials action get users with the root role. Applications on etcd-client get
      a user for their prefix. With TLS, a change causes a rolling restart. false disables
      authentication only if this option enabled it. Needs Juju 3.
  system-users:
    type: string
    default: ""
    description: |
      URI of a secret that has root's password under the key root and is granted to this application.
      Updating the secret changes the password. If empty, the password is generated and kept in the
      secret labelled quorate-passwords. Used only while option auth is true.
  etcd-client-all-keys:
    type: string
    default: ""
    description: |
      Applications on etcd-client that may read and write all keys, whatever prefix they request,
      separated by commas. That includes the keys of all other applications, but not the root role.
  etcd-client-users:
    type: string
    default: ""
    description: |
      Existing users that applications on etcd-client may take over, for example from a snapshot of
      charmed-etcd: APPLICATION=USER, separated by commas. The user must have no password, and only a
      role of its own name. Its permissions are replaced by those that the relation grants.
  audit-log:
    type: boolean
    default: true
    description: |
      Log writes, administrative changes and refused requests, with their callers, to
      /var/log/quorate-<application>-<number>/audit.log on each unit. The files take up to 1.1 GB,
      and at most a sixteenth of their disk. Set filters with extra-args, such as
      --audit-log-prefixes. A change causes a rolling restart.
  zones:
    type: string
    default: ""
    description: |
      Zones of units whose machines have none in Juju, or the wrong one, as in
      "etcd/2=office etcd/3=far". Every other unit has its machine's availability zone. Action
      health shows the zones, and warns if the loss of one would end the quorum.
  leader-zone:
    type: string
    default: ""
    description: |
      The zone that should have the raft leader. A leader elsewhere hands over to a unit there once
      that unit has been healthy for ten seconds, and at most once in ten minutes.
  tiebreaker-zone:
    type: string
    default: ""
    description: |
      A small third site beside two rooms. A unit there votes and has all data, but it does not stay
      the leader, slows no writes, and is not among the endpoints that clients get.
  max-voters:
    type: int
    default: 0
    description: |
      The number of units that vote, up to 7; 0 means all. Further units are read replicas, which
      serve every request and never slow the voters. If a voter's unit is removed, a replica takes
      its place, preferably one in the same zone. A change causes a rolling restart.
  certificate-extra-sans:
    type: string
    default: ""
    description: |
      Further DNS names and IP addresses for the member certificates, such as a load balancer's,
      separated by commas. {unit} stands for the unit's number. At most 32, and no wildcards. A
      change renews the certificates without a restart.
  pause-after-unit-refresh:
    type: string
    default: none
    description: |
      Whether a new release, from juju refresh, bin-source or resource release, waits for action
      resume-refresh: none, first (after the first unit) or all (after each unit). The voter with
      the highest number goes first, and read replicas go last.
  backup-directory:
    type: string
    default: ""
    description: |
      Directory for backups, as an alternative to a related bucket. It must exist on every machine,
      and should be one shared mount. Without either, each unit keeps its own backups in
      /var/backups/quorate-<application>-<number>.
  backup-encrypt-to:
    type: string
    default: ""
    description: |
      Public keys (age1...) to encrypt backups to, separated by commas or spaces; age-keygen makes
      them. Any one of their private keys can restore. Use none to stop encrypting.
  backup-identity:
    type: string
    default: ""
    description: |
      URI of a secret whose key identity holds the age private key for encrypted backups. Only the
      restore action reads it, so grant the secret to this application only for a restore.
  backup-full-every:
    type: string
    default: 24h
    description: |
      Interval between full backups: a duration such as 1h30m or 2d. With 0, only the create-backup
      action creates backups.
  backup-incremental-every:
    type: string
    default: 1m
    description: |
      Interval between incremental backups: a duration such as 30s or 1h30m. If all units are
      lost, so are the writes since the last backup.
  backup-keep:
    type: int
    default: 7
    description: |
      Number of full backups that the schedule keeps, each with its incremental backups.
  backup-user:
    type: string
    default: ""
    description: |
      User that creates backups if authentication was enabled without option auth; it needs the root
      role. Use the URI of a secret that has the keys username and password and is granted to this
      application. You can also use name:password, but anyone who can read the options sees it.
  extra-args:
    type: string
    default: ""
    description: |
      Additional flags for the quorate server, separated by spaces, for example
      --snapshot-count=50000. Flags that another option or the charm itself sets are rejected.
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
      Deprecated, has no effect: accepted so that bundles written for the earlier etcd charm deploy
      unchanged. The raft log is always truncated; see --snapshot-count.
  # Options of the earlier etcd charms. They have no default, so that the charm sees whether they are set.
  management_port:
    type: int
    description: |
      From the earlier etcd charms: the same as management-port.
  heartbeat_interval:
    type: int
    description: |
      From the earlier etcd charms: the same as heartbeat-interval.
  election_timeout:
    type: int
    description: |
      From the earlier etcd charms: the same as election-timeout.
  bind_to_all_interfaces:
    type: boolean
    description: |
      From the earlier etcd charms: the same as bind-to-all-interfaces.
  snapshot_count:
    type: string
    description: |
      From the earlier etcd charms: refused unless auto. Use extra-args with --snapshot-count.
  tls_cipher_suites:
    type: string
    description: |
      From the earlier etcd charms: refused unless empty. Use extra-args with --cipher-suites.
  bind_with_insecure_http:
    type: boolean
    description: |
      From the earlier etcd charms: refused unless false. See option tls.
  client-certificate-domain:
    type: string
    description: |
      From the earlier etcd charms: refused unless empty. Use certificate-extra-sans.
  peer-certificate-domain:
    type: string
    description: |
      From the earlier etcd charms: refused unless empty. Use certificate-extra-sans.
  tls-client-private-key:
    type: string
    description: |
      From the earlier etcd charms: refused unless empty. Each unit generates its key.
  tls-peer-private-key:
    type: string
    description: |
      From the earlier etcd charms: refused unless empty. Each unit generates its key.
  channel:
    type: string
    description: |
      From the earlier etcd charms: has no effect. The charm bundles the server.
  snapd_refresh:
    type: string
    description: |
      From the earlier etcd charms: has no effect. The charm installs no snap.
  nagios_context:
    type: string
    description: |
      From the earlier etcd charms: has no effect. Relate cos-agent for monitoring.
  nagios_servicegroups:
    type: string
    description: |
      From the earlier etcd charms: has no effect. Relate cos-agent for monitoring.
