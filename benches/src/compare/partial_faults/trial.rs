//! One row on one server: a new cluster, a client that writes, and the fault.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Context as _, Result, ensure};
use rustix::process::Pid;

use super::host::{Guard, Process};
use super::lab::{Lab, MemberHost};
use super::result::{Health, TrialResult};
use super::row::{Fault, Role, Row};
use super::throttle::Throttle;
use super::writer::{PutResult, Writer};
use super::{disks, links};
use crate::compare::options::Bench;
use crate::compare::server::Server;
use crate::compare::{client, slow_disk};

/// The time allowed from start to healthy.
const HEALTHY_MAX: Duration = Duration::from_secs(60);

/// The client writes this long before the fault, so that all connections exist and have been used.
const WARM_UP: Duration = Duration::from_secs(3);

/// Added to each fsync of a slow disk.
const SLOW_SYNC: Duration = Duration::from_secs(1);

/// The timeout of the health request. etcd gives up its own check after 7 s.
const HEALTH_MAX: Duration = Duration::from_secs(8);

/// What a trial needs.
pub struct Trial<'a> {
    /// The options and the working directory.
    pub bench: &'a Bench,
    /// The server that the members run.
    pub server: &'a Server,
    /// The fault and its member.
    pub row: Row,
    /// The compiled `writer.go`.
    pub writer: &'a Path,
    /// A directory for the logs, which is kept after the run.
    pub logs: PathBuf,
}

/// What keeps a fault going. The faults without an entry here end with their namespaces.
#[derive(Default)]
struct ActiveFault {
    freeze: Option<Guard>,
    strace: Option<Process>,
    throttle: Option<Throttle>,
}

impl Trial<'_> {
    /// Runs the trial. The calling thread stays in the trial's network, so it must have no other work.
    ///
    /// # Errors
    /// When the cluster or the fault cannot be set up. Failed writes are not an error.
    pub fn run(&self) -> Result<TrialResult> {
        if matches!(self.row.fault, Fault::SlowDisk(_)) {
            return slow_disk::without_direct_io(|| Ok(self.measure()))?;
        }
        self.measure()
    }

    fn measure(&self) -> Result<TrialResult> {
        fs::create_dir_all(&self.logs)?;
        let directory = tempfile::tempdir_in(&self.bench.directory)?;
        let lab = Lab::create(directory.path())?;
        lab.switch.join_network()?;
        let mut processes = self.start_members(&lab)?;
        let endpoints = lab.endpoints();
        let mut writer = Writer::start(&lab.switch, self.writer, &endpoints, self.log("client")?)?;
        writer.write_for(WARM_UP)?;
        if self.row.fault == Fault::IdleFirewall {
            thread::sleep(links::FIREWALL_IDLE_MAX * 2);
        }

        let leader = client::leader(&endpoints)?;
        let index = match self.row.role {
            Role::Leader => leader,
            Role::Follower => (leader + 1) % endpoints.len(),
        };
        let (faulty, pid) = (&lab.members[index], processes[index].pid());
        // Injecting takes a moment, during which the client must go on.
        let length = Duration::from_secs(self.bench.options.fault_seconds);
        let began_at = Instant::now();
        let writing =
            thread::spawn(move || writer.write_for(length).and_then(|()| writer.finish()));
        let mut fault = self.inject(&lab, faulty, pid)?;
        let puts = writing.join().expect("the thread does not panic")?;
        // Asked only now, because a health check could help the member to notice its fault.
        let mut health = self.health(faulty);
        if let Some(strace) = &mut fault.strace {
            ensure!(strace.0.try_wait()?.is_none(), "strace has exited: see strace.log");
        }
        drop(fault);
        if processes[index].0.try_wait()?.is_some() {
            health = Health::Exited;
        }
        self.log_failures(faulty, began_at, &puts)?;
        TrialResult::new(began_at, length, &puts, health)
    }

    fn start_members(&self, lab: &Lab) -> Result<Vec<Process>> {
        // Any member may become the leader, so all are prepared for the fault.
        for member in &lab.members {
            match self.row.fault {
                Fault::HungDisk(disk) => disks::mount_ext4(member, disk)?,
                Fault::FullDisk(disk) => disks::mount_tmpfs(member, disk)?,
                Fault::IdleFirewall => links::forget_idle_connections(member)?,
                _ => {}
            }
        }
        let mut processes = Vec::new();
        for member in &lab.members {
            let log = self.log(&format!("m{}", member.number))?;
            processes.push(lab.start(member, &self.server.program, log)?);
        }
        client::wait_healthy(&lab.endpoints(), HEALTHY_MAX, &|| Ok(()))?;
        if let Fault::FullDisk(disk) = self.row.fault {
            for (member, process) in lab.members.iter().zip(&processes) {
                process.stopped_during(|| disks::release_preallocated_space(member, disk))?;
            }
            client::wait_healthy(&lab.endpoints(), HEALTHY_MAX, &|| Ok(()))?;
        }
        Ok(processes)
    }

    fn inject(&self, lab: &Lab, faulty: &MemberHost, pid: Pid) -> Result<ActiveFault> {
        let mut active = ActiveFault::default();
        match self.row.fault {
            Fault::HungDisk(disk) => active.freeze = Some(disks::hang(faulty, disk)?),
            Fault::SlowDisk(disk) => {
                let log = self.log("strace")?;
                active.strace = Some(disks::slow_down(faulty, disk, pid, SLOW_SYNC, log)?);
            }
            Fault::FullDisk(disk) => disks::fill(faulty, disk)?,
            Fault::NoInbound => links::block_inbound(faulty)?,
            Fault::NoOutbound => links::block_outbound(lab, faulty)?,
            Fault::CutOff => links::cut_off(lab, faulty)?,
            Fault::SlowLink => links::slow_down(lab, faulty)?,
            Fault::DeadConnections => links::kill_connections(lab, faulty)?,
            Fault::IdleFirewall => {} // in place since the start
            Fault::LittleCpu => active.throttle = Some(Throttle::start(pid)),
        }
        Ok(active)
    }

    fn health(&self, member: &MemberHost) -> Health {
        let path = if self.server.kind.is_etcd() { "/health" } else { "/readyz" };
        match client::http_get(&member.endpoint(), path, HEALTH_MAX) {
            Ok((status, _body)) => Health::Status(status),
            Err(_) => Health::NoResponse,
        }
    }

    fn log_failures(
        &self,
        faulty: &MemberHost,
        began_at: Instant,
        puts: &[PutResult],
    ) -> Result<()> {
        let mut log = self.log("failures")?;
        let began_unix_s = (UNIX_EPOCH.elapsed()? - began_at.elapsed()).as_secs_f64();
        writeln!(log, "the fault of m{} began at Unix time {began_unix_s:.3}", faulty.number)?;
        for put in puts {
            if let Some(error) = &put.error {
                let after = put.ended_at.saturating_duration_since(began_at);
                writeln!(log, "{:.2} s: {error}", after.as_secs_f64())?;
            }
        }
        Ok(())
    }

    fn log(&self, name: &str) -> Result<File> {
        let path = self.logs.join(format!("{name}.log"));
        File::create(&path).with_context(|| format!("cannot create {}", path.display()))
    }
}
