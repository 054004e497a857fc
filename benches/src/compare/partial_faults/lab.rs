//! Three members on hosts of their own, with one network for clients and one for peers.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::Result;

use super::host::{Host, Process};
use super::row::Disk;

/// The ports are fixed, because each member has its own network namespace.
const CLIENT_PORT: u16 = 2379;
pub const PEER_PORT: u16 = 2380;

/// The hosts. The members' processes are separate, so that a fault can be prepared before they start.
pub struct Lab {
    /// The members' hosts.
    pub members: Vec<MemberHost>,
    /// Has the bridges of both networks, and runs the clients. Member N's peer link ends here as `peerN`.
    pub switch: Host,
}

/// A member's host, with the interfaces `client` and `peer`.
pub struct MemberHost {
    /// 1 to 3.
    pub number: usize,
    /// The member's namespaces.
    pub host: Host,
    /// The parent of both disks.
    pub directory: PathBuf,
}

impl Lab {
    /// Creates the hosts, with their data below `directory`.
    ///
    /// # Errors
    /// When a namespace or a link cannot be created.
    pub fn create(directory: &Path) -> Result<Self> {
        let switch = Host::create()?;
        switch.script(
            "ip link add clients up type bridge; ip address add 10.77.0.1/24 dev clients
             ip link add peers up type bridge",
        )?;
        let members = (1..=3).map(|number| MemberHost::create(&switch, number, directory));
        Ok(Self { members: members.collect::<Result<_>>()?, switch })
    }

    /// The client endpoints, in the order of `members`.
    pub fn endpoints(&self) -> Vec<String> {
        self.members.iter().map(MemberHost::endpoint).collect()
    }

    /// Starts `member` of a new cluster. All servers get the same flags.
    ///
    /// # Errors
    /// When the process cannot be started.
    pub fn start(&self, member: &MemberHost, program: &Path, log: File) -> Result<Process> {
        let entry = |peer: &MemberHost| format!("m{}={}", peer.number, peer.peer_url());
        let initial_cluster: Vec<_> = self.members.iter().map(entry).collect();
        let mut command = member.host.command(program);
        command.args(["--name", &format!("m{}", member.number)]);
        command.arg("--data-dir").arg(member.disk(Disk::Database).join("data"));
        command.arg("--wal-dir").arg(member.disk(Disk::Log).join("wal"));
        for flag in ["--listen-client-urls", "--advertise-client-urls"] {
            command.args([flag, &format!("http://{}", member.endpoint())]);
        }
        for flag in ["--listen-peer-urls", "--initial-advertise-peer-urls"] {
            command.args([flag, &member.peer_url()]);
        }
        command.args(["--initial-cluster", &initial_cluster.join(",")]);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        Ok(Process(command.spawn()?))
    }
}

impl MemberHost {
    fn create(switch: &Host, number: usize, parent: &Path) -> Result<Self> {
        let directory = parent.join(format!("m{number}"));
        let member = Self { number, host: Host::create()?, directory };
        for disk in [Disk::Log, Disk::Database] {
            fs::create_dir_all(member.disk(disk))?;
        }
        let pid = member.host.pid();
        for (link, address) in [("client", member.client_ip()), ("peer", member.peer_ip())] {
            switch.script(&format!(
                "ip link add {link}{number} up master {link}s type veth peer name {link} netns {pid}"
            ))?;
            let configure =
                format!("ip address add {address}/24 dev {link}; ip link set {link} up");
            member.host.script(&configure)?;
        }
        Ok(member)
    }

    /// The directory that stands for `disk`. A fault mounts a file system there.
    pub fn disk(&self, disk: Disk) -> PathBuf {
        self.directory.join(disk.name())
    }

    /// `host:port` for clients.
    pub fn endpoint(&self) -> String {
        format!("{}:{CLIENT_PORT}", self.client_ip())
    }

    /// The address of the interface `peer`.
    pub fn peer_ip(&self) -> String {
        format!("10.77.1.1{}", self.number)
    }

    fn client_ip(&self) -> String {
        format!("10.77.0.1{}", self.number)
    }

    fn peer_url(&self) -> String {
        format!("http://{}:{PEER_PORT}", self.peer_ip())
    }
}
