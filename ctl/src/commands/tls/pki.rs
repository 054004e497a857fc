//! The two CAs of a cluster: the client CA in the directory itself, the peer CA in `peer/`.
//!
//! Any certificate that the peer port accepts can join the cluster, so the peer CA never issues
//! client certificates. Directories made by earlier releases have no `peer/`. They keep one CA until
//! the operator asks for a second, because their running members would not trust it.

use std::path::Path;

use tls::make::Usage;

use super::ca_directory::{CaDirectory, Files};
use crate::commands::status::now_s;
use crate::model::failure::Failure;

const PEER_DIRECTORY: &str = "peer";
const CLIENT_CA_NAME: &str = "quoratectl";
const PEER_CA_NAME: &str = "quoratectl peers";

/// The CAs in one `--dir`.
pub struct Pki {
    clients: CaDirectory,
    /// `None` when the client CA also issues peer certificates.
    peers: Option<CaDirectory>,
}

/// A member's certificates.
pub struct MemberFiles {
    /// The certificate for the client port.
    pub server: Files,
    /// The certificate for the peer port; `None` when the directory has no peer CA.
    pub peer: Option<Files>,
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
        Ok(Self { clients, peers })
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

    /// Whether peers have a CA of their own.
    pub fn has_peer_ca(&self) -> bool {
        self.peers.is_some()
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
        let issue = |ca: &CaDirectory| ca.issue(name, hosts, Usage::Both, days);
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
        self.clients.issue(name, &[], Usage::Client, days)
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

#[cfg(test)]
mod tests {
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
