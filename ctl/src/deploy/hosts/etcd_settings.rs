//! The settings of an etcd that is taken over, and which of them `cluster.yaml` inherits.

use std::collections::{BTreeMap, BTreeSet};

use serde_yaml::{Mapping, Value};

use super::file::{NAME, is_reserved};
use crate::deploy::tls::host_files::{parse_settings, yaml};
use crate::deploy::tls::member::CLIENT_PORT;
use crate::model::failure::Failure;

pub const QUOTA: &str = "quota-backend-bytes";
const RETENTION: &str = "auto-compaction-retention";
const COMPACTION_MODE: &str = "auto-compaction-mode";

/// The settings that clients notice, that are the same on all hosts, and that name no file.
const INHERITED: [&str; 20] = [
    QUOTA,
    "max-txn-ops",
    "max-request-bytes",
    "max-concurrent-streams",
    RETENTION,
    COMPACTION_MODE,
    "watch-progress-notify-interval",
    "grpc-keepalive-min-time",
    "grpc-keepalive-interval",
    "grpc-keepalive-timeout",
    "heartbeat-interval",
    "election-timeout",
    "auth-token-ttl",
    "bcrypt-cost",
    "tls-min-version",
    "cors",
    "host-whitelist",
    "enable-v2",
    "enable-grpc-gateway",
    "metrics",
];

/// The settings with which etcd rejects some certificates of the CA that it trusts.
const CERTIFICATE_FILTERS: [&str; 2] = ["client-crl-file", "client-cert-allowed-hostname"];

/// What one etcd process was given, by the flags' names. Values may be secret.
#[derive(Debug, Default)]
pub struct EtcdSettings(BTreeMap<String, Value>);

impl EtcdSettings {
    /// Reads a process's command line and environment, with one item on each line.
    pub fn of_process(arguments: &str, environment: &str) -> Self {
        let mut settings = Self::default();
        let variables = environment.lines().filter_map(|line| line.strip_prefix("ETCD_"));
        for (name, value) in variables.filter_map(|variable| variable.split_once('=')) {
            settings.set(&name.to_lowercase().replace('_', "-"), value.into());
        }
        let mut words = arguments.lines().peekable();
        while let Some(word) = words.next() {
            let Some(flag) = flag_of(word) else { continue };
            let (name, value) = match flag.split_once('=') {
                Some(both) => both,
                None => (flag, words.next_if(|next| flag_of(next).is_none()).unwrap_or("true")),
            };
            settings.set(name, value.into());
        }
        settings
    }

    /// Reads a `--config-file`, beside which etcd ignores its flags and variables.
    pub fn of_file(text: &str) -> Result<Self, serde_yaml::Error> {
        let mut settings = Self::default();
        for (key, value) in parse_settings(text)? {
            let key = key.as_str().expect("parse_settings returns texts as keys");
            if key != "client-transport-security" {
                settings.set(key, value);
                continue;
            }
            let section: Option<BTreeMap<String, Value>> = serde_yaml::from_value(value)?;
            for (key, value) in section.unwrap_or_default() {
                let prefix = if key == "allowed-hostname" { "client-cert-" } else { "" };
                settings.set(&format!("{prefix}{key}"), value);
            }
        }
        Ok(settings)
    }

    fn set(&mut self, name: &str, value: Value) {
        let name = name.strip_prefix("experimental-").unwrap_or(name);
        let value = match value.as_str() {
            Some("true") => true.into(),
            Some("false") => false.into(),
            Some(text) => text.parse::<i64>().map_or(value.clone(), Value::from),
            None => value,
        };
        let is_empty = value.is_null() || value == "" || value == Value::Sequence(Vec::new());
        let is_default_quota = name == QUOTA && value == 0;
        if !is_empty && !is_default_quota {
            self.0.insert(name.to_owned(), value);
        }
    }

    /// The value of a setting that names a file.
    pub fn path(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_str()
    }

    /// A setting with which etcd rejects some certificates of its CA. `cluster.yaml` cannot have it.
    pub fn certificate_filter(&self) -> Option<&'static str> {
        CERTIFICATE_FILTERS.into_iter().find(|name| self.0.contains_key(*name))
    }
}

/// The text of a flag without its dashes. A negative number is a value.
fn flag_of(word: &str) -> Option<&str> {
    let flag = word.strip_prefix("--").or(word.strip_prefix('-'))?;
    if flag.starts_with(char::is_alphabetic) { Some(flag) } else { None }
}

