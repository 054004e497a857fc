//! One row on one server: a new cluster, its clients, and the fault.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use ::client::Credentials;
use anyhow::{Context as _, Result};

use super::host::Process;
use super::lab::{Lab, MemberHost};
use super::result::{Health, TrialResult};
use super::row::{Fault, RECURRENCE_PERIOD, Role, Row};
use super::workload::{History, Workload};
use super::{disks, links};
use crate::compare::client;
use crate::compare::options::Bench;
use crate::compare::server::Server;

/// The time allowed from start to healthy.
const HEALTHY_MAX: Duration = Duration::from_secs(60);

/// The clients make calls this long before the fault, so that all connections exist and have been used.
const WARM_UP: Duration = Duration::from_secs(3);

/// A slow disk completes its writes only this often.
const SLOW_WRITE: Duration = Duration::from_secs(1);

/// The cycle of a member with little CPU time. It is shorter than an election timeout, so that a leader can keep its
/// role.
const CPU_RUNNING: Duration = Duration::from_millis(10);
const CPU_STOPPED: Duration = Duration::from_millis(490);

/// Each pause of a volume. It is as long as the timeout of a call.
const VOLUME_PAUSE: Duration = Duration::from_secs(5);

/// Each outage of a blinking network: longer than an election, and shorter than the timeout of a call.
const BLINK: Duration = Duration::from_secs(4);

/// How often a hung disk checks whether the trial is over.
const POLL: Duration = Duration::from_millis(100);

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
    /// The compiled `client.go`.
    pub go_client: &'a Path,
    /// A directory for the logs, which is kept after the run.
    pub logs: PathBuf,
}

