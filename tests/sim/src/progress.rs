//! Checks that a follower keeps up with its leader. An election or a snapshot would end a silent stall and hide it.

use std::collections::BTreeMap;
use std::time::Duration;

use store::MemberId;

use crate::cluster::Cluster;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::server::{Role, Server};
use crate::trace;

/// The name under which the summary counts the followers that have lagged for a while and caught up.
pub const RULE: &str = "follower-progress";

/// How long a follower may take to apply an entry that its leader has committed.
const LAG_MAX: Duration = Duration::from_secs(20);

/// A shorter lag is not counted.
const LAG_NOTICED: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Progress {
    /// The cluster ID and term of the leader.
    term: (u64, u64),
    /// The commit index that each follower must reach, and when it was set.
    targets: BTreeMap<(MachineId, MemberId), (u64, Duration)>,
}

impl Progress {
    /// A fault may keep followers from catching up.
    pub fn interrupt(&mut self) {
        self.targets.clear();
    }

    pub fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        let before = std::mem::take(&mut self.targets);
        let leader = cluster.leader().map(|id| &cluster.servers[id]);
        let Some((cluster_id, status, listed)) = leader.and_then(|leader| {
            leader.with_member(|it| (it.node.cluster_id(), it.node.status(), it.node.members()))
        }) else {
            return Ok(());
        };
        let term = (cluster_id, status.term);
        if std::mem::replace(&mut self.term, term) != term {
            return Ok(());
        }
        for (machine, server) in cluster.servers.iter().enumerate() {
            let Some((member, applied)) = applied_index(server, cluster_id)
                .filter(|(member, _)| listed.iter().any(|it| it.id == *member))
            else {
                continue;
            };
            let now = (status.committed_index, clock::now());
            let (target, since) = before.get(&(machine, member)).copied().unwrap_or(now);
            let (lag, has_caught_up) = (clock::now() - since, applied >= target);
            if !has_caught_up && lag > LAG_MAX {
                let label = &server.label;
                return Err(format!(
                    "{label} has applied {applied} entries and reports nothing, although its leader committed \
                     {target} entries {lag:?} ago"
                ));
            }
            if has_caught_up && lag > LAG_NOTICED {
                trace::count(format!("rule {RULE}"));
            }
            self.targets
                .insert((machine, member), if has_caught_up { now } else { (target, since) });
        }
        Ok(())
    }
}

/// `None` unless the server runs a wanted member of this cluster that reports no problem.
fn applied_index(server: &Server, cluster_id: u64) -> Option<(MemberId, u64)> {
    let is_wanted = matches!(server.role, Role::Member | Role::Replica);
    if !is_wanted || !server.inspect(|it| it.waits().list().is_empty())? {
        return None;
    }
    server.with_member(|it| {
        (it.node.cluster_id() == cluster_id && !it.is_corrupt())
            .then(|| (it.node.member_id(), it.node.status().applied_index))
    })?
}
