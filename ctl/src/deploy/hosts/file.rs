//! `cluster.yaml`: the hosts and settings that the operator wants.

use std::path::PathBuf;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_yaml::{Mapping, Value};

use crate::deploy::tls::host_files::{LOCAL_STORE, yaml};
use crate::deploy::tls::member::{self, Member};
use crate::flags::wrong;
use crate::model::failure::Failure;

/// The file's name.
pub const NAME: &str = "cluster.yaml";

const HEADER: &str = "\
# The cluster that quoratectl cluster up maintains. Edit this file, and run that command again.
#
# hosts: [NAME=][USER@]ADDRESS, or a mapping with name, address, ssh, zone and replica.
# leader-zone: the zone that should have the leader. tiebreaker-zone: a third site that only votes.
# package: the Debian package to install. A new file there is an upgrade.
# certificate-names: more DNS names and IP addresses under which clients reach the hosts.
# ca: cert and key of your organisation's CA, which then signs the certificates of the client port.
# backup: the store, and more flags of quoratectl backup run. Its credentials are in tls/backup.env.
# settings: keys of quorate.yaml for all members, such as quota-backend-bytes.
";

/// A certificate of under 60 days would soon count as due for renewal at every run.
const CERTIFICATE_DAYS: std::ops::RangeInclusive<u32> = 60..=3650;

/// Settings that decide where the data is, how a cluster begins, and who may connect. `*` matches any text.
const RESERVED: [&str; 29] = [
    "name",
    "*-dir",
    "admin-socket",
    "self-healing",
    "cluster-size",
    "max-voters",
    "replica",
    "zone",
    "leader-priority",
    "config-file",
    "proxy",
    "join-seeds*",
    "initial-cluster",
    "initial-cluster-state",
    "initial-backup*",
    "discovery*",
    "bootstrap-policy",
    "force-new-cluster",
    "quorum-loss-policy",
    "restore-file",
    "*-client-urls",
    "*-peer-urls",
    "listen-client-http-urls",
    "*-transport-security",
    "*cert-file",
    "*key-file",
    "*ca-file",
    "*crl-file",
    "*client-cert-auth",
];

/// The content of the file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ClusterFile {
    /// The members.
    pub hosts: Vec<Host>,
    /// The zone whose voters are preferred as the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_zone: Option<String>,
    /// The zone whose voters are tiebreakers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tiebreaker_zone: Option<String>,
    /// Relative to the file's directory. Without it, the hosts keep the programs that they have.
    #[serde(default)]
    pub package: Option<PathBuf>,
    /// Whether to enable authentication. It is never disabled.
    #[serde(default = "enabled")]
    pub authentication: bool,
    /// The validity of the hosts' and root's certificates.
    #[serde(default = "one_year", deserialize_with = "number")]
    pub certificate_days: u32,
    /// More SANs for the client port of every host.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub certificate_names: Vec<String>,
    /// The CA of the client port, instead of a generated one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<CaFiles>,
    /// Scheduled backups.
    #[serde(default, deserialize_with = "or_default")]
    pub backup: Backups,
    /// Members' settings, with keys in lower case. A null removes a default.
    #[serde(default, deserialize_with = "or_default")]
    pub settings: Mapping,
}

/// The section `ca`. The paths are relative to the file's directory.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "the keys cert and key")]
pub struct CaFiles {
    /// The CA's certificate, followed by those of its issuers.
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// The section `backup`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, expecting = "the keys to and flags")]
pub struct Backups {
    /// A bucket's URL, or a directory on each host.
    pub to: String,
    /// Words for the command line of `backup run`.
    #[serde(deserialize_with = "or_default")]
    pub flags: Vec<String>,
}

/// A member, and how to log in to its host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// The member's name and address.
    pub member: Member,
    /// The destination argument of `ssh`.
    pub ssh: String,
    /// The host's room or site.
    pub zone: Option<String>,
    /// The member is a read replica, and does not vote.
    pub is_replica: bool,
}

/// The long form of a [`Host`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct HostFields {
    name: Option<String>,
    address: String,
    ssh: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    replica: bool,
}

