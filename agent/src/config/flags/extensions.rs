//! Flags that etcd does not have.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

#[rustfmt::skip]
pub(super) const FLAGS: &[Flag] = &[
    Flag::new("admin-socket", Kind::Text, "", Works,
        "Path of the Unix socket for quorate admin. Only root and the member's user can connect. Empty \
         disables the socket."),
    Flag::new("agent-dead-after", Kind::Duration, "5m", Works,
        "How long a member must be unreachable before a joining member may replace it; at least 1m."),
    Flag::new("agent-exit-on-refuse", Kind::Bool, "true", Works,
        "Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready."),
    Flag::new("agent-pause", Kind::Bool, "false", Works,
        "Disable automatic membership changes and automatic recovery on this member."),
    Flag::new("agent-time-scale", Kind::Text, "1", Works,
        "Multiplier for the membership controller's timers, for tests."),
    Flag::new("audit-log", Kind::Text, "", Works,
        "Write an audit log of writes, administrative changes and refused requests to stderr, stdout, \
         systemd/journal or a file path. Empty disables the audit log."),
    Flag::new("audit-log-prefixes", Kind::List, "", Works,
        "Audit reads and writes only for keys with one of these prefixes. Empty means all keys."),
    Flag::new("audit-log-reads", Kind::Bool, "false", Works,
        "Also audit reads, new watches and logins."),
    Flag::new("audit-log-rotation-config-json", Kind::Text, r#"{"maxsize": 100, "maxbackups": 10}"#, Works,
        "Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is \
         given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills."),
    Flag::new("audit-log-users", Kind::List, "", Works,
        "Audit reads and writes only for these users. Empty means all callers."),
    Flag::new("backup-cert-cn", Kind::Text, "", Works,
        "Common name of the client certificates that may take backups without being a user. They can read all \
         keys and users, and change nothing."),
    Flag::new("backup-flags", Kind::Text, "", Works,
        "Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces."),
    Flag::new("backup-to", Kind::Text, "", Works,
        "Backup store, for containers: the member runs quoratectl backup run while it serves, with no password \
         or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket."),
    Flag::new("bootstrap-policy",
        Kind::Choice(&["unanimous", "majority", "witness", "force", "never"]), "unanimous", Works,
        "Which members must confirm that they have no data before a new cluster is bootstrapped: every \
         initial member, or, as in etcd, only those that respond. With majority, losing most disks at once \
         creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force \
         replaces the cluster recorded in the witness, once."),
    Flag::new("client-cert-optional", Kind::Bool, "false", Works,
        "Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A \
         certificate that is presented is still verified."),
    Flag::new("shed-clients", Kind::Bool, "true", Works,
        "While this member is sick and another one serves, steer the clients that have other endpoints to those."),
    Flag::new("cluster-size", Kind::Integer { min: 0, max: 7 }, "0", Works,
        "Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any."),
    Flag::new("enable-compression", Kind::Bool, "true", Ignored("data is always compressed"),
        "Compress the raft log and the database."),
    Flag::new("join-password-file", Kind::Text, "", Works,
        "File with root's password, or with a secret that all members share, for joining a cluster whose clients \
         need credentials. Reread at every use. It sets no password and does not enable authentication."),
    Flag::new("join-seeds", Kind::Urls, "", Works,
        "Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty \
         data directory joins automatically. Implies --self-healing."),
    Flag::new("join-seeds-file", Kind::Text, "", Works,
        "File with additional join seeds, one per line. Reread before every attempt."),
    Flag::new("join-without-proof", Kind::Bool, "false", Works,
        "Accept join requests without a password, a peer certificate or member add, even if clients need \
         credentials. Anyone who reaches the peer port can then read every key."),
    Flag::new("kubernetes-service-account-dir", Kind::Text,
        "/var/run/secrets/kubernetes.io/serviceaccount", Works,
        "Directory with the pod's service account token, CA certificate and namespace."),
    Flag::new("kubernetes-statefulset", Kind::Text, "", Works,
        "StatefulSet of this pod. quorate boot takes the member names and the cluster size from it."),
    Flag::new("lease-checkpoint-interval", Kind::Duration, "5m", Works,
        "Maximum delay that leader elections and restarts may add to a lease's expiry; at least 1s."),
    Flag::new("leader-priority", Kind::Integer { min: 0, max: 255 }, "1", Works,
        "A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no \
         client URLs and slows no writes."),
    Flag::new("max-voters", Kind::Integer { min: 0, max: 7 }, "0", Works,
        "Members that join beyond this number of voters become read replicas, and one of them takes the place of a \
         removed voter. Set it on all members. 0 means no limit."),
    Flag::new("other-peers-client-urls", Kind::Urls, "", Works,
        "Client URLs of other members, which quorate boot uses to find the cluster."),
    Flag::new("quorum-loss-after", Kind::Duration, "10m", Works,
        "How long a majority of members must have been without their data before --quorum-loss-policy auto \
         recovers the cluster."),
    Flag::new("quorum-loss-policy", Kind::Choice(&["manual", "auto"]), "manual", Works,
        "What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or \
         recover from the best surviving copy (auto), which may lose writes."),
    Flag::new("quota-compaction", Kind::Choice(&["auto", "on", "off"]), "auto", Works,
        "Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. \
         auto means on in self-healing mode or with join seeds, unless the retention is set to 0."),
    Flag::new("replica", Kind::Bool, "false", Works,
        "Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its \
         vote once the other voters number --cluster-size."),
    Flag::new("restore-from", Kind::Text, "", Works,
        "Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty \
         cluster, and --quorum-loss-policy auto restores the newest backup."),
    Flag::new("restore-from-optional", Kind::Bool, "false", Works,
        "Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member \
         waits for that directory."),
    Flag::new("restore-file", Kind::Text, "", Works,
        "Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an \
         empty data directory as a new cluster, and deletes it."),
    Flag::new("initial-backup", Kind::Text, "", Works,
        "Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. \
         Needs --witness."),
    Flag::new("initial-backup-flags", Kind::List, "", Works,
        "Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such \
         as --line=2. By default the newest is restored."),
    Flag::new("restore-line", COUNT, "0", Works,
        "Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 \
         chooses automatically."),
    Flag::new("restore-identity-file", Kind::Text, "", Works,
        "File with the age private key for the encrypted backups in --restore-from and --initial-backup."),
    Flag::new("restore-instance-credentials", Kind::Bool, "false", Works,
        "Read --restore-from and --initial-backup with the credentials of this cloud instance, if the \
         environment has none."),
    Flag::new("self-healing", Kind::Bool, "false", Works,
        "Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data \
         directory was lost or corrupted."),
    Flag::new("value-cache-bytes", Kind::Bytes { min: 0 }, "0", Works,
        "Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of \
         the memory available to this process."),
    Flag::new("witness", Kind::Text, "", Works,
        "Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery \
         URL. The witness does not vote. Implied by --discovery."),
    Flag::new("zone", Kind::Text, "", Works,
        "Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one \
         zone."),
];
