//! Checks the participation table from outside: a member does nothing that its restrictions forbid, and has the
//! restrictions that its state calls for.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use agent::member::Member;
use api::etcdserverpb::AlarmType;
use raft::Action;

use crate::cluster::Cluster;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::trace;

pub const RULE: &str = "restriction";

thread_local! {
    /// The simulation empties this queue at every observation.
    static SERVED: RefCell<Vec<Served>> = const { RefCell::new(Vec::new()) };
}

/// A request that has succeeded.
struct Served {
    server: MachineId,
    sent_at: Duration,
    needs: &'static [Action],
}

/// Records a successful call of a method such as `KV/Put`.
pub fn note_success(server: MachineId, method: &str, sent_at: Duration) {
    let needs: &[Action] = match method {
        "KV/Put" | "KV/DeleteRange" | "Lease/LeaseGrant" | "Lease/LeaseRevoke" => {
            &[Action::AcceptClients, Action::ServeKeys, Action::Propose]
        }
        "KV/Range" | "KV/Txn" => &[Action::AcceptClients, Action::ServeKeys],
        _ => &[Action::AcceptClients],
    };
    SERVED.with_borrow_mut(|served| served.push(Served { server, sent_at, needs }));
}

#[derive(Default)]
pub struct Restrictions {
    /// Since when each action has been forbidden at every observation.
    forbidden_since: BTreeMap<(MachineId, Action), Duration>,
}

impl Restrictions {
    pub fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        let before = std::mem::take(&mut self.forbidden_since);
        for (id, server) in cluster.servers.iter().enumerate() {
            let checked = server.with_member(|member| {
                for action in Action::ALL.into_iter().filter(|it| !member.node.may(*it)) {
                    let since = before.get(&(id, action)).copied().unwrap_or_else(clock::now);
                    self.forbidden_since.insert((id, action), since);
                }
                check_state(member)
            });
            checked
                .unwrap_or(Ok(()))
                .map_err(|violation| format!("{} {violation}", server.label))?;
        }
        if self.forbidden_since.keys().any(|key| !before.contains_key(key)) {
            trace::count(format!("rule {RULE}"));
        }
        SERVED.take().into_iter().try_for_each(|Served { server, sent_at, needs }| {
            let was_forbidden = |action: &&Action| {
                self.forbidden_since.get(&(server, **action)).is_some_and(|since| *since < sent_at)
            };
            needs.iter().find(was_forbidden).map_or(Ok(()), |action| {
                let label = &cluster.servers[server].label;
                Err(format!("{label} has served a request although {action:?} is forbidden"))
            })
        })
    }
}

/// A leader that is certain of its leadership renews leases without asking a voter, so no two may be certain at once.
pub fn check_leader_leases(cluster: &Cluster) -> Result<(), String> {
    let mut leaders = BTreeMap::new();
    for server in cluster.servers.iter().filter(|it| it.is_up() && !it.is_throttled) {
        let led = |it: &Member| it.node.leads_undisputed().then(|| it.node.cluster_id());
        if let Some(id) = server.with_member(led).flatten()
            && let Some(other) = leaders.insert(id, &server.label)
        {
            return Err(format!("{other} and {} both hold a leader lease", server.label));
        }
    }
    Ok(())
}

fn check_state(member: &Member) -> Result<(), String> {
    let node = &member.node;
    let has_alarm = member.store.read(|store| {
        let alarms = store.alarms();
        alarms.iter().any(|it| it.alarm() == AlarmType::Corrupt && it.member_id == member.id())
    });
    let is_fenced = has_alarm || node.forks().borrow().fenced_at.is_some();
    let is_connected = || node.peer_stats().iter().any(|peer| peer.connections > 0);
    let violation = if is_fenced && node.may(Action::ServeKeys) {
        "is fenced and may serve keys"
    } else if !node.may(Action::Lead) && node.leads_undisputed() {
        "leads"
    } else if node.restrictions().contains(&raft::Restriction::Held) && is_connected() {
        "has a raft connection"
    } else {
        return Ok(());
    };
    Err(format!("{violation}, with the restrictions {:?}", node.restrictions()))
}