impl ClusterFile {
    /// A file with the defaults.
    pub fn of(hosts: Vec<Host>) -> Self {
        let (backup, settings) = (Backups::default(), Mapping::new());
        Self {
            hosts,
            leader_zone: None,
            tiebreaker_zone: None,
            package: None,
            authentication: true,
            certificate_days: one_year(),
            certificate_names: Vec::new(),
            ca: None,
            backup,
            settings,
        }
    }

    /// Parses and checks the text.
    ///
    /// # Errors
    /// As [`Self::check`], and when the text has another structure.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let invalid = |error: &dyn std::fmt::Display| Failure::Input(format!("{NAME}: {error}"));
        let mut file: Self = serde_yaml::from_str(text)
            .map_err(|error| invalid(&format!("{error}{}", remedy(text))))?;
        file.settings = in_lower_case(file.settings);
        file.check().map_err(|error| invalid(&error))?;
        Ok(file)
    }

    /// Checks everything that needs no host.
    ///
    /// # Errors
    /// When hosts repeat, a setting is reserved, or a value is out of range.
    pub fn check(&self) -> Result<(), Failure> {
        member::check_distinct(&self.members())?;
        self.check_placement()?;
        if !CERTIFICATE_DAYS.contains(&self.certificate_days) {
            let (min, max) = CERTIFICATE_DAYS.into_inner();
            return Err(wrong(format!("certificate-days must be from {min} to {max}")));
        }
        if let Some(key) = self.settings.keys().find(|key| key.as_str().is_none_or(is_reserved)) {
            return Err(wrong(format!(
                "cluster up does not allow the setting {}; remove it from settings",
                yaml(key).trim()
            )));
        }
        if let Some(name) = self.certificate_names.iter().find(|name| !member::is_san(name)) {
            return Err(wrong(format!(
                "{name:?} in certificate-names is not a DNS name or IP address; give it without a scheme or port"
            )));
        }
        self.backup.check()
    }

    /// The hosts' members.
    pub fn members(&self) -> Vec<Member> {
        self.hosts.iter().map(|host| host.member.clone()).collect()
    }

    /// The text of a new file.
    pub fn text(&self) -> String {
        HEADER.to_owned() + &yaml(self)
    }
}

/// Adds settings to the text of a file, and keeps its comments. `None` if its layout does not allow that.
pub fn with_settings(text: &str, added: &Mapping) -> Option<String> {
    let mut expected = ClusterFile::parse(text).ok()?;
    expected.settings.extend(added.clone());
    let block = String::from_iter(yaml(added).lines().map(|line| format!("\n  {line}")));
    let section = format!("settings:{block}");
    let mut lines = Vec::from_iter(text.lines());
    match lines.iter().position(|line| ["settings:", "settings: {}"].contains(&line.trim_end())) {
        Some(place) => lines[place] = &section,
        None => lines.push(&section),
    }
    let edited = lines.join("\n") + "\n";
    if ClusterFile::parse(&edited).ok()? == expected { Some(edited) } else { None }
}

impl Default for Backups {
    fn default() -> Self {
        Self { to: LOCAL_STORE.to_owned(), flags: Vec::new() }
    }
}

impl Backups {
    /// The store's path, unless it is a bucket.
    pub fn directory(&self) -> Option<&str> {
        Some(self.to.strip_prefix("file://").unwrap_or(&self.to)).filter(|to| !to.contains("://"))
    }

    /// The files on the hosts that `--encrypt-to` names.
    pub fn key_files(&self) -> Vec<&str> {
        let words = Vec::from_iter(self.flags.iter().flat_map(|flag| flag.splitn(2, '=')));
        let values = words.windows(2).filter(|pair| pair[0] == "--encrypt-to").map(|pair| pair[1]);
        values.filter(|value| *value != "none" && !value.starts_with("age1")).collect()
    }

