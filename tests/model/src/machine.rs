//! Machines: a root directory, a loopback address and an init each.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use crate::disk::{self, Disk};
use crate::error::{Error, ErrorContext, Result};
use crate::init::control;
use crate::simulation::Simulation;
use crate::wire::Answer;

/// Timeout for the first response from a machine's init.
const INIT_WAIT: Duration = Duration::from_secs(20);
/// How long a machine's init may take to stop its services before it is killed.
const INIT_STOP_WAIT: Duration = Duration::from_secs(5);
/// A model reserves its network by binding this port on the network's last address.
const HOLD_PORT: u16 = 61_999;
/// Networks tried before giving up.
const NETWORKS_MAX: u32 = 20_000;
/// Addresses per network, shared by new machines and address changes.
const ADDRESSES_MAX: u32 = 253;

static MODELS: AtomicU32 = AtomicU32::new(0);

/// A network of 127.0.0.0/8 no other model uses.
#[derive(Debug)]
pub(crate) struct Network {
    base: [u8; 3],
    _hold: TcpListener,
    next: u32,
}

impl Network {
    /// Finds a free network and holds it until dropped.
    pub(crate) fn claim() -> Result<Self> {
        let first = std::process::id()
            .wrapping_mul(31)
            .wrapping_add(MODELS.fetch_add(1, Ordering::Relaxed));
        for number in 0..NETWORKS_MAX {
            let number = first.wrapping_add(number) % 60_000;
            let base = [127, byte(16 + number / 250), byte(2 + number % 250)];
            let address = Ipv4Addr::new(base[0], base[1], base[2], 254);
            if let Ok(hold) = TcpListener::bind((address, HOLD_PORT)) {
                return Ok(Self { base, _hold: hold, next: 1 });
            }
        }
        Err(Error::new("no free network in 127.0.0.0/8: stop other models first"))
    }

    /// Allocates an address that has never been used.
    pub(crate) fn address(&mut self) -> Result<Ipv4Addr> {
        if self.next > ADDRESSES_MAX {
            return Err(Error::new(
                "all 253 addresses of the model's network are used up: start a new model",
            ));
        }
        let last = byte(self.next);
        self.next += 1;
        Ok(Ipv4Addr::new(self.base[0], self.base[1], self.base[2], last))
    }
}

fn byte(number: u32) -> u8 {
    u8::try_from(number % 256).expect("a remainder of 256 fits a byte")
}

/// One machine. Its files remain when its units are removed.
#[derive(Debug)]
pub(crate) struct Machine {
    pub root: PathBuf,
    pub address: Ipv4Addr,
    /// Addresses in other network spaces, by the endpoint that is bound to the space.
    pub bindings: BTreeMap<String, Ipv4Addr>,
    /// Empty on a manual machine, and in a cloud without zones.
    pub zone: String,
    pub is_up: bool,
    disks: Vec<Disk>,
    init: Option<Child>,
    program: PathBuf,
    /// Runs the services in place of the init.
    simulation: Option<Arc<dyn Simulation>>,
}

impl Machine {
    /// Makes the root directory and starts the init.
    pub(crate) fn start(
        program: &Path,
        root: PathBuf,
        address: Ipv4Addr,
        simulation: Option<Arc<dyn Simulation>>,
    ) -> Result<Self> {
        for dir in [
            "etc/systemd/system",
            "usr/lib/sysusers.d",
            "usr/lib/tmpfiles.d",
            "var/lib",
            "run",
            "opt",
            "tmp",
        ] {
            std::fs::create_dir_all(root.join(dir)).at(root.display())?;
        }
        let (is_up, disks, init) = (false, Vec::new(), None);
        let mut machine = Self {
            root,
            address,
            bindings: BTreeMap::new(),
            zone: String::new(),
            is_up,
            disks,
            init,
            program: program.into(),
            simulation,
        };
        machine.power_on()?;
        Ok(machine)
    }

