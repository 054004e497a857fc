//! `quorate admin`, as docs/reference/admin.md describes it.

use std::fs;
use std::path::Path;
use std::time::Duration;

use model::Answer;
use serde_json::{Value, json};

use super::cluster::Entry;
use super::member::{Member, State};
use super::systemd::ServiceName;
use super::{World, failure, refusal, success};

/// A member counts as alive for this long after its last message.
const ALIVE_FOR: Duration = Duration::from_secs(5);
/// The time from a member's start until it has probed the others.
const FIRST_PROBE: Duration = Duration::from_secs(1);

pub(super) fn hex(id: u64) -> String {
    format!("{id:016x}")
}

impl World {
    /// Sends a request to the member that listens at `socket`.
    pub fn admin(&mut self, socket: &Path, words: &[&str]) -> Answer {
        let found = self
            .members
            .iter()
            .find(|(_, member)| Path::new(member.variable("ETCD_ADMIN_SOCKET")) == socket);
        let Some((name, member)) = found else {
            return failure(3, "no process listens on the socket");
        };
        match (words, member.identity) {
            (["status"], _) => success(&self.conditions.amend(member, self.status(member))),
            (["leave"], _) if member.state == State::Left => success(&json!({ "state": "left" })),
            (["restore", file, flags @ ..], _) => self.restore(&name.clone(), file, flags),
            // These calls are not simulated.
            (["limit" | "recover" | "usage", ..], _) => refusal("unknown-path"),
            (_, Some(identity)) if member.state == State::Member => {
                self.serve(&name.clone(), identity, words)
            }
            _ => refusal("no-member"),
        }
    }

    fn serve(
        &mut self,
        name: &ServiceName,
        (cluster_id, id): (u64, u64),
        words: &[&str],
    ) -> Answer {
        let (member, links, now) = (&self.members[name], self.links(cluster_id), self.now);
        let (cluster, own) =
            (self.clusters.get_mut(&cluster_id).unwrap(), member.variable("ETCD_NAME"));
        cluster.locks.retain(|_, (_, until)| *until > now);
        let removed = match words {
            ["auth"] => return success(&json!(cluster.data.users)),
            ["defragment"] => {
                return success(&json!({ "bytes_before": 4096, "bytes_after": 4096 }));
            }
            _ if !member.is_ready => return refusal("no-quorum"),
            ["leave"] => Some(id),
            ["remove", other, ..] => {
                cluster.entries.iter().find(|(_, entry)| entry.name == *other).map(|(id, _)| *id)
            }
            ["auth", flag] => {
                let changes = fs::read(flag.strip_prefix("--changes=").unwrap()).unwrap();
                let changes: Vec<Value> = serde_json::from_slice(&changes).unwrap();
                let is_applied = changes.iter().all(|change| cluster.data.users.apply(change));
                return if is_applied {
                    success(&json!({}))
                } else {
                    refusal("failed-precondition")
                };
            }
            ["lock", "take", lock, "--ttl-s", ttl_s] => {
                if let Some((holder, _)) =
                    cluster.locks.get(*lock).filter(|(holder, _)| holder != own)
                {
                    return Answer {
                        code: 1,
                        ..success(&json!({ "code": "taken", "error": "taken", "holder": holder }))
                    };
                }
                cluster.locks.insert(
                    (*lock).to_owned(),
                    (own.to_owned(), now + Duration::from_secs(ttl_s.parse().unwrap())),
                );
                return success(&json!({ "holder": own }));
            }
            ["lock", "release", lock] => {
                cluster.locks.retain(|other, (holder, _)| other != lock || holder != own);
                return success(&json!({}));
            }
            ["compact", ..] => return success(&json!({ "revision": cluster.data.revision })),
            ["disarm"] => return success(&json!({ "disarmed": [] })),
            _ => panic!("quorate admin {words:?} is not simulated"),
        };
        let Some(removed) = removed else { return refusal("not-found") };
        let rest: Vec<u64> = cluster.voters().filter(|voter| *voter != removed).collect();
        if rest.is_empty() {
            return refusal("last-voter");
        }
        if 2 * rest.iter().filter(|voter| links.contains(&(id, **voter))).count() <= rest.len() {
            return refusal("unsafe");
        }
        let is_scale_in = words == ["leave"] || words.ends_with(&["--reason", "scale-in"]);
        cluster.remove(if is_scale_in { "scale-in" } else { "operator" }, |id, _| id == removed);
        if removed == id {
            fs::write(member.data_dir().join("member/left"), "").unwrap();
            let member = self.members.get_mut(name).unwrap();
            (member.state, member.is_ready) = (State::Left, false);
        }
        self.share_entries(cluster_id);
        success(&json!({}))
    }

    fn status(&self, member: &Member) -> Value {
        let cluster = member.identity.and_then(|(cluster, _)| self.clusters.get(&cluster));
        let own = member.identity.map(|(_, id)| id);
        let view = cluster
            .zip(own)
            .and_then(|(cluster, id)| cluster.views.get(&id))
            .filter(|_| member.state != State::Left);
        let leader = cluster.and_then(|cluster| cluster.leader).filter(|_| member.is_ready);
        let is_alive = |id: &u64| {
            let is_heard = member.heard.get(id).is_some_and(|heard| self.now < *heard + ALIVE_FOR);
            (is_heard || self.now >= member.began + FIRST_PROBE).then_some(is_heard)
        };
        let describe = |(id, entry): (&u64, &Entry)| {
            let is_published = entry.is_published(self.now);
            json!({
                "id": hex(*id), "name": if is_published { &entry.name } else { "" }, "peer_urls": [entry.peer_url],
                "client_urls": Some(&entry.client_url).filter(|url| is_published && !url.is_empty()).as_slice(),
                "is_learner": entry.is_learner, "is_leader": Some(*id) == leader, "is_alive": is_alive(id),
            })
        };
        let has_missing_voter = view
            .into_iter()
            .flatten()
            .any(|(id, entry)| !entry.is_learner && is_alive(id) == Some(false));
        let health = match () {
            () if !member.is_ready => "down",
            () if has_missing_voter => "degraded",
            () => "healthy",
        };
        let tombstones: Vec<Value> = view
            .and(cluster)
            .into_iter()
            .flat_map(|cluster| &cluster.tombstones)
            .map(|(id, (name, reason))| json!({ "id": hex(*id), "name": name, "reason": reason }))
            .collect();
        json!({
            "name": member.variable("ETCD_NAME"), "version": env!("CARGO_PKG_VERSION"), "etcd_version": "3.7.1",
            "began_s": (self.epoch + member.began).as_secs(),
            "state": format!("{:?}", member.state).to_lowercase(),
            "cluster_id": member.identity.map(|(cluster, _)| hex(cluster)), "member_id": own.map(hex),
            "leader": leader.map(hex), "is_leader": leader.is_some() && leader == own,
            "is_learner": view.zip(own).and_then(|(view, id)| view.get(&id)).is_some_and(|entry| entry.is_learner),
            "is_ready": member.is_ready, "revision": cluster.map_or(0, |cluster| cluster.data.revision),
            "members": view.into_iter().flatten().map(describe).collect::<Vec<_>>(),
            "tombstones": tombstones,
            "recovered_from": Vec::from_iter(cluster.iter().flat_map(|cluster| &cluster.replaced).copied().map(hex)),
            "health": (member.state == State::Member).then_some(health),
            "certificates_read_ms": (!member.variable("ETCD_CERT_FILE").is_empty()).then(|| (self.epoch + member.read_at).as_millis()),
        })
    }
}
