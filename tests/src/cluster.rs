//! A cluster of member processes on loopback.

use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use crate::client::Client;
use crate::member::{Member, MemberFlags};
use crate::pb;
use crate::server::Server;
use crate::wait::eventually;

/// Election timeout that keeps the leader stable: longer than any stall of a busy test machine.
pub const STABLE_ELECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// How many members, and their flags beyond addresses.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// Number of initial members.
    pub members: usize,
    /// Extra flags for every member.
    pub extra: Vec<String>,
}

impl ClusterConfig {
    /// `members` with etcd's defaults.
    pub fn of(members: usize) -> Self {
        Self { members, extra: Vec::new() }
    }

    /// Adds one command-line flag.
    pub fn flag(mut self, flag: impl Into<String>) -> Self {
        self.extra.push(flag.into());
        self
    }
}

/// A cluster in one temporary directory. Dropping it kills the members and removes the directory.
#[derive(Debug)]
pub struct Cluster {
    /// The members, initial members first, in order of name: `m1`, `m2`...
    pub members: Vec<Member>,
    server: Server,
    token: String,
    extra: Vec<String>,
    // Declared last, so that the directory is removed after the members have been killed.
    directory: TempDir,
}

impl Cluster {
    /// Starts the initial members and waits until each serves linearizable reads.
    pub async fn start(server: &Server, shape: ClusterConfig) -> Self {
        let mut cluster = Self::prepare(server, shape);
        cluster.start_all().await;
        cluster
    }

    /// As [`Cluster::start`], with [`Cluster::prefer_first_as_leader`].
    pub async fn start_steady(server: &Server, shape: ClusterConfig) -> Self {
        let mut cluster = Self::prepare(server, shape);
        cluster.prefer_first_as_leader(STABLE_ELECTION_TIMEOUT);
        cluster.start_all().await;
        cluster
    }

    /// Allocates ports and directories for the initial members without starting them.
    pub fn prepare(server: &Server, shape: ClusterConfig) -> Self {
        let directory =
            tempfile::Builder::new().prefix("quorate-test-").tempdir().expect("a directory");
        let token = format!("token-{:x}", rand::random::<u64>());
        let flags = MemberFlags {
            initial_cluster: String::new(),
            state: "new",
            token: token.clone(),
            extra: shape.extra.clone(),
        };
        let mut members: Vec<Member> = (1..=shape.members)
            .map(|number| {
                let name = format!("m{number}");
                Member::new(server, &name, &directory.path().join(&name), flags.clone())
            })
            .collect();
        let initial_cluster = initial_cluster(&members);
        for member in &mut members {
            member.flags_mut().initial_cluster.clone_from(&initial_cluster);
        }
        Self { members, server: server.clone(), token, extra: shape.extra, directory }
    }

    /// Makes the first member campaign at once and gives the others an election timeout of `others_wait`, so the first
    /// member becomes leader and stays leader on a busy machine. Call before starting the members.
    pub fn prefer_first_as_leader(&mut self, others_wait: Duration) {
        let flag = format!("--election-timeout={}", others_wait.as_millis());
        for member in self.members.iter_mut().skip(1) {
            member.flags_mut().extra.push(flag.clone());
        }
    }

    /// Starts all members and waits until each serves.
    async fn start_all(&mut self) {
        for member in &mut self.members {
            member.start();
        }
        self.all_ready().await;
    }

    /// Waits until every member that was started serves.
    pub async fn all_ready(&mut self) {
        for member in self.members.iter_mut().filter(|member| member.pid().is_some()) {
            member.ready().await;
        }
    }

    /// A connection to the first member.
    pub fn client(&self) -> Client {
        self.members[0].client()
    }

    /// Connections to all members, in order.
    pub fn clients(&self) -> Vec<Client> {
        self.members.iter().map(Member::client).collect()
    }

    /// The temporary directory that holds all members' files.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// The binary the members run.
    pub fn server(&self) -> &Server {
        &self.server
    }

    /// Index of the member that all running members report as leader.
    pub async fn leader(&self) -> usize {
        eventually("all running members agree on a leader", async || self.leader_now().await).await
    }

    /// Index of some running member that is not the leader.
    pub async fn follower(&self) -> usize {
        let leader = self.leader().await;
        (0..self.members.len())
            .find(|&index| index != leader && self.members[index].pid().is_some())
            .expect("a cluster with followers")
    }

    /// Prepares a joining member without starting it. The caller must add it with MemberAdd, using
    /// [`Member::peer_url`].
    pub fn joining_member(&mut self, name: &str) -> usize {
        let flags = MemberFlags {
            initial_cluster: String::new(),
            state: "existing",
            token: self.token.clone(),
            extra: self.extra.clone(),
        };
        let directory = self.directory.path().join(name);
        self.members.push(Member::new(&self.server, name, &directory, flags));
        self.members.len() - 1
    }

    /// Starts a read replica with these additional flags, and returns its index once it serves.
    pub async fn add_replica(&mut self, flags: &[&str]) -> usize {
        let seeds = format!("--join-seeds={}", self.members[0].peer_url());
        let index = self.joining_member("replica");
        let replica = &mut self.members[index];
        let flags = ["--replica", &seeds].into_iter().chain(flags.iter().copied());
        replica.flags_mut().extra.extend(flags.map(str::to_owned));
        replica.start();
        replica.ready().await;
        index
    }

    /// Sets one member's `--initial-cluster` to the `listed` members.
    pub fn set_initial_cluster(&mut self, member: usize, listed: &[usize]) {
        let chosen = listed.iter().map(|&index| &self.members[index]);
        let value = initial_cluster(chosen);
        self.members[member].flags_mut().initial_cluster = value;
    }

    async fn leader_now(&self) -> Option<usize> {
        let mut leader = None;
        let mut ids = Vec::new();
        for member in &self.members {
            if member.pid().is_none() {
                ids.push(None);
                continue;
            }
            let client = member.client().with_timeout(Duration::from_secs(1));
            let status = client.status(pb::Empty {}).await.ok()?;
            ids.push(status.header.map(|header| header.member_id));
            if status.leader == 0 || leader.is_some_and(|known| known != status.leader) {
                return None;
            }
            leader = Some(status.leader);
        }
        ids.iter().position(|&id| id == leader)
    }
}

fn initial_cluster<'a>(members: impl IntoIterator<Item = &'a Member>) -> String {
    let entries: Vec<String> = members
        .into_iter()
        .map(|member| format!("{}={}", member.name(), member.peer_url()))
        .collect();
    entries.join(",")
}
