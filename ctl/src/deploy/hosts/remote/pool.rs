//! The connections of one run: one login and one lock for each host.

use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use futures::future::join_all;

use super::command::Command;
use super::connection::Connection;
use super::{Remote, unreachable};
use crate::deploy::hosts::deadline::Deadline;
use crate::deploy::hosts::file::Host;
use crate::deploy::tls::host_files::shell_word;
use crate::deploy::tls::member::PEER_PORT;
use crate::model::failure::Failure;

/// Held on each host for a whole run. The previous release's `quoratectl` locks the same file.
const LOCK_FILE: &str = "/run/quorate-cluster.lock";

/// Long enough for the last request of an interrupted run.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(60);

/// The outcome of each login, by the member's peer URL. A host that was down stays down for this run.
pub struct Pool {
    logins: BTreeMap<String, io::Result<Rc<Connection>>>,
    /// `None` if the run changes nothing, and takes no locks.
    lock_wait: Option<Duration>,
    /// Names this run in the lock files.
    holder: String,
}

impl Pool {
    pub fn new(lock_wait: Option<Duration>) -> Self {
        let machine = bounded::read_text("/proc/sys/kernel/hostname", 256);
        let machine = machine.unwrap_or_else(|_| "a workstation".to_owned());
        let (process, run) = (std::process::id(), rand::random::<u32>());
        let holder = format!("process {process} on {}, run {run:08x}", machine.trim());
        Self { logins: BTreeMap::new(), lock_wait, holder }
    }

    /// Logs in to the hosts that have not been tried yet. Locks them in the order of their addresses, so that one of
    /// two runs gets all locks.
    ///
    /// # Errors
    /// When another run holds a lock. [`Self::remote`] reports a failed login.
    pub async fn connect(&mut self, hosts: &[Host]) -> Result<(), Failure> {
        let mut new = BTreeMap::from_iter(hosts.iter().map(|host| (key(host), host)));
        new.retain(|key, _| !self.logins.contains_key(key));
        let logins = join_all(new.values().map(|host| Connection::open(&host.ssh))).await;
        self.logins.extend(new.keys().cloned().zip(logins));
        let Some(wait) = self.lock_wait else { return Ok(()) };
        for host in new.values() {
            if let Ok(remote) = self.remote(host) {
                remote.lock(LOCK_FILE, &self.holder, wait.min(LOCK_WAIT_MAX)).await?;
            }
        }
        Ok(())
    }

    /// Replaces the connections to these hosts. Another run may have had their locks in between.
    pub async fn reconnect(&mut self, hosts: &[Host]) -> Result<(), Failure> {
        for host in hosts {
            self.logins.remove(&key(host));
        }
        self.connect(hosts).await
    }

    /// The connection that [`Self::connect`] has opened.
    pub fn remote(&self, host: &Host) -> Result<Remote, Failure> {
        match self.logins.get(&key(host)) {
            Some(Ok(connection)) => {
                Ok(Remote { host: host.clone(), connection: Rc::clone(connection) })
            }
            Some(Err(error)) => Err(unreachable(host, error)),
            None => Err(unreachable(host, &io::ErrorKind::NotConnected.into())),
        }
    }
}

fn key(host: &Host) -> String {
    host.member.url(PEER_PORT)
}

impl Remote {
    pub(super) async fn lock(&self, path: &str, own: &str, wait: Duration) -> Result<(), Failure> {
        let request = format!("lock {}", shell_word(path));
        let mut deadline = Deadline::after(wait);
        loop {
            let attempt = self.request_one(&request, &[], LOCK_WAIT_MAX).await?;
            if attempt.is_success() {
                // The name only improves the other run's message.
                self.query([Command::new(&["tee", path]).input(own)]).await?;
                return Ok(());
            }
            if !attempt.stderr.is_empty() {
                return Err(self.failure(format!("cannot lock {path}: {}", attempt.cause())));
            }
            let holder = self.run(Command::new(&["cat", path])).await?;
            if holder == own {
                // This run knows the machine under two addresses.
                return Ok(());
            }
            let busy = format!("another quoratectl cluster command holds the lock ({holder})");
            if !deadline.pause(&format!("{}: {busy}", self.host)).await {
                return Err(self.failure(format!("{busy}; wait for it to finish")));
            }
        }
    }
}
