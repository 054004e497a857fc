//! The two settings files that `cluster up` writes on a host, and the edits that somebody else has made to them.
//!
//! The first line of each file has the checksum of the rest. A file without a matching line was written by
//! `tls cluster` or by hand, so its values are compared with `cluster.yaml` before it is replaced.

use serde_yaml::{Mapping, Value};

use super::checksum::checksum;
use super::file::{Backups, ClusterFile};
use crate::deploy::tls::host_files::{self, Variables, yaml};
use crate::deploy::tls::member::Member;

const HEADER: &str = "# Written by quoratectl cluster up; edit cluster.yaml instead. Checksum: ";

const ONLY_LEADER: &str = "--only-leader";

/// Keys that differ between `tls cluster`, a bootstrap and a running cluster.
const START_KEYS: [&str; 7] = [
    "initial-cluster",
    "initial-cluster-state",
    "cluster-size",
    "join-seeds",
    "join-seeds-file",
    "restore-from",
    "restore-from-optional",
];

/// How a member with an empty data directory starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// It bootstraps a cluster alone. Only the first host has this, and only until the cluster exists.
    Bootstrap,
    /// It joins the cluster, or waits for it.
    Join,
}

/// A member's settings.
pub fn member_settings(file: &ClusterFile, member: &Member, start: Start) -> Mapping {
    let mut settings = host_files::settings(member, file.voters().count());
    settings.extend(file.placement_settings(member));
    match start {
        Start::Bootstrap => {
            let alone = host_files::initial_cluster(std::slice::from_ref(member));
            settings.insert("initial-cluster".into(), alone.into());
            settings.shift_remove("join-seeds-file");
        }
        Start::Join => {
            settings.insert("initial-cluster-state".into(), "existing".into());
            settings.insert("restore-file".into(), "/var/lib/quorate/restore.db".into());
        }
    }
    let mut own: Vec<_> = file.settings.clone().into_iter().collect();
    // Moving a line in cluster.yaml must not restart the members.
    own.sort_by(|(one, _), (other, _)| one.as_str().cmp(&other.as_str()));
    settings.extend(own);
    settings.retain(|_, value| !value.is_null());
    settings
}

/// The text of `quorate.yaml`.
pub fn member_file(file: &ClusterFile, member: &Member, start: Start) -> String {
    with_checksum(&yaml(&member_settings(file, member, start)))
}

/// The variables of the backup service. A bucket is shared, so only the leader's host writes to it.
pub fn backup_variables(backups: &Backups, credentials: &Variables) -> Variables {
    let mut flags = backups.flags.clone();
    if backups.directory().is_none() && !flags.iter().any(|flag| flag == ONLY_LEADER) {
        flags.push(ONLY_LEADER.to_owned());
    }
    credentials
        .clone()
        .into_iter()
        .chain(host_files::backup_variables(&backups.to, &flags))
        .collect()
}

/// The text of `backup.env`.
pub fn backup_file(variables: &Variables) -> String {
    with_checksum(&host_files::environment_file(variables))
}

fn with_checksum(body: &str) -> String {
    format!("{HEADER}{}\n{body}", checksum(body))
}

/// Whether `cluster up` wrote exactly this text.
pub fn is_unedited(text: &str) -> bool {
    text.split_once('\n').is_some_and(|(_, body)| with_checksum(body) == text)
}

/// The settings of a host that `wanted` would drop or change.
pub fn edited_settings(present: Mapping, wanted: &Mapping) -> Mapping {
    let is_edit = |(key, value): &(Value, Value)| {
        wanted.get(key) != Some(value) && !START_KEYS.iter().any(|start| key == start)
    };
    present.into_iter().filter(is_edit).collect()
}

/// One line for each key whose value differs, with the old and the new value.
pub fn differences(old: &Mapping, new: &Mapping) -> Vec<String> {
    changed_keys(old, new).map(|key| difference(key, old, new)).collect()
}

/// The keys whose value differs, or that only one mapping has.
pub fn changed_keys<'a>(old: &'a Mapping, new: &'a Mapping) -> impl Iterator<Item = &'a Value> {
    let keys = new.keys().chain(old.keys().filter(|key| !new.contains_key(key)));
    keys.filter(|key| old.get(key) != new.get(key))
}

/// One line with the old and the new value of `key`.
pub fn difference(key: &Value, old: &Mapping, new: &Mapping) -> String {
    format!("{}: {} -> {}", shown(Some(key)), shown(old.get(key)), shown(new.get(key)))
}

