//! Flags that etcd does not have.

use super::Status::Works;
use super::{COUNT, Flag, Kind};

#[rustfmt::skip]
pub(super) const FLAGS: &[Flag] = &[
    Flag::new("admin-socket", Kind::Text, "", Works,
        "Path of the unix socket that quorate admin talks to, for root and this process's \
         user alone; empty means none."),
    Flag::new("agent-dead-after", Kind::Duration, "5m", Works,
        "Silence after which the place of a member may go to a newcomer; at least 1m."),
    Flag::new("agent-exit-on-refuse", Kind::Bool, "true", Works,
        "End quorate boot when it refuses to start; with false it stays up, not ready."),
    Flag::new("agent-pause", Kind::Bool, "false", Works,
        "Keep this member from changing the membership or recovering by itself."),
    Flag::new("agent-time-scale", Kind::Text, "1", Works,
        "Factor on the timers of the membership controller, for tests."),
    Flag::new("bootstrap-policy",
        Kind::Choice(&["unanimous", "majority", "witness", "force", "never"]), "unanimous", Works,
        "Who must have said that it has no data before an empty data directory founds a \
         cluster: every initial member, or, as in etcd, whoever answers. With majority, \
         losing most disks at once makes a second, empty cluster. With a witness, quorate \
         boot needs it and a majority; force replaces the cluster that it knows, once."),
    Flag::new("cluster-size", Kind::Integer { min: 0, max: 7 }, "0", Works,
        "Members that the cluster is to have; 0 means what the StatefulSet or the discovery \
         token says, if there is one."),
    Flag::new("join-seeds", Kind::Urls, "", Works,
        "Peer URLs to ask for membership; with them an empty data directory joins by itself \
         when --initial-cluster-state is existing."),
    Flag::new("join-seeds-file", Kind::Text, "", Works,
        "File with more of --join-seeds, one per line, read again before every attempt."),
    Flag::new("kubernetes-service-account-dir", Kind::Text,
        "/var/run/secrets/kubernetes.io/serviceaccount", Works,
        "Directory with the token, authority and namespace of the pod."),
    Flag::new("kubernetes-statefulset", Kind::Text, "", Works,
        "StatefulSet of this pod, from which quorate boot takes names and size of the cluster."),
    Flag::new("lease-checkpoint-interval", Kind::Duration, "5m", Works,
        "How late elections and restarts may make a lease expire; at least 1s."),
    Flag::new("other-peers-client-urls", Kind::Urls, "", Works,
        "Client URLs of other members, at which quorate boot looks for the cluster."),
    Flag::new("quorum-loss-after", Kind::Duration, "10m", Works,
        "How long a majority must have been without its data before the policy auto acts."),
    Flag::new("quorum-loss-policy", Kind::Choice(&["manual", "auto"]), "manual", Works,
        "What quorate boot does when most disks are lost: wait for quorate recover, or go on \
         from the best copy that is left, which may lose writes."),
    Flag::new("restore-from", Kind::Text, "", Works,
        "Store of this cluster's backups. While it has any, quorate boot founds no empty \
         cluster; the policy auto restores the newest."),
    Flag::new("self-healing", Kind::Bool, "false", Works,
        "Run as quorate boot does: rejoin the cluster without an operator after the data \
         directory was lost or corrupted."),
    Flag::new("value-cache-bytes", COUNT, "0", Works,
        "Memory for values of live keys, the rest is read from disk; 0 means a quarter of \
         the memory this process may use."),
    Flag::new("witness", Kind::Text, "", Works,
        "Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP \
         or the URL of a discovery token. --discovery implies it."),
];
