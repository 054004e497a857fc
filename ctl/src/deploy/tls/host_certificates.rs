//! The three certificates of a host.

use std::path::Path;

use tls::ExpiryStage;

use super::ca_directory::{CaDirectory, covers};
use super::host_files::HostFiles;
use super::member::Member;
use super::pki::{BACKUP_COMMON_NAME, Pki, backup_name};
use super::{files, own_ca, with_loopback, without_loopback};
use crate::model::failure::Failure;
use crate::process::now_s;

/// What a host uses a certificate for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Server,
    Peer,
    Backup,
}

/// When a certificate that has the right SANs is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renewal {
    Always,
    WhenDue,
    /// During a rotation, while applications may not trust the signing CA yet.
    InLastWeek,
}

/// The certificates that a host should have.
pub struct HostRequest<'a> {
    pub member: &'a Member,
    pub days: u32,
    pub renewal: Renewal,
    /// Exactly the further SANs of the client port. With `None`, SANs from `tls member` stay until the renewal.
    pub server_names: Option<&'a [String]>,
    /// Further SANs of the peer port: a peer accepts a connection only from an address in the certificate.
    pub source_addresses: &'a [String],
}

/// The place of one certificate in the directory.
pub struct Slot<'a> {
    pub ca: &'a CaDirectory,
    pub name: String,
    pub common_name: &'a str,
}

impl Slot<'_> {
    /// Whether a certificate with this common name belongs here.
    pub fn has_common_name(&self, name: &str) -> bool {
        name == self.common_name || name == own_ca::undotted(self.common_name)
    }
}

impl Purpose {
    pub const ALL: [Self; 3] = [Self::Server, Self::Peer, Self::Backup];

    /// The certificate and the key, below `/etc/quorate`.
    pub fn files(self) -> [&'static str; 2] {
        match self {
            Self::Server => ["tls/server.pem", "tls/server.key"],
            Self::Peer => ["tls/peer.pem", "tls/peer.key"],
            Self::Backup => ["tls/backup.pem", "tls/backup.key"],
        }
    }
}

impl<'a> HostRequest<'a> {
    pub fn new(member: &'a Member, days: u32, renewal: Renewal) -> Self {
        Self { member, days, renewal, server_names: None, source_addresses: &[] }
    }

    fn sans(&self, purpose: Purpose) -> Vec<String> {
        let further = match purpose {
            Purpose::Server => self.server_names.unwrap_or_default(),
            Purpose::Peer => self.source_addresses,
            Purpose::Backup => return Vec::new(),
        };
        let mut sans = with_loopback(&[&self.member.address]);
        for name in further {
            if !sans.contains(name) {
                sans.push(name.clone());
            }
        }
        sans
    }

    fn is_met(&self, purpose: Purpose, slot: &Slot<'_>) -> bool {
        let Some(found) = slot.ca.trusted(&slot.name) else { return false };
        let sans = self.sans(purpose);
        let needed = without_loopback(&sans);
        if !covers(&found.sans, &needed) {
            return false;
        }
        if purpose == Purpose::Server && self.server_names.is_some() && !covers(&sans, &found.sans)
        {
            return false;
        }
        match self.renewal {
            Renewal::Always => false,
            Renewal::WhenDue => slot.ca.is_current(&slot.name, &needed, self.days),
            Renewal::InLastWeek => ExpiryStage::at(found.not_after, now_s()) < ExpiryStage::Week,
        }
    }
}

impl Pki {
    pub fn slot<'a>(&'a self, member: &'a Member, purpose: Purpose) -> Result<Slot<'a>, Failure> {
        let own = member.name.as_str();
        let (ca, name, common_name) = match purpose {
            Purpose::Server => (self.clients(), own.to_owned(), own),
            Purpose::Peer => (self.peers()?, own.to_owned(), own),
            Purpose::Backup => (self.clients(), backup_name(own), BACKUP_COMMON_NAME),
        };
        Ok(Slot { ca, name, common_name })
    }

    /// Issues the certificates that do not meet the request, and writes a missing CRL.
    pub fn issue_host(&self, request: &HostRequest<'_>) -> Result<(), Failure> {
        for purpose in Purpose::ALL {
            let slot = self.slot(request.member, purpose)?;
            if !request.is_met(purpose, &slot) {
                slot.ca.issue(
                    &slot.name,
                    slot.common_name,
                    &request.sans(purpose),
                    request.days,
                )?;
            }
            if !slot.ca.crl_path().exists() {
                slot.ca.write_crl()?;
            }
        }
        Ok(())
    }

    /// Whether [`Self::issue_host`] has nothing to do.
    pub fn is_host_current(&self, request: &HostRequest<'_>) -> Result<bool, Failure> {
        for purpose in Purpose::ALL {
            let slot = self.slot(request.member, purpose)?;
            if !request.is_met(purpose, &slot) || !slot.ca.crl_path().exists() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The CRLs, by their paths on a host.
    pub fn crl_files(&self) -> Result<HostFiles, Failure> {
        Ok(HostFiles::from([
            ("tls/crl.pem", files::read(&self.clients().crl_path())?),
            ("tls/peer-crl.pem", files::read(&self.peers()?.crl_path())?),
        ]))
    }

    /// The CA bundles and the CRLs, which all hosts share.
    pub fn trust_files(&self) -> Result<HostFiles, Failure> {
        let mut all = self.crl_files()?;
        all.insert("tls/ca.pem", self.clients().bundle()?);
        all.insert("tls/peer-ca.pem", self.peers()?.bundle()?);
        Ok(all)
    }

    /// The content of a host's `/etc/quorate/tls`. Its certificates must have been issued.
    pub fn host_files(&self, member: &Member) -> Result<HostFiles, Failure> {
        let mut all = self.trust_files()?;
        for purpose in Purpose::ALL {
            let slot = self.slot(member, purpose)?;
            let (issued, [cert, key]) = (slot.ca.files(&slot.name)?, purpose.files());
            all.insert(cert, files::read(Path::new(&issued.cert))?);
            all.insert(key, files::read(Path::new(&issued.key))?);
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_names_reach_only_their_port_and_can_be_removed() {
        let directory = tempfile::tempdir().unwrap();
        let (pki, member) =
            (Pki::create(directory.path(), None).unwrap(), Member::parse("a").unwrap());
        let (names, sources) = (["etcd.example.com".to_owned()], ["10.0.0.9".to_owned()]);
        let sans = |ca: &CaDirectory| ca.trusted("a").unwrap().sans.join(" ");
        let mut request = HostRequest::new(&member, 100, Renewal::WhenDue);
        request.server_names = Some(&names);
        request.source_addresses = &sources;
        pki.issue_host(&request).unwrap();
        assert!(pki.is_host_current(&request).unwrap());
        assert_eq!(sans(pki.clients()), "a localhost etcd.example.com 127.0.0.1");
        assert_eq!(sans(pki.peers().unwrap()), "a localhost 127.0.0.1 10.0.0.9");

        request.server_names = Some(&[]);
        pki.issue_host(&request).unwrap();
        assert_eq!(sans(pki.clients()), "a localhost 127.0.0.1");
    }
}