/// A key or a value as messages show it.
pub fn shown(value: Option<&Value>) -> String {
    match value {
        None => "unset".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(value) => serde_json::to_string(value).unwrap_or_else(|_| yaml(value)),
    }
}

/// The variables of a host that `wanted` would drop or change.
pub fn edited_variables(present: Variables, wanted: &Variables) -> Variables {
    let is_edit = |(name, value): &(String, String)| match (name.as_str(), wanted.get(name)) {
        ("ETCDCTL_CERT" | "ETCDCTL_KEY", _) => false,
        ("BACKUP_FLAGS", Some(flags)) => {
            value.split_whitespace().any(|flag| !flags.split(' ').any(|kept| kept == flag))
        }
        (_, kept) => kept != Some(value),
    };
    present.into_iter().filter(is_edit).collect()
}

/// Parses an environment file, as systemd or a shell would read its `NAME=VALUE` lines.
///
/// # Errors
/// The number of the first line that has another form. Its text may be a secret.
pub fn parse_variables(text: &str) -> Result<Variables, usize> {
    let lines = text.lines().map(str::trim).zip(1..);
    let lines = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with(['#', ';']));
    lines.map(|(line, number)| parse_variable(line).ok_or(number)).collect()
}

fn parse_variable(line: &str) -> Option<(String, String)> {
    let (name, value) = line.strip_prefix("export ").unwrap_or(line).split_once('=')?;
    let (name, value) = (name.trim(), value.trim());
    let inside = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    let value = match (inside('"'), inside('\'')) {
        (Some(inner), _) => inner.replace(r"\\", "\0").replace("\\\"", "\"").replace('\0', r"\"),
        (_, Some(inner)) => inner.to_owned(),
        _ if value.starts_with(['"', '\'']) || value.contains(" #") => return None,
        _ => value.to_owned(),
    };
    let is_name = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    is_name.then(|| (name.to_owned(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(more: &str) -> ClusterFile {
        ClusterFile::parse(&format!("hosts: [a, b, c]\n{more}")).unwrap()
    }

    #[test]
    fn only_the_bootstrap_settings_can_create_a_cluster() {
        let file = file("settings: {audit-log: null, log-level: warn}");
        let settings = |start| member_settings(&file, &file.hosts[0].member, start);
        assert_eq!(settings(Start::Bootstrap)["initial-cluster"], "a=https://a:2380");
        let joining = settings(Start::Join);
        assert_eq!(joining["initial-cluster-state"], "existing");
        assert_eq!(joining["log-level"], "warn");
        assert!(!joining.contains_key("initial-cluster") && !joining.contains_key("audit-log"));
    }

    #[test]
    fn an_edit_is_found_until_the_cluster_file_has_it() {
        let (plain, member) = (file(""), Member::parse("a").unwrap());
        let written = member_file(&plain, &member, Start::Join);
        let edited = written.clone() + "log-level: warn\ninitial-cluster: old\n";
        assert!(is_unedited(&written) && !is_unedited(&edited));
        let lost = |file| {
            let wanted = member_settings(file, &member, Start::Join);
            yaml(&edited_settings(serde_yaml::from_str(&edited).unwrap(), &wanted))
        };
        assert_eq!(lost(&plain), "log-level: warn\n");
        assert_eq!(lost(&file("settings: {log-level: warn}")), "{}\n");

        let present = parse_variables("BACKUP_FLAGS=--encrypt-to k\nETCDCTL_KEY=root.key").unwrap();
        let lost = |more| {
            edited_variables(present.clone(), &backup_variables(&file(more).backup, &[].into()))
        };
        assert_eq!(Vec::from_iter(lost("").into_keys()), ["BACKUP_FLAGS"]);
        assert!(lost("backup: {to: 's3://b', flags: [--encrypt-to, k]}").is_empty());
    }

    #[test]
    fn variables_survive_quoting_and_an_unclear_line_is_refused() {
        let variables: Variables = [("A".to_owned(), r#"x "y" \\"z$'"#.to_owned())].into();
        assert_eq!(parse_variables(&host_files::environment_file(&variables)), Ok(variables));
        let parsed = parse_variables("# note\r\n\r\nexport A = 'b c'\r\n").unwrap();
        assert_eq!(parsed, [("A".to_owned(), "b c".to_owned())].into());
        for line in ["A", "=b", "A B=c", "A=\"b", "A=b # note", "$(a)=b"] {
            assert_eq!(parse_variables(&format!("\n{line}")), Err(2), "{line}");
        }
    }
}