    /// systemd splits the flags into words, and expands `%` in the directory.
    pub fn check(&self) -> Result<(), Failure> {
        let is_plain = |text: &str| {
            text.chars()
                .all(|letter| letter.is_ascii_alphanumeric() || "-_./:+=@,".contains(letter))
        };
        let is_bucket =
            ["s3://", "az://", "gs://"].iter().any(|scheme| self.to.starts_with(scheme));
        if !is_plain(&self.to) || !self.directory().map_or(is_bucket, |path| path.starts_with('/'))
        {
            return Err(wrong(format!(
                "{:?} is not a backup store; give s3://, az:// or gs://bucket/prefix, or an absolute path on the \
                 hosts, without spaces or quotes",
                self.to
            )));
        }
        match self.flags.iter().find(|flag| !is_plain(flag)) {
            None => Ok(()),
            Some(flag) => Err(wrong(format!(
                "the backup flag {flag:?} has a space or quote; write one word for each item, as in --keep=14"
            ))),
        }
    }
}

impl Host {
    /// Parses `[NAME=][USER@]ADDRESS`.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn parse(word: &str) -> Result<Self, Failure> {
        let (name, ssh) =
            word.split_once('=').map_or((None, word), |(name, ssh)| (Some(name), ssh));
        let address = ssh.rsplit('@').next().unwrap_or(ssh);
        Self::new(name.unwrap_or(address), address, ssh)
    }

    /// Checks all parts.
    ///
    /// # Errors
    /// As [`Member::new`]; also when `ssh` could be taken for an option, or has a character that a shell interprets.
    pub fn new(name: &str, address: &str, ssh: &str) -> Result<Self, Failure> {
        let member = Member::new(name, address)?;
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.:@/".contains(letter);
        if ssh.is_empty() || ssh.starts_with(['-', '@']) || !ssh.chars().all(is_plain) {
            return Err(wrong(format!(
                "{ssh:?} is not an ssh destination; give [USER@]HOST, and put options into ~/.ssh/config"
            )));
        }
        Ok(Self { member, ssh: ssh.to_owned(), zone: None, is_replica: false })
    }
}

impl std::fmt::Display for Host {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.member {
            Member { name, address } if name == address => out.write_str(name),
            Member { name, address } => write!(out, "{name} ({address})"),
        }
    }
}

impl Serialize for Host {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (Member { name, address }, ssh) = (self.member.clone(), self.ssh.clone());
        let word = if name == address { ssh.clone() } else { format!("{name}={ssh}") };
        if Self::parse(&word).is_ok_and(|parsed| parsed == *self) {
            word.serialize(serializer)
        } else {
            let (zone, replica) = (self.zone.clone(), self.is_replica);
            HostFields { name: Some(name), address, ssh: Some(ssh), zone, replica }
                .serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Host {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let host = match Value::deserialize(deserializer)? {
            Value::String(word) => Self::parse(&word),
            fields @ Value::Mapping(_) => {
                // Through text, so that a zone such as 1 needs no quotes.
                let HostFields { name, address, ssh, zone, replica } =
                    serde_yaml::from_str(&yaml(&fields)).map_err(de::Error::custom)?;
                let [name, ssh] = [name, ssh].map(|part| part.unwrap_or_else(|| address.clone()));
                Self::new(&name, &address, &ssh).map(|host| Self {
                    zone,
                    is_replica: replica,
                    ..host
                })
            }
            other => Err(wrong(format!("{} is not a host", yaml(&other).trim()))),
        };
        host.map_err(de::Error::custom)
    }
}

/// Whether `cluster up` keeps this setting for itself.
pub fn is_reserved(key: &str) -> bool {
    key == "backup-cert-cn"
        || RESERVED.iter().any(|pattern| match pattern.split_once('*') {
            Some((start, end)) => key.starts_with(start) && key.ends_with(end),
            None => key == *pattern,
        })
}

/// A member reads its keys in any letter case.
fn in_lower_case(settings: Mapping) -> Mapping {
    let lower = |key: Value| key.as_str().map_or(key.clone(), |key| key.to_lowercase().into());
    settings.into_iter().map(|(key, value)| (lower(key), value)).collect()
}

/// What to do about the mistakes that cannot be seen, and that the parser describes worst.
fn remedy(text: &str) -> &'static str {
    if text.contains('\u{a0}') {
        "; replace the no-break spaces with normal spaces"
    } else if text.lines().any(|line| line.starts_with('\t')) {
        "; indent with spaces, not with tabs"
    } else {
        ""
    }
}