/// The settings to add to `own`, those of `cluster.yaml`, so that the clients keep what etcd gave them.
///
/// # Errors
/// When the members have different values, and `own` does not decide.
pub fn inherited(members: &[&EtcdSettings], own: &Mapping) -> Result<Mapping, Failure> {
    let mut added = Mapping::new();
    for name in INHERITED.into_iter().filter(|name| !is_decided(name, own)) {
        let mut values = members.iter().filter_map(|member| member.0.get(name));
        let Some(first) = values.next() else {
            if name == RETENTION {
                // etcd keeps all history then. The null removes the default of `cluster up`.
                added.insert(name.into(), Value::Null);
            }
            continue;
        };
        if let Some(other) = values.find(|value| *value != first) {
            return Err(Failure::Other(format!(
                "etcd's members differ in {name} ({} and {}); put one value into the settings of {NAME}",
                yaml(first).trim(),
                yaml(other).trim()
            )));
        }
        added.insert(name.into(), first.clone());
    }
    Ok(added)
}

fn is_decided(name: &str, own: &Mapping) -> bool {
    // The mode is the retention's unit, so both must have the same source.
    if name == RETENTION || name == COMPACTION_MODE {
        return own.contains_key(RETENTION) || own.contains_key(COMPACTION_MODE);
    }
    own.contains_key(name)
}

/// The names of etcd's settings that `own` lacks, except those that every takeover replaces.
pub fn dropped<'a>(members: &[&'a EtcdSettings], own: &Mapping) -> BTreeSet<&'a str> {
    let all = members.iter().flat_map(|member| &member.0);
    let dropped = all.filter(|(name, value)| !own.contains_key(name) && !is_replaced(name, value));
    dropped.map(|(name, _)| name.as_str()).collect()
}

fn is_replaced(name: &str, value: &Value) -> bool {
    if name == "listen-client-urls" {
        let port = format!(":{CLIENT_PORT}");
        return value.as_str().is_some_and(|urls| urls.split(',').all(|url| url.ends_with(&port)));
    }
    is_reserved(name) || name.starts_with("initial-") || name.ends_with("auto-tls")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_flags(flags: &str) -> EtcdSettings {
        EtcdSettings::of_process(&flags.replace(' ', "\n"), "")
    }

    fn added(members: &[&EtcdSettings], own: &str) -> Result<String, Failure> {
        inherited(members, &serde_yaml::from_str(own).unwrap()).map(|added| yaml(&added))
    }

    #[test]
    fn flags_variables_and_a_file_give_the_same_settings() {
        let process = EtcdSettings::of_process(
            "--enable-v2\n-quota-backend-bytes\n-1\n--cors\n\n--max-txn-ops=1024\n--client-cert-allowed-hostname=a",
            "PATH=/bin\nETCD_MAX_TXN_OPS=5\nETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s",
        );
        let file = EtcdSettings::of_file(
            "{enable-v2: true, quota-backend-bytes: -1, cors: , max-txn-ops: 1024, \
             watch-progress-notify-interval: 5s, client-transport-security: {allowed-hostname: a}}",
        );
        assert_eq!(process.0, file.unwrap().0);
        assert_eq!(process.certificate_filter(), Some("client-cert-allowed-hostname"));
        assert_eq!(
            added(&[&process], "{}").unwrap(),
            "quota-backend-bytes: -1\nmax-txn-ops: 1024\nauto-compaction-retention: null\n\
             watch-progress-notify-interval: 5s\nenable-v2: true\n"
        );
    }

    #[test]
    fn members_that_differ_need_a_value_in_the_cluster_file() {
        let members = ["--max-txn-ops 200", "--max-txn-ops 300", "--quota-backend-bytes 0"];
        let [one, other, plain] = members.map(of_flags);
        let retention = "auto-compaction-retention: 1h";
        assert_eq!(added(&[&plain, &one], retention).unwrap(), "max-txn-ops: 200\n");
        let error = added(&[&one, &other], retention).unwrap_err().to_string();
        assert!(error.contains("max-txn-ops (200 and 300)"), "{error}");
        let decided = format!("{retention}\nmax-txn-ops: null");
        assert_eq!(added(&[&one, &other], &decided).unwrap(), "{}\n");
    }

    #[test]
    fn hours_of_the_cluster_file_do_not_become_revisions() {
        let etcd = of_flags("--auto-compaction-mode revision --auto-compaction-retention 1000");
        assert_eq!(added(&[&etcd], "auto-compaction-retention: 24").unwrap(), "{}\n");
    }

    #[test]
    fn every_other_setting_is_named_unless_the_takeover_replaces_it() {
        let usual = of_flags(
            "--name a --data-dir /d --initial-cluster-token t --listen-client-urls http://a:2379 --log-level warn",
        );
        let own = serde_yaml::from_str("log-level: info").unwrap();
        assert!(dropped(&[&usual], &own).is_empty());
        let special = of_flags("--auth-token jwt --listen-client-urls http://a:2379,http://a:4001");
        assert_eq!(
            Vec::from_iter(dropped(&[&special], &own)),
            ["auth-token", "listen-client-urls"]
        );
    }
}
