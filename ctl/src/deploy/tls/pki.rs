//! The two CAs of a cluster: the client CA in the directory itself, the peer CA in `peer/`.
//!
//! Any certificate that the peer port accepts can join the cluster, so the peer CA never issues
//! client certificates. Directories made by earlier releases have no `peer/`. They keep one CA until
//! the operator asks for a second, because their running members would not trust it.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::ca_directory::{CHAIN_DIRECTORY, CaDirectory, Files, INHERITED_CRL_FILE, NewCa};
use super::files::{self, PUBLIC};
use super::ledger::{Certificates, ISSUED_DIRECTORY, REVOKED_DIRECTORY, Records};
use crate::model::failure::Failure;
use crate::process::now_s;

/// The user that operators authenticate as.
pub const ROOT: &str = "root";

/// The common name of the hosts' backup certificates, and the members' `--backup-cert-cn`.
pub const BACKUP_COMMON_NAME: &str = "quorate-backup";

const PEER_DIRECTORY: &str = "peer";
const CLIENT_CA_NAME: &str = "quoratectl";
const PEER_CA_NAME: &str = "quoratectl peers";

/// The lines of [`Pki::revocations`] from a lost directory.
const INHERITED_FILE: &str = "revoked.inherited";

/// What [`Pki::erase`] keeps for the next cluster with the same organisation's CA.
pub const RECORD_FILES: [&str; 5] =
    [ISSUED_DIRECTORY, REVOKED_DIRECTORY, CHAIN_DIRECTORY, INHERITED_FILE, INHERITED_CRL_FILE];

/// The CAs in one `--dir`.
pub struct Pki {
    directory: PathBuf,
    clients: CaDirectory,
    /// `None` when the client CA also issues peer certificates.
    peers: Option<CaDirectory>,
}

/// The records of both CAs.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Ledgers {
    pub clients: Records,
    pub peers: Records,
}

/// A member's certificates.
pub struct MemberFiles {
    /// The certificate for the client port.
    pub server: Files,
    /// The certificate for the peer port; `None` when the directory has no peer CA.
    pub peer: Option<Files>,
}

impl Ledgers {
    /// As [`Pki::revocations`].
    pub fn revocations(&self) -> String {
        revocation_lines(&self.clients.revoked) + &revocation_lines(&self.peers.revoked)
    }
}

impl Pki {
    /// Opens existing CAs.
    ///
    /// # Errors
    /// When there is no client CA, or a CA cannot be read.
    pub fn open(directory: &Path) -> Result<Self, Failure> {
        let clients = CaDirectory::open(directory, now_s())?;
        let peers = directory.join(PEER_DIRECTORY);
        let peers =
            CaDirectory::exists(&peers).then(|| CaDirectory::open(&peers, now_s())).transpose()?;
        Ok(Self { directory: directory.to_owned(), clients, peers })
    }

    /// Opens the CAs, and creates both in a new directory. `adds_peer_ca` also creates the peer CA
    /// beside an existing client CA.
    ///
    /// # Errors
    /// When a CA cannot be read or written.
    pub fn open_or_make(directory: &Path, adds_peer_ca: bool) -> Result<Self, Failure> {
        // The peer CA first: an interrupted run must not leave a directory with only the client CA.
        if adds_peer_ca || !CaDirectory::exists(directory) {
            CaDirectory::open_or_make(&directory.join(PEER_DIRECTORY), PEER_CA_NAME, now_s())?;
        }
        CaDirectory::open_or_make(directory, CLIENT_CA_NAME, now_s())?;
        Self::open(directory)
    }

    /// Creates both CAs in a directory without a client CA. `own` is an organisation's client CA.
    ///
    /// # Errors
    /// When a CA cannot be written.
    pub fn create(directory: &Path, own: Option<NewCa>) -> Result<Self, Failure> {
        CaDirectory::open_or_make(&directory.join(PEER_DIRECTORY), &unique(PEER_CA_NAME), now_s())?;
        CaDirectory::create(directory, &own_or_generated(own)?, now_s())?;
        Self::open(directory)
    }

