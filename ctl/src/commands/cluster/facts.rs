//! What a host reports about itself: the results of `probe` and `status` in `host.sh`.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use health::Impairment;
use serde::Deserialize;
use serde_yaml::Mapping;

use super::file::Host;
use super::ssh::{checksum, printable};
use crate::commands::status::now_s;
use crate::commands::tls::host_files::parse_settings;
use crate::commands::tls::member::{Member, PEER_PORT};
use crate::model::failure::Failure;

/// The fields of one result.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    fields: BTreeMap<String, String>,
    /// `None` if no process answers on the admin socket.
    pub status: Option<Status>,
    /// How many seconds the host's clock is ahead of the workstation's, at least.
    pub clock_ahead_s: i64,
}

/// The part of `quorate admin status` that is used here.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Status {
    pub state: String,
    pub reason: String,
    pub cluster_id: Option<String>,
    pub recovered_from: Vec<String>,
    pub is_ready: bool,
    pub is_learner: bool,
    pub members: Vec<ListedMember>,
    pub health: Option<String>,
    pub advice: Vec<String>,
    pub waits: Vec<Wait>,
    pub in_use_bytes: u64,
    pub certificates_read_ms: Option<u64>,
    pub certificate_problems: Vec<String>,
    pub last_backup: Option<serde_json::Value>,
}

/// An entry of the cluster's member list.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct ListedMember {
    pub id: String,
    pub name: String,
    pub peer_urls: Vec<String>,
    pub is_learner: bool,
    pub is_leader: bool,
    pub is_alive: Option<bool>,
    pub version: Option<String>,
    pub impairments: Vec<Impairment>,
}

/// A condition that needs an operator.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Wait {
    pub message: String,
}

impl Facts {
    /// Everything about a host. Waits for an operation that an interrupted run has left there.
    ///
    /// # Errors
    /// When the host cannot be reached.
    pub async fn probe(host: &Host) -> Result<Self, Failure> {
        let before_s = now_s();
        let mut facts = Self::parse(&host.call(&["probe"]).run().await?);
        let host_s = facts.field("now").trim().parse().unwrap_or(before_s);
        facts.clock_ahead_s = host_s - host_s.clamp(before_s, now_s().max(before_s));
        Ok(facts)
    }

    /// Only the member's status and service.
    ///
    /// # Errors
    /// When the host cannot be reached.
    pub async fn of_member(host: &Host) -> Result<Self, Failure> {
        Ok(Self::parse(&host.call(&["status"]).run().await?))
    }

    fn parse(output: &str) -> Self {
        let field = |line: &str| {
            let (name, value) = line.split_once(' ')?;
            Some((
                name.to_owned(),
                String::from_utf8_lossy(&STANDARD.decode(value).ok()?).into_owned(),
            ))
        };
        let mut facts =
            Self { fields: output.lines().filter_map(field).collect(), ..Self::default() };
        let status = serde_json::from_str::<Status>(facts.field("status")).ok();
        facts.status = status.filter(|status| !status.state.is_empty());
        facts
    }

    /// A field's text; empty if its command failed.
    pub fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    /// Whether a field's command printed anything.
    pub fn has(&self, name: &str) -> bool {
        !self.field(name).is_empty()
    }

    /// A property of the unit in the field `service` or `backup-service`.
    pub fn property(&self, service: &str, name: &str) -> &str {
        let mut values = self.field(service).lines().filter_map(|line| line.split_once('='));
        values.find(|(found, _)| *found == name).map_or("", |(_, value)| value)
    }

    /// Whether the unit starts at boot.
    pub fn is_enabled(&self, service: &str) -> bool {
        self.property(service, "UnitFileState") == "enabled"
    }

    /// The free space of the data directory's disk; unlimited if the host has not said.
    pub fn free_bytes(&self) -> u64 {
        self.field("free").trim().parse::<u64>().map_or(u64::MAX, |kib| kib.saturating_mul(1024))
    }

    /// The status of a voter that is ready.
    pub fn serving(&self) -> Option<&Status> {
        self.status.as_ref().filter(|it| it.state == "member" && it.is_ready && !it.is_learner)
    }

    /// Whether the file at `path` below `/etc/quorate` has this content.
    pub fn has_file(&self, path: &str, content: &str) -> bool {
        let wanted = format!("{}  {path}", checksum(content));
        self.field("checksums").lines().any(|line| line == wanted)
    }

    /// The host's `quorate.yaml`; `None` if it is not a YAML mapping.
    pub fn settings(&self) -> Option<Mapping> {
        parse_settings(self.field("quorate.yaml")).ok()
    }

    /// Whether the host's settings forbid a bootstrap.
    pub fn is_sealed(&self) -> bool {
        self.settings()
            .is_some_and(|it| it.get("initial-cluster-state").is_some_and(|it| it == "existing"))
    }

    /// Why the member does not serve, in one line.
    pub fn condition(&self) -> String {
        let Some(status) = &self.status else { return "the member is not running".to_owned() };
        let wait = status.waits.first().map(|wait| &wait.message);
        let reason =
            wait.or(Some(&status.reason).filter(|it| !it.is_empty())).or(status.advice.first());
        printable(
            &reason.map_or(status.state.clone(), |reason| format!("{}: {reason}", status.state)),
        )
    }
}

impl Status {
    /// The list's entry for the member at this address.
    pub fn listed(&self, member: &Member) -> Option<&ListedMember> {
        self.members.iter().find(|listed| listed.is_at(member))
    }
}

impl ListedMember {
    /// Whether this entry has the member's peer URL.
    pub fn is_at(&self, member: &Member) -> bool {
        self.peer_urls.iter().any(|url| url.eq_ignore_ascii_case(&member.url(PEER_PORT)))
    }

    /// The host of an entry that no file names, if its name and URL have our form.
    pub fn host(&self) -> Option<Host> {
        let url = self.peer_urls.first()?.strip_prefix("https://")?;
        let address = url.strip_suffix(&format!(":{PEER_PORT}"))?.trim_matches(['[', ']']);
        Host::new(if self.name.is_empty() { address } else { &self.name }, address, address).ok()
    }
}