impl Trial<'_> {
    /// Runs the trial. The calling thread stays in the trial's network, so it must have no other work.
    ///
    /// # Errors
    /// When the cluster or the fault cannot be set up. Failed calls are not an error.
    pub fn run(&self) -> Result<TrialResult> {
        fs::create_dir_all(&self.logs)?;
        let directory = tempfile::tempdir_in(&self.bench.directory)?;
        let lab = Lab::create(directory.path())?;
        lab.switch.join_network()?;
        let mut processes = self.start_members(&lab)?;
        let endpoints = lab.endpoints();
        let mut workload = self.warm_up(&lab)?;

        let leader = client::leader(&endpoints, &Credentials::default())?;
        let index = match self.row.role {
            Role::Leader => leader,
            Role::Follower => (leader + 1) % endpoints.len(),
        };
        let faulty = &lab.members[index];
        let length = self.length();
        let began_at = Instant::now();
        let (history, mut health) = thread::scope(|scope| {
            let observer = scope.spawn(|| {
                workload.run_for(length)?;
                // Health is requested last, because the check could help the member to notice its fault.
                anyhow::Ok((workload.finish()?, self.health(faulty)))
            });
            self.inject(&lab, faulty, &processes[index], || observer.is_finished())?;
            observer.join().expect("the thread does not panic")
        })?;
        if processes[index].0.try_wait()?.is_some() {
            health = Health::Exited;
        }
        self.log_failures(faulty, began_at, &history)?;
        TrialResult::new(began_at, length, &history, index, health)
    }

    fn length(&self) -> Duration {
        self.row.fault.length(self.bench.options.fault_seconds)
    }

    fn warm_up(&self, lab: &Lab) -> Result<Workload> {
        let value_bytes = self.row.fault.value_bytes();
        let mut workload =
            Workload::start(lab, self.go_client, value_bytes, |name| self.log(name))?;
        if self.row.fault == Fault::IdleFirewall {
            workload.run_for(WARM_UP)?;
            thread::sleep(links::FIREWALL_IDLE_MAX * 2);
            // Earlier renewals would keep the connections between the members in use.
            workload.hold_leases()?;
        } else {
            workload.hold_leases()?;
            workload.run_for(WARM_UP)?;
        }
        Ok(workload)
    }

    fn start_members(&self, lab: &Lab) -> Result<Vec<Process>> {
        // Any member may become the leader, so all are prepared for the fault.
        for member in &lab.members {
            match self.row.fault {
                Fault::HungDisk(disk) | Fault::SlowDisk(disk) => disks::mount_ext4(member, disk)?,
                Fault::FullDisk(disk) => disks::mount_tmpfs(member, disk)?,
                Fault::IdleFirewall => links::forget_idle_connections(member)?,
                Fault::PausingVolume => disks::mount_volume(member)?,
                Fault::MtuBlackHole | Fault::LossyLink => {
                    links::disable_segmentation_offload(member)?
                }
                _ => {}
            }
        }
        let mut processes = Vec::new();
        for member in &lab.members {
            let log = self.log(&format!("m{}", member.number))?;
            processes.push(lab.start(member, &self.server.program, log)?);
        }
        client::wait_healthy(&lab.endpoints(), &Credentials::default(), HEALTHY_MAX, &|| Ok(()))?;
        if let Fault::FullDisk(disk) = self.row.fault {
            for (member, process) in lab.members.iter().zip(&processes) {
                let _stopped = process.stop()?;
                disks::release_preallocated_space(member, disk)?;
            }
            client::wait_healthy(&lab.endpoints(), &Credentials::default(), HEALTHY_MAX, &|| {
                Ok(())
            })?;
        }
        Ok(processes)
    }

    /// Starts the fault. Some faults need this thread to keep them going until `is_over`; the rest end with the lab.
    fn inject(
        &self,
        lab: &Lab,
        faulty: &MemberHost,
        process: &Process,
        is_over: impl Fn() -> bool,
    ) -> Result<()> {
        match self.row.fault {
            Fault::HungDisk(disk) => {
                let _frozen = disks::freeze(faulty, disk)?;
                while !is_over() {
                    thread::sleep(POLL);
                }
            }
            Fault::SlowDisk(disk) => {
                while !is_over() {
                    let _frozen = disks::freeze(faulty, disk)?;
                    thread::sleep(SLOW_WRITE);
                }
            }
            Fault::LittleCpu => {
                while !is_over() {
                    let stopped = process.stop()?;
                    thread::sleep(CPU_STOPPED);
                    drop(stopped);
                    thread::sleep(CPU_RUNNING);
                }
            }
            Fault::PausingVolume => self.recur(VOLUME_PAUSE, || disks::pause_volume(faulty))?,
            Fault::BlinkingNetwork => self.recur(BLINK, || links::cut_all(lab))?,
            Fault::MtuBlackHole => links::drop_large_packets(lab, faulty)?,
            Fault::LossyLink => links::drop_random_packets(lab, faulty)?,
            Fault::FullDisk(disk) => disks::fill(faulty, disk)?,
            Fault::NoInbound => links::block_inbound(faulty)?,
            Fault::NoOutbound => links::block_outbound(lab, faulty)?,
            Fault::CutOff => links::cut_off(lab, faulty)?,
            Fault::SlowLink => links::slow_down(lab, faulty)?,
            Fault::DeadConnections => links::kill_connections(lab, faulty)?,
            Fault::IdleFirewall => {} // in place since the start
        }
        Ok(())
    }

    /// Calls `begin` for each episode of the fault, and drops the guard that it returns `duration` after the episode was
    /// due. `begin` can take long on a busy machine, and the fault is already in effect for part of that time.
    fn recur<G>(&self, duration: Duration, begin: impl Fn() -> Result<G>) -> Result<()> {
        let first_at = Instant::now();
        for episode in 0..self.row.fault.episodes(self.length()) {
            let due_at = first_at + RECURRENCE_PERIOD * episode;
            thread::sleep(due_at.saturating_duration_since(Instant::now()));
            let _guard = begin()?;
            thread::sleep((due_at + duration).saturating_duration_since(Instant::now()));
        }
        Ok(())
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
        history: &History,
    ) -> Result<()> {
        let mut log = self.log("failures")?;
        let began_unix_s = (UNIX_EPOCH.elapsed()? - began_at.elapsed()).as_secs_f64();
        writeln!(log, "the fault of m{} began at Unix time {began_unix_s:.3}", faulty.number)?;
        let mut clients = vec![("all".to_owned(), &history.all_endpoints)];
        for (index, events) in history.one_endpoint.iter().enumerate() {
            clients.push((format!("m{}", index + 1), events));
        }
        for (name, events) in clients {
            for event in events {
                if let Some(error) = &event.error {
                    let after_s = event.at.saturating_duration_since(began_at).as_secs_f64();
                    writeln!(log, "client-{name} {after_s:.2} s: {:?}: {error}", event.kind)?;
                }
            }
        }
        Ok(())
    }

    fn log(&self, name: &str) -> Result<File> {
        let path = self.logs.join(format!("{name}.log"));
        File::create(&path).with_context(|| format!("cannot create {}", path.display()))
    }
}