    /// The client CA.
    pub fn clients(&self) -> &CaDirectory {
        &self.clients
    }

    /// The peer CA.
    ///
    /// # Errors
    /// When the directory has only one CA.
    pub fn peers(&self) -> Result<&CaDirectory, Failure> {
        self.peers.as_ref().ok_or_else(|| {
            Failure::Other(
                "the certificate directory has one CA for clients and peers; choose a new --dir, or add a peer CA \
                 with tls member --separate-peer-ca"
                    .to_owned(),
            )
        })
    }

    /// Revokes all certificates of a member or client, and returns their number.
    ///
    /// # Errors
    /// As [`CaDirectory::revoke`].
    pub fn revoke(&self, name: &str) -> Result<usize, Failure> {
        let of_peer = self.peers.as_ref().map_or(Ok(0), |peers| peers.revoke(name))?;
        Ok(of_peer + self.clients.revoke(name)? + self.clients.revoke(&backup_name(name))?)
    }

    /// One line for each revoked certificate: its serial number and its expiry, which a CRL does not tell.
    ///
    /// # Errors
    /// When the records cannot be read.
    pub fn revocations(&self) -> Result<String, Failure> {
        let mut lines = revocation_lines(&self.clients.ledger().revoked()?);
        lines += &revocation_lines(&self.peers()?.ledger().revoked()?);
        lines.extend(files::read_if_present(&self.directory.join(INHERITED_FILE))?);
        Ok(lines)
    }

    /// The records of both CAs.
    ///
    /// # Errors
    /// When the records cannot be read.
    pub fn ledgers(&self) -> Result<Ledgers, Failure> {
        Ok(Ledgers {
            clients: self.clients.ledger().records()?,
            peers: self.peers()?.ledger().records()?,
        })
    }

    /// Keeps the [`Self::revocations`] of a lost directory.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn inherit_revocations(&self, lines: &str) -> Result<(), Failure> {
        files::replace(&self.directory.join(INHERITED_FILE), lines, PUBLIC)
    }

    /// Adds a new CA to both bundles. `own` is an organisation's client CA.
    ///
    /// # Errors
    /// As [`CaDirectory::add_next_ca`].
    pub fn add_next_cas(&self, own: Option<NewCa>) -> Result<(), Failure> {
        self.clients.add_next_ca(&own_or_generated(own)?)?;
        self.peers()?.add_next_ca(&NewCa::generate(&unique(PEER_CA_NAME), now_s())?)
    }

    /// Lets a new CA sign the clients' certificates.
    ///
    /// # Errors
    /// As [`CaDirectory::add_ca_for_clients`].
    pub fn add_ca_for_clients(self) -> Result<(), Failure> {
        self.clients.add_ca_for_clients(&own_or_generated(None)?)
    }

    /// Deletes both CAs, and all that `tls` commands have written. An organisation's CA stays valid, so its members'
    /// certificates are revoked, and its [`RECORD_FILES`] are kept.
    ///
    /// # Errors
    /// When a file cannot be deleted.
    pub fn erase(self) -> Result<(), Failure> {
        files::remove_directory(&self.directory.join("hosts"))?;
        files::remove(&self.directory.join("root.env"))?;
        if self.clients.has_own_ca() {
            // The directory has no key of a host that another copy has added.
            let recorded = self.peers()?.ledger().issued_names()?;
            for member in self.peers()?.names()?.into_iter().chain(recorded) {
                self.revoke(&member)?;
            }
        } else {
            files::remove(&self.directory.join(INHERITED_FILE))?;
        }
        self.clients.erase()?;
        files::remove_directory(&self.directory.join(PEER_DIRECTORY))
    }

    /// Lets the CAs of [`Self::add_next_cas`] sign from now on.
    ///
    /// # Errors
    /// As [`CaDirectory::switch_to_next_ca`].
    pub fn switch_to_next_cas(self) -> Result<(), Failure> {
        self.peers.into_iter().chain([self.clients]).try_for_each(CaDirectory::switch_to_next_ca)
    }

    /// Issues a member's certificates, replacing those of the same name.
    ///
    /// # Errors
    /// As [`CaDirectory::issue`].
    pub fn issue_member(
        &self,
        name: &str,
        hosts: &[String],
        days: u32,
    ) -> Result<MemberFiles, Failure> {
        let issue = |ca: &CaDirectory| ca.issue(name, name, hosts, days);
        Ok(MemberFiles {
            server: issue(&self.clients)?,
            peer: self.peers.as_ref().map(issue).transpose()?,
        })
    }

    /// Issues a client certificate, replacing one of the same name.
    ///
    /// # Errors
    /// As [`CaDirectory::issue`].
    pub fn issue_client(&self, name: &str, days: u32) -> Result<Files, Failure> {
        self.clients.issue(name, name, &[], days)
    }

    /// Collects the lines of both CAs. Each starts with a name; the peer CA's get `peer/` in front.
    ///
    /// # Errors
    /// Those of `lines`.
    pub fn for_each_ca(
        &self,
        lines: impl Fn(&CaDirectory) -> Result<Vec<String>, Failure>,
    ) -> Result<Vec<String>, Failure> {
        let mut all = lines(&self.clients)?;
        if let Some(peers) = &self.peers {
            all.extend(lines(peers)?.iter().map(|line| format!("{PEER_DIRECTORY}/{line}")));
        }
        Ok(all)
    }
}

