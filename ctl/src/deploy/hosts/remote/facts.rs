//! What a host reports about itself. Reading it changes nothing.

use std::collections::BTreeMap;

use serde_yaml::Mapping;

use super::admin::{MemberState, STATUS_TIMEOUT_S, Status, admin, parse_status};
use super::command::{Command, Output};
use super::etcd::ETCD_UNIT;
use super::files::df;
use super::package::INSTALLED;
use super::services::{BACKUP_UNIT, MEMBER_UNIT, Service, show};
use super::{DATA, ETC, Remote};
use crate::deploy::hosts::checksum::checksum;
use crate::deploy::hosts::record::{self, Record};
use crate::deploy::tls::host_files::{HostFiles, LOCAL_STORE, parse_settings};
use crate::model::failure::Failure;
use crate::process::now_s;

/// Ports 2379 and 2380 in the state LISTEN, as the kernel's tables show them.
const LISTENER_PATTERN: &str = ":094[BC] [0-9A-F]+:0000 0A ";

/// The member's process and service.
#[derive(Clone, Debug, Default)]
pub struct MemberFacts {
    /// `None` if no process responds on the admin socket.
    pub status: Option<Status>,
    pub service: Service,
}

/// Everything about a host.
#[derive(Clone, Default)]
pub struct Facts {
    pub member: MemberFacts,
    /// `None` unless the member serves.
    pub has_authentication: Option<bool>,
    pub backup_service: Service,
    pub etcd_service: Service,
    /// Some program listens on the client port or the peer port.
    pub has_listener: bool,
    /// How many seconds the host's clock is ahead of the workstation's, at least.
    pub clock_ahead_s: i64,
    /// The addresses from which the host connects to the other hosts.
    pub source_addresses: Vec<String>,
    pub installation: Installation,
    pub disks: Disks,
    pub files: Files,
}

#[derive(Clone, Default)]
pub struct Installation {
    /// The program and its user exist.
    pub is_present: bool,
    /// The version of the Debian package.
    pub version: Option<String>,
    /// The checksum of the package that `quoratectl cluster` has installed.
    pub checksum: Option<String>,
}

#[derive(Clone, Default)]
pub struct Disks {
    pub data_free_bytes: u64,
    pub etc_free_bytes: u64,
    /// Also set if the data directory is unreadable.
    pub has_database: bool,
    /// The database has a format that release 0.6 cannot read.
    pub has_history_files: bool,
    pub has_local_backups: bool,
}

/// The content of `/etc/quorate`, without the private keys. A missing file is empty.
#[derive(Clone, Default)]
pub struct Files {
    pub settings: String,
    pub backup_variables: String,
    pub client_cas: String,
    pub server_cert: String,
    pub peer_cert: String,
    pub backup_cert: String,
    pub root_cert: String,
    pub revocations: String,
    pub record: Option<Record>,
    pub checksums: BTreeMap<String, String>,
}

impl Remote {
    pub async fn member_facts(&self) -> Result<MemberFacts, Failure> {
        let [response, shown] =
            self.query([admin(STATUS_TIMEOUT_S, &["status"]), show(MEMBER_UNIT)]).await?;
        let mut status = None;
        if response.is_success() {
            let unparsable =
                |error| self.failure(format!("cannot parse the member's status: {error}"));
            status = Some(parse_status(&response.stdout).map_err(unparsable)?);
        }
        let service = self.parse_service(&shown)?;
        Ok(MemberFacts { status, service })
    }

    /// `peers` are the addresses of the other hosts.
    pub async fn facts(&self, peers: &[&str]) -> Result<Facts, Failure> {
        let member = self.member_facts().await?;
        let mut has_authentication = None;
        if member.serving().is_some() {
            has_authentication = self.has_authentication().await?;
        }
        let listeners =
            Command::new(&["grep", "-Eqs", LISTENER_PATTERN, "/proc/net/tcp", "/proc/net/tcp6"]);
        let [backups, etcd, listeners] =
            self.query([show(BACKUP_UNIT), show(ETCD_UNIT), listeners]).await?;
        Ok(Facts {
            member,
            has_authentication,
            backup_service: self.parse_service(&backups)?,
            etcd_service: self.parse_service(&etcd)?,
            has_listener: listeners.is_success(),
            clock_ahead_s: self.clock_ahead_s().await?,
            source_addresses: self.source_addresses(peers).await?,
            installation: self.installation().await?,
            disks: self.disks().await?,
            files: self.files().await?,
        })
    }

    async fn clock_ahead_s(&self) -> Result<i64, Failure> {
        let before_s = now_s();
        let host_s: i64 =
            self.parse("the time", &self.run(Command::new(&["date", "+%s"])).await?)?;
        Ok(host_s - host_s.clamp(before_s, now_s().max(before_s)))
    }

