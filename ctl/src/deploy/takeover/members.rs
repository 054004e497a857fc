//! Requests to the members, through the `etcdctl` in their pods. Passwords and keys never leave a pod.

use std::path::Path;

use bytes::BytesMut;
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::kubectl::{finish, parse};
use super::kubectl_error::KubectlError;
use super::objects::named;
use super::objects::pod::{ContainerStatus, Pod};
use super::record::Server;
use super::template::{self, CONTAINER, FALLBACK};
use super::workload::{Workload, has_failed, require};
use crate::etcdctl::snapshot::PartialFile;
use crate::model::failure::Failure;

pub const IN_POD: &str = include_str!("in_pod.sh");
/// Attempts at a request whose failure is taken as a fact about the member. One failure may be kubectl's timeout.
pub const ATTEMPTS_MAX: usize = 3;

/// A trial holds the data as Quorate's, as a snapshot and as etcd's. One more copy is left for the member.
const TRIAL_COPIES: u64 = 4;
const TRIAL_WAL_KIB: u64 = 256 << 10;
const CHUNK_BYTES: usize = 1 << 16;

/// A member other than pod 0.
pub struct Peer {
    /// In hexadecimal, as etcdctl takes it.
    pub id: String,
    pub ordinal: u64,
    pub is_learner: bool,
}

/// A member's status, as `etcdctl endpoint status` prints it. Zeros and empty strings are omitted there.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct MemberStatus {
    header: ResponseHeader,
    leader: u64,
    db_size: u64,
    pub storage_version: String,
}

#[derive(Deserialize)]
struct EndpointStatus {
    #[serde(rename = "Status")]
    status: MemberStatus,
}

#[derive(Default, Deserialize)]
struct ResponseHeader {
    member_id: u64,
}

/// The output of `etcdctl member list`.
#[derive(Deserialize)]
struct MemberList {
    header: ResponseHeader,
    members: Vec<ListedMember>,
}

#[derive(Deserialize)]
struct ListedMember {
    #[serde(rename = "ID")]
    id: u64,
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(default, rename = "isLearner")]
    is_learner: bool,
}

impl Workload {
    /// Calls a function of `in_pod.sh`.
    pub async fn in_pod(&self, ordinal: u64, words: &[&str]) -> Result<String, Failure> {
        let pod = self.pod_name(ordinal);
        let outcome = self.kubectl.output(&exec(&pod, CONTAINER, words)).await;
        outcome.map_err(|error| {
            let is_password = matches!(error, KubectlError::AuthenticationFailed { .. });
            let hint = if is_password { "; put root's password into the pod's Secret" } else { "" };
            Failure::Other(format!("in {pod}: {error}{hint}"))
        })
    }

    async fn check_health(&self, pod: &Pod) -> Result<(), Failure> {
        let (statuses, container) = if template::is_fallback(&pod.spec) {
            (&pod.status.init_container_statuses, FALLBACK)
        } else {
            (&pod.status.container_statuses, CONTAINER)
        };
        require(
            named(statuses, container).is_some_and(ContainerStatus::is_running),
            pod.describe(),
        )?;
        let words = exec(&pod.metadata.name, container, &["ctl", "endpoint", "health"]);
        self.kubectl.run(&words).await.map(drop)
    }

    /// False only if the pod's member fails several health checks in a row.
    pub async fn may_serve(&self, pod: &Pod) -> bool {
        for _ in 0..ATTEMPTS_MAX {
            if self.check_health(pod).await.is_ok() {
                return true;
            }
        }
        false
    }

    /// Waits for the member in the pod `name`. Gives up on etcd at its first failure, because Quorate can serve instead.
    pub async fn until_serving(&self, name: &str, server: Server) -> Result<(), Failure> {
        let is_lost = |pod: &Pod| server == Server::Etcd && has_failed(pod);
        let has_settled = async || {
            let pod = self.existing_pod(name).await?;
            if is_lost(&pod) { Ok(pod) } else { self.check_health(&pod).await.map(|()| pod) }
        };
        let pod = self.until(&format!("{server} to serve"), has_settled).await?;
        require(!is_lost(&pod), pod.describe())
    }