fn revocation_lines(revoked: &Certificates) -> String {
    revoked.iter().map(|(serial, lifetime)| format!("{serial} {}\n", lifetime.expiry_s)).collect()
}

fn own_or_generated(own: Option<NewCa>) -> Result<NewCa, Failure> {
    match own {
        Some(own) => Ok(own),
        None => NewCa::generate(&unique(CLIENT_CA_NAME), now_s()),
    }
}

/// A name for a CA that may share a bundle: some clients try only the first CA with the issuer's name.
fn unique(name: &str) -> String {
    format!("{name} {}", chrono::Utc::now().format("%F %T%.3f UTC"))
}

/// The file name of a host's backup certificate.
pub(super) fn backup_name(member: &str) -> String {
    format!("{member}.backup")
}

#[cfg(test)]
mod tests {
    use tls::make::Usage;

    use super::*;

    fn accepts(port: &Files, client: &Files) -> bool {
        let read = |path| std::fs::read_to_string(path).unwrap();
        tls::make::verify_chain(&read(&client.cert), &read(&port.ca), Usage::Client, now_s())
            .is_ok()
    }

    fn member(pki: &Pki, name: &str) -> MemberFiles {
        pki.issue_member(name, &["localhost".to_owned()], 10).unwrap()
    }

    #[test]
    fn the_peer_port_accepts_members_and_no_client_even_after_renewal() {
        let directory = tempfile::tempdir().unwrap();
        let open = || Pki::open_or_make(directory.path(), false).unwrap();
        let app = open().issue_client("app", 10).unwrap();
        let (m1, m2) = (member(&open(), "m1"), member(&open(), "m2"));
        let renewed = open().for_each_ca(|ca| ca.renew(365, false)).unwrap();
        assert_eq!(renewed, ["app", "m1", "m2", "peer/m1", "peer/m2"]);
        let peer_port = m1.peer.unwrap();
        assert!(accepts(&m1.server, &app) && accepts(&peer_port, &m2.peer.unwrap()));
        assert!(!accepts(&peer_port, &app) && !accepts(&peer_port, &m2.server));
    }

    #[test]
    fn a_directory_with_one_ca_gets_a_peer_ca_only_on_request() {
        let directory = tempfile::tempdir().unwrap();
        CaDirectory::open_or_make(directory.path(), CLIENT_CA_NAME, now_s()).unwrap();
        let has_peer_ca = |adds_peer_ca| {
            member(&Pki::open_or_make(directory.path(), adds_peer_ca).unwrap(), "m").peer.is_some()
        };
        assert_eq!([false, true, false].map(has_peer_ca), [false, true, true]);
    }
}