    /// Starts the init; it starts the enabled services and, a little later, mounts the disks. Waits
    /// until it answers.
    pub(crate) fn power_on(&mut self) -> Result<()> {
        if self.is_up {
            return Ok(());
        }
        let _ = std::fs::remove_dir_all(self.root.join("run"));
        std::fs::create_dir_all(self.root.join("run")).at(self.root.display())?;
        if let Some(simulation) = &self.simulation {
            self.is_up = true;
            crate::system::tmpfiles_at_boot(&self.root)?;
            simulation.set_machine(&self.root, self.address, true);
            return self.tell_disks();
        }
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.root.join("console"))
            .at("console")?;
        let child = Command::new(&self.program)
            .arg(&self.root)
            .arg(self.address.to_string())
            // Use a separate process group, so that Ctrl-C cannot kill the init and orphan its services. The init stops
            // them and exits when its standard input closes.
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(log.try_clone().at("console")?)
            .stderr(log)
            .spawn()
            .at(self.program.display())?;
        (self.init, self.is_up) = (Some(child), true);
        let until = Instant::now() + INIT_WAIT;
        while control::ask(&self.root, &["ping".into()]).is_err() {
            if Instant::now() > until {
                return Err(Error::new(format!(
                    "{}: the machine's init does not respond; see the file console in that directory",
                    self.root.display()
                )));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Stops the init and sends SIGKILL to all its services.
    pub(crate) fn power_off(&mut self) {
        self.is_up = false;
        if let Some(simulation) = &self.simulation {
            simulation.set_machine(&self.root, self.address, false);
        }
        if let Some(mut init) = self.init.take() {
            drop(init.stdin.take());
            let until = Instant::now() + INIT_STOP_WAIT;
            while matches!(init.try_wait(), Ok(None)) {
                if Instant::now() > until {
                    let _ = init.kill();
                }
                std::thread::sleep(Duration::from_millis(2));
            }
        }
        for disk in &self.disks {
            if let Err(error) = disk.unmount() {
                eprintln!("{}: {error}", disk.id);
            }
        }
    }

    /// Attaches a disk, and mounts it if the machine is running.
    pub(crate) fn attach(&mut self, disk: Disk) -> Result<()> {
        self.disks.retain(|other| other.id != disk.id);
        self.disks.push(disk);
        self.tell_disks()
    }

    /// Unmounts and detaches a disk. Fails while a process on the machine uses it.
    pub(crate) fn detach(&mut self, id: &str) -> Result<()> {
        match (&self.simulation, self.disks.iter().find(|disk| disk.id == id)) {
            (Some(simulation), Some(disk)) if simulation.is_in_use(&disk.location) => {
                return Err(Error::new("target is busy"));
            }
            (Some(_), Some(disk)) => disk.unmount()?,
            (None, _) if self.is_up => self.command(&["unmount", id])?,
            _ => {}
        }
        self.disks.retain(|disk| disk.id != id);
        disk::write(&self.root, &self.disks)
    }

    /// Sets whether a disk is present, now and on later boots. A mounted disk stays mounted.
    pub(crate) fn show_disk(&mut self, id: &str, is_there: bool) -> Result<()> {
        for disk in self.disks.iter_mut().filter(|disk| disk.id == id) {
            disk.is_there = is_there;
        }
        self.tell_disks()
    }

    fn tell_disks(&self) -> Result<()> {
        disk::write(&self.root, &self.disks)?;
        match &self.simulation {
            _ if !self.is_up => Ok(()),
            Some(_) => self.disks.iter().filter(|disk| disk.is_there).try_for_each(Disk::mount),
            None => self.command(&["mount"]),
        }
    }

    /// Gives the machine another address.
    pub(crate) fn set_address(&mut self, address: Ipv4Addr) -> Result<()> {
        self.address = address;
        match &self.simulation {
            Some(simulation) => simulation.set_machine(&self.root, address, self.is_up),
            None if self.is_up => self.command(&["address", &address.to_string()])?,
            None => {}
        }
        Ok(())
    }

    /// Runs `systemctl`.
    pub(crate) fn systemctl(&self, words: &[&str]) -> Result<Answer> {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        match &self.simulation {
            Some(simulation) => Ok(simulation.systemctl(&self.root, &words)),
            None => control::ask(&self.root, &words),
        }
    }

    fn command(&self, words: &[&str]) -> Result<()> {
        let answer = self.systemctl(words)?;
        if answer.code == 0 { Ok(()) } else { Err(Error::new(answer.stderr.trim_end())) }
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.power_off();
    }
}