/// A number, with or without quotes.
fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse()
        .map_err(|_| de::Error::custom(format!("certificate-days is {text:?}, not a whole number")))
}

fn enabled() -> bool {
    true
}

fn one_year() -> u32 {
    365
}

/// A section whose lines are all commented out is null.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_a_host_survives_writing_the_file() {
        let text = "hosts: [10.0.0.1, m2=admin@b.example.com, {address: 'fd00::3', ssh: db3}]\n\
                    backup:\n  flags: [--keep, 14]\nsettings:\n";
        let file = ClusterFile::parse(text).unwrap();
        let parts =
            |host: &Host| format!("{} {} {}", host.member.name, host.member.address, host.ssh);
        assert_eq!(
            Vec::from_iter(file.hosts.iter().map(parts)),
            [
                "10.0.0.1 10.0.0.1 10.0.0.1",
                "m2 b.example.com admin@b.example.com",
                "fd00::3 fd00::3 db3"
            ]
        );
        assert_eq!(
            (file.backup.to.as_str(), file.backup.flags.join(" ")),
            (LOCAL_STORE, "--keep 14".into())
        );
        assert_eq!(ClusterFile::parse(&file.text()).unwrap(), file);
    }

    #[test]
    fn settings_are_added_without_changing_the_rest_of_the_text() {
        let added = serde_yaml::from_str("cors: a").unwrap();
        let edited = |rest: &str| with_settings(&format!("hosts: [a] # Mine.{rest}"), &added);
        let expected = "hosts: [a] # Mine.\nsettings:\n  cors: a\n";
        assert_eq!(edited("").unwrap(), expected);
        assert_eq!(edited("\nsettings: {}\n").unwrap(), expected);
        assert_eq!(edited("\nsettings:\n  b: 1").unwrap(), format!("{expected}  b: 1\n"));
        assert_eq!(edited("\nsettings: {b: 1}"), None);
        assert_eq!(edited("\nsettings:\n    b: 1"), None);
    }

    #[test]
    fn mistakes_are_refused_by_name() {
        for (text, part) in [
            ("", "hosts"),
            ("hosts: []", "1 to 7"),
            ("hosts:\n\t- a", "not with tabs"),
            ("hosts: [a]\nbackup:\u{a0}{}\nsettings: {}", "no-break"),
            ("hosts: [a]\ncertificate-days: '7'", "from 60"),
            ("hosts: [a]\ncertificate-names: ['b:2379']", "b:2379"),
            ("hosts: [a]\nca: {cert: org.pem}", "key"),
            ("hosts: [a, A]", "repeats"),
            ("hosts: ['a; reboot']", "not a host"),
            ("hosts: [-v@a]", "ssh destination"),
            ("hosts: [{address: a, ssh: -v}]", "ssh destination"),
            ("hosts: [{address: a, user: b}]", "user"),
            ("hosts: [a]\nhost: [b]", "host"),
            ("hosts: [a]\nhosts: [b]", "duplicate"),
            ("hosts: [a]\nsettings: {Data-Dir: /srv}", "data-dir"),
            (
                "hosts: [a]\nsettings: {listen-client-urls: 'http://0.0.0.0:4001'}",
                "listen-client-urls",
            ),
            ("hosts: [a]\nsettings: {quorum-loss-policy: auto}", "quorum-loss-policy"),
            ("hosts: [a]\nsettings: {peer-client-cert-auth: false}", "peer-client-cert-auth"),
            ("hosts: [a]\nbackup: {to: backups}", "not a backup store"),
            ("hosts: [a]\nbackup: {to: 'http://b'}", "not a backup store"),
            ("hosts: [a]\nbackup: {flags: ['--keep 3']}", "--keep=14"),
            ("hosts: [a]\ncertificate-days: 7", "certificate-days"),
        ] {
            let error = ClusterFile::parse(text).unwrap_err().to_string();
            assert!(error.starts_with(NAME) && error.contains(part), "{text}: {error}");
        }
    }
}
