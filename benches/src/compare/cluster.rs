//! A cluster on loopback whose members all run the same server program.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ::client::Credentials;
use anyhow::{Context as _, Result, bail};

use crate::compare::distance::Forwarder;
use crate::compare::member::{LARGE_QUOTA, Member, free_ports};
use crate::compare::options::Bench;
use crate::compare::processes::Processes;
use crate::compare::security::{PREFIX, Security, USER};
use crate::compare::server::Server;
use crate::compare::{client, container};
use crate::load::Workload;
use crate::process::{self, Memory, Usage};

/// The time allowed from start to healthy, even for a member that receives many gigabytes.
const HEALTHY_MAX: Duration = Duration::from_secs(900);

/// The delay after resuming, so that the members exchange heartbeats again before anything is measured.
const SETTLE: Duration = Duration::from_millis(500);

/// A cluster is idle after a period in which its members used at most this much CPU time each, on average.
const IDLE_PERIOD: Duration = Duration::from_millis(500);
const IDLE_CPU_MAX: Duration = Duration::from_millis(20);
const IDLE_PERIODS_MAX: usize = 60;

/// For large stores: settings with which three members fit in memory.
const LARGE_OURS: &str = "--value-cache-bytes=536870912";
const LARGE_ETCD: &str = "--snapshot-count=2000";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Setup {
    Plain,
    /// mTLS, authentication, Quorate's audit log and distance between the members.
    Production,
}

/// Members, their processes and their data. Dropping it kills the processes.
pub struct Cluster {
    /// The server program that the members run.
    pub server: Server,
    /// The credentials for the benchmark's own requests, such as compactions.
    pub root: Credentials,
    /// `None` in a plain cluster.
    security: Option<Security>,
    members: Vec<Member>,
    processes: Processes,
    sync_delay: Duration,
    _forwarders: Vec<Forwarder>,
}

impl Cluster {
    /// Starts an empty plain cluster in a fresh directory and waits until it is healthy. Also returns how long that took.
    ///
    /// # Errors
    /// When a member cannot be started or does not become healthy.
    pub fn start(bench: &Bench, server: &Server, members: usize) -> Result<(Self, Duration)> {
        let mut cluster = Self::new(bench, server, members, Setup::Plain)?;
        let took = cluster.start_members()?;
        Ok((cluster, took))
    }