    async fn installation(&self) -> Result<Installation, Failure> {
        let commands = [
            Command::new(&["test", "-x", "/usr/bin/quorate"]),
            Command::new(&["id", "quorate"]),
            Command::new(&["dpkg-query", "--show", "--showformat=${Version}", "quorate"]),
            Command::new(&["cat", INSTALLED]),
        ];
        let [program, user, version, installed] = self.query(commands).await?;
        let first_line = |output: Output| output.stdout.lines().next().map(str::to_owned);
        Ok(Installation {
            is_present: program.is_success() && user.is_success(),
            version: first_line(version),
            checksum: first_line(installed),
        })
    }

    async fn disks(&self) -> Result<Disks, Failure> {
        let snap = format!("{DATA}/member/snap/");
        let databases = Command::new(&["find", &snap, "-name", "state-*.db", "-o", "-name", "db"]);
        let entries = Command::new(&["ls", &snap]);
        let backups = Command::new(&["find", "-H", LOCAL_STORE, "-type", "f", "-print", "-quit"]);
        let [data, etc, databases, entries, backups] =
            self.query([df(DATA), df(ETC), databases, entries, backups]).await?;
        let is_unreadable = !databases.is_success() && !databases.is_not_found();
        Ok(Disks {
            data_free_bytes: self.parse_free_bytes(&data)?,
            etc_free_bytes: self.parse_free_bytes(&etc)?,
            has_database: is_unreadable || !databases.stdout.is_empty(),
            has_history_files: health::has_history_files(&Vec::from_iter(entries.stdout.lines())),
            has_local_backups: !backups.stdout.is_empty(),
        })
    }

    async fn files(&self) -> Result<Files, Failure> {
        let [settings, backup_variables, revocations, recorded] =
            self.read_files(["quorate.yaml", "backup.env", "tls/revoked", record::NAME]).await?;
        let certificates =
            ["tls/ca.pem", "tls/server.pem", "tls/peer.pem", "tls/backup.pem", "tls/root.pem"];
        let [client_cas, server_cert, peer_cert, backup_cert, root_cert] =
            self.read_files(certificates).await?;
        let mut record = None;
        if !recorded.is_empty() {
            let what = format!("{ETC}/{} (delete it: the other hosts have copies)", record::NAME);
            record = Some(self.parse(&what, &recorded)?);
        }
        Ok(Files {
            settings,
            backup_variables,
            client_cas,
            server_cert,
            peer_cert,
            backup_cert,
            root_cert,
            revocations,
            record,
            checksums: self.checksums().await?,
        })
    }
}

impl MemberFacts {
    pub fn state(&self) -> Option<MemberState> {
        self.status.as_ref().map(|status| status.state)
    }

    /// The status of a voter or replica that is ready.
    pub fn serving(&self) -> Option<&Status> {
        let status = self.status.as_ref()?;
        let serves =
            status.state == MemberState::Member && status.is_ready && !status.is_plain_learner();
        if serves { Some(status) } else { None }
    }

    /// What the member says about writes that await an operator's choice.
    pub fn conflict(&self) -> Option<&str> {
        let wait = self.status.as_ref()?.waits.iter().find(|wait| wait.is_conflict())?;
        Some(&wait.message)
    }

    pub fn is_stopped(&self) -> bool {
        self.status.is_none() && self.service.is_stopped()
    }

    /// Why the member does not serve, in one line.
    pub fn condition(&self) -> String {
        let Some(status) = &self.status else { return "the member is not running".to_owned() };
        let waits = status.waits.iter().map(|wait| &wait.message);
        let mut reasons = waits.chain([&status.reason]).chain(&status.advice);
        match reasons.find(|reason| !reason.is_empty()) {
            Some(reason) => format!("{}: {reason}", status.state.as_str()),
            None => status.state.as_str().to_owned(),
        }
    }
}

impl Files {
    /// Whether the host has all these files with this content.
    pub fn has_all(&self, files: &HostFiles) -> bool {
        files.iter().all(|(name, text)| self.checksums.get(*name) == Some(&checksum(text)))
    }

    /// The host's `quorate.yaml`; `None` if it is not a YAML mapping.
    pub fn parsed_settings(&self) -> Option<Mapping> {
        parse_settings(&self.settings).ok()
    }

    /// Whether the host's settings forbid a bootstrap.
    pub fn is_sealed(&self) -> bool {
        let Some(settings) = self.parsed_settings() else { return false };
        settings.get("initial-cluster-state").is_some_and(|state| state == "existing")
    }
}