    /// Sends a snapshot of pod 0 to a container of another pod. It passes through kubectl, which no NetworkPolicy stops.
    pub async fn copy_snapshot(&self, pod: &str, container: &str) -> Result<(), Failure> {
        let database_bytes = self.status().await?.db_size;
        let needed_kib = (TRIAL_COPIES * (database_bytes >> 10) + TRIAL_WAL_KIB).to_string();
        let mut receive = exec(pod, container, &["receive_copy", &needed_kib]);
        receive.insert(1, "--stdin");
        let mut receiver = self.kubectl.spawn(&receive)?;
        let mut sender = self.kubectl.spawn(&exec(&self.pod_name(0), CONTAINER, &["snapshot"]))?;
        let bar = backup::progress::bytes(database_bytes);
        let copy = async {
            let from = sender.stdout.as_mut().expect("it is piped");
            let to = receiver.stdin.as_mut().expect("it is piped");
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            while from.read_buf(&mut chunk).await? > 0 {
                to.write_all(&chunk).await?;
                bar.inc(chunk.len() as u64);
                chunk.clear();
            }
            std::io::Result::Ok(())
        };
        let late =
            |_| Failure::Other(format!("the copy to {pod} did not finish in time; raise --wait"));
        let copied = timeout(self.wait, copy).await.map_err(late)?;
        bar.finish_and_clear();
        // The receiver's error explains a broken pipe.
        finish(receiver, "").await?;
        copied?;
        finish(sender, "").await?;
        Ok(())
    }

    /// The members besides pod 0. Fails if one of them is not a pod of the StatefulSet.
    pub async fn peers(&self) -> Result<Vec<Peer>, Failure> {
        let list: MemberList =
            parse(&self.in_pod(0, &["ctl", "member", "list", "-w=json"]).await?)?;
        let others = list.members.iter().filter(|member| member.id != list.header.member_id);
        others.map(|member| peer(&self.name, member)).collect()
    }

    /// The status of pod 0.
    pub async fn status(&self) -> Result<MemberStatus, Failure> {
        let output = self.in_pod(0, &["ctl", "endpoint", "status", "-w=json"]).await?;
        let endpoints: Vec<EndpointStatus> = parse(&output)?;
        let missing = || Failure::Other("etcdctl endpoint status printed no endpoint".to_owned());
        Ok(endpoints.into_iter().next().ok_or_else(missing)?.status)
    }

    /// Transfers leadership to pod 0, so that no removal causes an election.
    pub async fn move_leader(&self) -> Result<(), Failure> {
        let (status, peers) = (self.status().await?, self.peers().await?);
        if let Some(leader) = peers.iter().find(|peer| peer.id == hex(status.leader)) {
            let own = hex(status.header.member_id);
            self.in_pod(leader.ordinal, &["ctl", "move-leader", &own]).await?;
        }
        Ok(())
    }

    /// Downloads a snapshot of pod 0, and verifies its checksum.
    pub async fn save_snapshot(&self, path: &Path) -> Result<(), Failure> {
        let mut file =
            PartialFile::create(path).map_err(|error| Failure::Other(error.to_string()))?.writer();
        let bar = backup::progress::bytes(self.status().await?.db_size);
        let mut child = self.kubectl.spawn(&exec(&self.pod_name(0), CONTAINER, &["snapshot"]))?;
        let mut stream = child.stdout.take().expect("it is piped");
        loop {
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            bar.inc(stream.read_buf(&mut chunk).await? as u64);
            if chunk.is_empty() {
                finish(child, "").await?;
                break;
            }
            if !file.write(chunk.freeze()).await {
                break;
            }
        }
        bar.finish_and_clear();
        file.finish().await?.map_err(|error| Failure::Other(error.to_string()))
    }
}

fn exec<'a>(pod: &'a str, container: &'a str, words: &[&'a str]) -> Vec<&'a str> {
    [&["exec", pod, "-c", container, "--", "sh", "-c", IN_POD, "sh"], words].concat()
}

/// A member that has not started has no name, so its URL identifies the pod.
fn peer(set: &str, member: &ListedMember) -> Result<Peer, Failure> {
    let (id, url) = (hex(member.id), member.peer_urls.first().map_or("", String::as_str));
    let host = url.split_once(&format!("://{set}-")).and_then(|(_, it)| it.split_once('.'));
    match host.and_then(|(ordinal, _)| ordinal.parse().ok()) {
        Some(ordinal @ 1..) => Ok(Peer { id, ordinal, is_learner: member.is_learner }),
        _ => Err(Failure::Other(format!(
            "member {id} at {url} is not a pod of {set}; remove it with etcdctl member remove"
        ))),
    }
}

fn hex(id: u64) -> String {
    format!("{id:x}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::deploy::takeover::objects::from_json;

    #[test]
    fn member_outside_the_stateful_set_is_refused() {
        let at = |url: &str| peer("x", &from_json(json!({"ID": u64::MAX, "peerURLs": [url]})));
        let own = at("https://x-12.x-headless:2380").unwrap();
        assert_eq!((&*own.id, own.ordinal), ("ffffffffffffffff", 12));
        for url in ["http://10.0.0.1:2380", "http://x-y-1.z:2380", "http://x-0.other:2380"] {
            assert!(at(url).is_err(), "{url}");
        }
    }
}