    /// Starts one empty plain member, each of whose fsyncs takes `sync_delay` longer.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_on_slow_disk(
        bench: &Bench,
        server: &Server,
        sync_delay: Duration,
    ) -> Result<Self> {
        let mut cluster = Self::new(bench, server, 1, Setup::Plain)?;
        cluster.sync_delay = sync_delay;
        cluster.start_with(&[], None)
    }

    /// Starts one empty member in the production set-up, even if `--plain` is given.
    ///
    /// # Errors
    /// As [`start_for_load`](Self::start_for_load).
    pub fn start_secure(bench: &Bench, server: &Server) -> Result<Self> {
        Self::new(bench, server, 1, Setup::Production)?.start_with(&[], None)
    }

    /// The flags with which curl connects as root.
    pub fn curl_flags(&self) -> Vec<PathBuf> {
        self.security.as_ref().map(Security::curl_flags).unwrap_or_default()
    }

    /// Starts an empty plain cluster that will hold gigabytes.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_large(bench: &Bench, server: &Server, members: usize) -> Result<Self> {
        let mut cluster = Self::new(bench, server, members, Setup::Plain)?;
        let memory = if server.kind.is_etcd() { LARGE_ETCD } else { LARGE_OURS };
        for member in &mut cluster.members {
            member.arguments.extend([LARGE_QUOTA, memory].map(str::to_owned));
        }
        cluster.start_members()?;
        Ok(cluster)
    }

    /// Starts an empty cluster for the load cases: in the production set-up, unless `--plain` is given.
    ///
    /// # Errors
    /// As [`start`](Self::start), and when authentication cannot be enabled.
    pub fn start_for_load(bench: &Bench, server: &Server, members: usize) -> Result<Self> {
        Self::start_for_load_with(bench, server, members, &[], None)
    }

    /// As [`start_for_load`](Self::start_for_load), with additional flags and a memory limit for every member.
    ///
    /// # Errors
    /// As [`start_for_load`](Self::start_for_load).
    pub fn start_for_load_with(
        bench: &Bench,
        server: &Server,
        members: usize,
        flags: &[&str],
        memory_mib: Option<u64>,
    ) -> Result<Self> {
        let setup = if bench.options.plain { Setup::Plain } else { Setup::Production };
        Self::new(bench, server, members, setup)?.start_with(flags, memory_mib)
    }

    /// Starts an empty plain cluster, with additional flags and a memory limit for every member.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_limited(
        bench: &Bench,
        server: &Server,
        members: usize,
        flags: &[&str],
        memory_mib: u64,
    ) -> Result<Self> {
        Self::new(bench, server, members, Setup::Plain)?.start_with(flags, Some(memory_mib))
    }

    fn start_with(mut self, flags: &[&str], memory_mib: Option<u64>) -> Result<Self> {
        for member in &mut self.members {
            member.arguments.extend(flags.iter().copied().map(str::to_owned));
            member.memory_mib = memory_mib;
        }
        if memory_mib.is_some() {
            container::prepare()?;
        }
        self.start_members()?;
        if let Some(security) = &self.security {
            security.enable_authentication(&self.endpoints()?[0])?;
        }
        Ok(self)
    }

    fn new(bench: &Bench, server: &Server, members: usize, setup: Setup) -> Result<Self> {
        let directory = tempfile::Builder::new().prefix("cluster-").tempdir_in(&bench.directory)?;
        let directory = directory.keep(); // removed with the whole working directory
        let ports = free_ports(3 * members)?;
        let [client_ports, listen_ports, forwarder_ports] =
            [0, 1, 2].map(|part| &ports[part * members..][..members]);
        let (scheme, round_trip_ms) = match setup {
            Setup::Plain => ("http", bench.options.plain_round_trip_ms()),
            Setup::Production => ("https", bench.options.load_round_trip_ms()),
        };
        let round_trip = Duration::from_millis(round_trip_ms);
        let peer_ports = if round_trip.is_zero() { listen_ports } else { forwarder_ports };
        let peers = peer_ports.iter().copied().zip(listen_ports.iter().copied());
        let forwarded = peers.clone().filter(|(from, to)| from != to);
        let forwarders = forwarded.map(|(from, to)| Forwarder::start(from, to, round_trip));
        let _forwarders = forwarders.collect::<Result<_, _>>()?;
        let names = (1..=members).map(|number| format!("m{number}"));
        let initial: Vec<String> = names
            .clone()
            .zip(peer_ports)
            .map(|(name, port)| format!("{name}={scheme}://127.0.0.1:{port}"))
            .collect();
        // A member logs why it sheds its clients as a warning.
        let log_level = if bench.options.busy_threads > 0 { "warn" } else { "error" };
        let members = names
            .zip(client_ports.iter().zip(peers))
            .map(|(name, (&client, peer))| {
                Member::new(&directory, &name, scheme, client, peer, &initial.join(","), log_level)
            })
            .collect();
        let (server, processes) = (server.clone(), bench.processes.clone());
        let sync_delay = Duration::from_millis(bench.options.fsync_ms);
        let (root, security) = (Credentials::default(), None);
        let mut cluster =
            Self { server, root, security, members, processes, sync_delay, _forwarders };
        if setup == Setup::Production {
            cluster.secure(Security::create(&directory)?)?;
        }
        Ok(cluster)
    }

    fn secure(&mut self, security: Security) -> Result<()> {
        for member in &mut self.members {
            member.arguments.extend(security.member_flags());
            if !self.server.kind.is_etcd() {
                member.add_audit_log();
            }
        }
        self.root = security.root()?;
        self.security = Some(security);
        Ok(())
    }

    /// Whether the cluster has the production set-up, in which turns also compact.
    pub fn is_production(&self) -> bool {
        self.security.is_some()
    }

    /// Moves a workload below its user's prefix and logs in, unless the cluster is plain. Call it for each turn: a
    /// token can expire while the cluster is paused.
    ///
    /// # Errors
    /// When the login fails.
    pub fn authorize(&self, mut workload: Workload) -> Result<Workload> {
        if !self.is_production() {
            return Ok(workload);
        }
        workload.keyspace.prefix.insert_str(0, PREFIX);
        workload.keyspace.key_bytes += PREFIX.len();
        workload.credentials = self.log_in(USER, &workload.endpoints[0])?;
        Ok(workload)
    }

    /// The credentials of `user` with a new token, or empty credentials in a plain cluster.
    ///
    /// # Errors
    /// When the login fails.
    pub fn log_in(&self, user: &str, endpoint: &str) -> Result<Credentials> {
        let Some(security) = &self.security else { return Ok(Credentials::default()) };
        let credentials = security.log_in(user, endpoint)?;
        // After a linearizable read, a member knows the token.
        self.wait_healthy()?;
        Ok(credentials)
    }

    /// The client endpoints, the leader's first, so that a load with few connections goes to the leader.
    ///
    /// # Errors
    /// When no member leads.
    pub fn endpoints(&self) -> Result<Vec<String>> {
        let mut endpoints = self.all_endpoints();
        let leader = client::leader(&endpoints, &self.root)?;
        endpoints.rotate_left(leader);
        Ok(endpoints)
    }

    /// Starts all stopped members, and returns the time until the cluster was healthy.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub fn start_members(&mut self) -> Result<Duration> {
        let started = Instant::now();
        for member in self.members.iter_mut().filter(|member| member.pid.is_none()) {
            member.pid = Some(member.spawn(&self.server, &self.processes, self.sync_delay)?);
        }
        self.wait_healthy()?;
        Ok(started.elapsed())
    }

    /// The settings of a member that joins as a replica, and the forwarder that puts it `round_trip` away.
    ///
    /// # Errors
    /// When no port is free.
    pub fn replica(&self, round_trip: Duration) -> Result<(Member, Forwarder)> {
        let (first, ports) = (&self.members[0], free_ports(3)?);
        let directory = first.directory.parent().expect("the cluster's directory");
        let scheme = if self.is_production() { "https" } else { "http" };
        let (peer, initial) =
            ((ports[1], ports[2]), format!("r={scheme}://127.0.0.1:{}", ports[1]));
        let mut member = Member::new(directory, "r", scheme, ports[0], peer, &initial, "error");
        member.arguments.extend(["--replica".into(), format!("--join-seeds={}", first.peer_url)]);
        member.arguments.extend(self.security.iter().flat_map(Security::member_flags));
        Ok((member, Forwarder::start(ports[1], ports[2], round_trip)?))
    }

    /// Restarts the members with an audit log each, beside their data directories.
    ///
    /// # Errors
    /// When a member does not stop or does not become healthy.
    pub fn enable_audit_log(&mut self) -> Result<()> {
        self.stop_members()?;
        for member in &mut self.members {
            member.add_audit_log();
        }
        self.start_members().map(drop)
    }

    /// Stops all members with SIGTERM, keeping their data.
    ///
    /// # Errors
    /// When a member does not exit in time.
    pub fn stop_members(&mut self) -> Result<()> {
        for pid in self.members.iter_mut().filter_map(|member| member.pid.take()) {
            self.processes.terminate(pid)?;
        }
        Ok(())
    }

    /// Returns a closure that kills the member with this endpoint; call [`start_members`](Self::start_members)
    /// afterwards.
    ///
    /// # Errors
    /// When no running member has this endpoint.
    pub fn killer(&mut self, endpoint: &str) -> Result<impl FnOnce() + use<>> {
        let member = self.members.iter_mut().find(|member| member.endpoint == endpoint);
        let pid = member.and_then(|member| member.pid.take()).context("no such member")?;
        let processes = self.processes.clone();
        Ok(move || processes.kill(pid))
    }

    /// Kills the member with this endpoint and deletes its data.
    ///
    /// # Errors
    /// When no running member has this endpoint.
    pub fn destroy(&mut self, endpoint: &str) -> Result<()> {
        self.killer(endpoint)?();
        Ok(fs::remove_dir_all(self.directory(endpoint)?)?)
    }

    /// Replaces a destroyed member in the membership through the member at `through`. [`Self::start_members`] then
    /// starts the new one.
    ///
    /// # Errors
    /// When the cluster refuses.
    pub fn readmit(&mut self, endpoint: &str, through: &str) -> Result<()> {
        let member = self.members.iter_mut().find(|member| member.endpoint == endpoint);
        let member = member.context("no such member")?;
        for argument in member.arguments.iter_mut().filter(|argument| *argument == "new") {
            "existing".clone_into(argument);
        }
        client::replace_member(through, &self.root, &member.peer_url)
    }

    /// The data directory of the member with this endpoint.
    ///
    /// # Errors
    /// When there is no such member.
    pub fn directory(&self, endpoint: &str) -> Result<PathBuf> {
        Ok(self.member(endpoint)?.directory.clone())
    }

    /// Memory of the member with this endpoint.
    ///
    /// # Errors
    /// When it does not run.
    pub fn memory_of(&self, endpoint: &str) -> Result<Memory> {
        process::memory(&self.member(endpoint)?.pid.context("the member is stopped")?.to_string())
    }

    /// The lines of the members' logs that contain `text`, each after its member's name.
    ///
    /// # Errors
    /// When a log cannot be read.
    pub fn log_lines_with(&self, text: &str) -> Result<Vec<String>> {
        let mut found = Vec::new();
        for member in &self.members {
            let (name, log) = (&member.arguments[1], fs::read_to_string(member.log())?);
            let lines = log.lines().filter(|line| line.contains(text));
            found.extend(lines.map(|line| format!("{name}: {line}")));
        }
        Ok(found)
    }

    fn member(&self, endpoint: &str) -> Result<&Member> {
        self.members.iter().find(|member| member.endpoint == endpoint).context("no such member")
    }

    /// Suspends all members with SIGSTOP.
    pub fn pause(&self) {
        self.pids().for_each(|pid| self.processes.pause(pid));
    }

    /// Resumes all members, and waits until the cluster is healthy and has settled.
    ///
    /// # Errors
    /// When it does not become healthy.
    pub fn resume(&self) -> Result<()> {
        self.pids().for_each(|pid| self.processes.resume(pid));
        self.wait_healthy()?;
        std::thread::sleep(SETTLE);
        Ok(())
    }

    /// Waits until the members have finished their deferred work: for 1 s at least, and about 30 s at most.
    ///
    /// # Errors
    /// When a member's process has exited.
    pub fn wait_until_idle(&self) -> Result<()> {
        std::thread::sleep(IDLE_PERIOD);
        for _ in 0..IDLE_PERIODS_MAX {
            let before = self.usage()?;
            std::thread::sleep(IDLE_PERIOD);
            if (self.usage()? - before).cpu <= IDLE_CPU_MAX * self.members.len() as u32 {
                break;
            }
        }
        Ok(())
    }

    /// The total CPU time of all members since they started.
    ///
    /// # Errors
    /// When a member's process has exited.
    pub fn usage(&self) -> Result<Usage> {
        self.pids()
            .try_fold(Usage::default(), |sum, pid| Ok(sum + process::usage(&pid.to_string())?))
    }

    /// Memory of all members.
    ///
    /// # Errors
    /// When a member's process has exited.
    pub fn memory(&self) -> Result<Memory> {
        self.pids()
            .try_fold(Memory::default(), |sum, pid| Ok(sum + process::memory(&pid.to_string())?))
    }

    /// The allocated disk space of all members' data directories, in bytes.
    ///
    /// # Errors
    /// When a directory cannot be read.
    pub fn disk_bytes(&self) -> Result<u64> {
        self.members.iter().try_fold(0, |sum, member| Ok(sum + disk_bytes(&member.directory)?))
    }

    /// The client endpoints of m1, m2 and so on.
    pub fn all_endpoints(&self) -> Vec<String> {
        self.members.iter().map(|member| member.endpoint.clone()).collect()
    }

    fn pids(&self) -> impl Iterator<Item = u32> {
        self.members.iter().filter_map(|member| member.pid)
    }

    fn wait_healthy(&self) -> Result<()> {
        client::wait_healthy(&self.all_endpoints(), &self.root, HEALTHY_MAX, &|| self.check_alive())
            .with_context(|| format!("{} did not become healthy", self.server.kind.label()))
    }

    /// Checks that no member has exited.
    ///
    /// # Errors
    /// When a member has exited; the message has its last log lines.
    pub fn check_alive(&self) -> Result<()> {
        for member in &self.members {
            if member.pid.is_some_and(|pid| !self.processes.alive(pid)) {
                let log = fs::read_to_string(member.log()).unwrap_or_default();
                let last: Vec<&str> = log.lines().rev().take(5).collect();
                bail!(
                    "{} exited; its last log lines, newest first:\n{}",
                    member.arguments[1],
                    last.join("\n")
                );
            }
        }
        Ok(())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // A server that is instrumented for PGO writes its profile only when it exits normally.
        if std::env::var_os("LLVM_PROFILE_FILE").is_some() {
            self.pids().for_each(|pid| self.processes.resume(pid));
            let _ = self.stop_members(); // the rest is killed below
        }
        self.pids().for_each(|pid| self.processes.kill(pid));
        for member in &self.members {
            let _ = fs::remove_dir_all(&member.directory); // else with the working directory
        }
    }
}

/// As du(1) counts: blocks that are allocated, so a hole in a file is free.
fn disk_bytes(path: &Path) -> Result<u64> {
    use std::os::unix::fs::MetadataExt as _;
    /// The unit of stat(2)'s block count, regardless of the file system's block size.
    const BLOCK_BYTES: u64 = 512;
    let mut bytes = 0;
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let Ok(metadata) = entry.metadata() else { continue }; // renamed meanwhile
        bytes += if metadata.is_dir() {
            disk_bytes(&entry.path())?
        } else {
            metadata.blocks() * BLOCK_BYTES
        };
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_usage_includes_subdirectories_and_excludes_sparse_holes() {
        let directory = tempfile::tempdir().unwrap();
        let below = directory.path().join("wal");
        fs::create_dir(&below).unwrap();
        fs::write(below.join("segment"), vec![1; 100_000]).unwrap();
        fs::File::create(directory.path().join("hole")).unwrap().set_len(1 << 30).unwrap();
        let bytes = disk_bytes(directory.path()).unwrap();
        assert!((100_000..1_000_000).contains(&bytes), "{bytes}");
    }
}
