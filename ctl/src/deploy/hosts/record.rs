//! `/etc/quorate/cluster.json`: what was last applied, as each host keeps it.
//!
//! The record tells an edit from an older copy of the workstation's directory, and replaces everything in a lost
//! directory but the keys. A run reads and writes it under the hosts' locks. The highest generation counts.

use serde::{Deserialize, Serialize};
use serde_yaml::{Mapping, Value};

use super::checksum::checksum;
use super::file::{self, ClusterFile};
use super::settings::differences;
use super::state::State;
use crate::deploy::tls::host_files::Variables;
use crate::deploy::tls::pki::Ledgers;
use crate::model::failure::Failure;

/// The file's name on a host. Only root can read it.
pub const NAME: &str = "cluster.json";

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Record {
    pub applied: Applied,
    /// Has the generation.
    pub state: State,
    /// What all copies of the directory have issued and revoked. It changes without a new generation, and each copy
    /// merges those of all hosts. Empty if a release before 0.6 wrote the record.
    #[serde(default)]
    pub ledgers: Ledgers,
}

/// What the operator has asked for.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Applied {
    /// The text of `cluster.yaml`.
    pub file: String,
    /// The package's checksum.
    pub package: Option<String>,
    /// The content of `tls/backup.env`.
    pub credentials: Variables,
    /// The checksum of the trusted and the signing CAs.
    pub cas: String,
}

/// How a directory relates to the hosts' record.
#[derive(Debug, PartialEq, Eq)]
pub enum Freshness {
    /// The directory has seen what was last applied, so each difference is an edit.
    Current,
    /// Another copy has changed the CAs.
    OlderKeys,
    /// Applying the directory would undo these changes of another copy.
    OlderFiles(Vec<String>),
}

impl Record {
    /// Judges a directory that has this state, and asks for `own`. Its file is not based on the state if `tls` was replaced.
    pub fn judge(
        &self,
        state: &State,
        is_file_based_on_state: bool,
        own: &Applied,
    ) -> Result<Freshness, Failure> {
        let is_state_current =
            state.generation > self.state.generation || state.applied == self.state.applied;
        if is_state_current && is_file_based_on_state {
            return Ok(Freshness::Current);
        }
        if !is_state_current && own.cas != self.applied.cas {
            return Ok(Freshness::OlderKeys);
        }
        let (applied, wanted) = (self.applied.parsed()?, own.parsed()?);
        let mut undone = file_differences(&applied, &wanted);
        if own.package != self.applied.package {
            let [old, new] = [applied.package, wanted.package]
                .map(|path| path.map_or("unset".to_owned(), |path| path.display().to_string()));
            if old == new {
                undone.push(format!("the content of {old} (move that file away too)"));
            } else {
                undone.push(format!("package: {old} -> {new}"));
            }
        }
        if own.credentials != self.applied.credentials {
            undone.push("the content of tls/backup.env (move that file away too)".to_owned());
        }
        Ok(if undone.is_empty() { Freshness::Current } else { Freshness::OlderFiles(undone) })
    }

    /// The error for [`Freshness::OlderFiles`].
    pub fn refusal(&self, undone: &[String]) -> String {
        format!(
            "this directory is older than the hosts' generation {}, and would change:\n  {}\nMove {} away and run \
             the command again: it fetches the hosts' file. Then repeat your own edits",
            self.state.generation,
            undone.join("\n  "),
            file::NAME
        )
    }
}

impl Applied {
    pub fn checksum(&self) -> String {
        checksum(&serde_json::to_string(self).expect("the record is plain JSON"))
    }

    pub fn parsed(&self) -> Result<ClusterFile, Failure> {
        ClusterFile::parse(&self.file).map_err(|error| {
            Failure::Other(format!("the hosts' {error}; use the quoratectl that has applied it"))
        })
    }
}

/// The differences between two files, without paths and ssh destinations, which depend on the workstation.
pub fn file_differences(old: &ClusterFile, new: &ClusterFile) -> Vec<String> {
    let outer = differences(&comparable(old), &comparable(new));
    [outer, differences(&old.settings, &new.settings)].concat()
}

fn comparable(file: &ClusterFile) -> Mapping {
    let mut hosts = Vec::from_iter(file.hosts.iter().map(ToString::to_string));
    hosts.sort();
    let values: [(&str, Value); 6] = [
        ("hosts", hosts.into()),
        ("authentication", file.authentication.into()),
        ("certificate-days", file.certificate_days.into()),
        ("certificate-names", file.certificate_names.clone().into()),
        ("backup.to", file.backup.to.clone().into()),
        ("backup.flags", file.backup.flags.clone().into()),
    ];
    values.into_iter().map(|(key, value)| (key.into(), value)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(generation: u64, file: &str) -> Record {
        let (file, cas) = (file.to_owned(), "first".to_owned());
        let applied = Applied { file, package: None, credentials: Variables::new(), cas };
        let state = State { generation, applied: Some(applied.checksum()), ..State::default() };
        Record { applied, state, ledgers: Ledgers::default() }
    }

    #[test]
    fn the_same_file_is_an_edit_or_an_older_copy_depending_on_its_base() {
        let (old, new) = (record(1, "hosts: [a]"), record(2, "hosts: [a]\nsettings: {quota: 8}"));
        let undone = Freshness::OlderFiles(vec!["quota: 8 -> unset".to_owned()]);
        assert_eq!(new.judge(&new.state, true, &old.applied).unwrap(), Freshness::Current);
        assert_eq!(new.judge(&old.state, true, &old.applied).unwrap(), undone);
        assert_eq!(
            new.judge(&State::default(), true, &old.applied).unwrap(),
            undone,
            "a copy of 0.4"
        );
        let forked = record(2, "hosts: [a]");
        assert_eq!(new.judge(&forked.state, true, &forked.applied).unwrap(), undone);
        assert_eq!(old.judge(&new.state, true, &new.applied).unwrap(), Freshness::Current);
    }

    #[test]
    fn older_file_beside_the_newest_tls_is_no_edit() {
        let (old, new) = (record(1, "hosts: [a]"), record(2, "hosts: [a]\nsettings: {quota: 8}"));
        let undone = Freshness::OlderFiles(vec!["quota: 8 -> unset".to_owned()]);
        assert_eq!(new.judge(&new.state, false, &old.applied).unwrap(), undone);
        assert_eq!(new.judge(&new.state, false, &new.applied).unwrap(), Freshness::Current);
    }

    #[test]
    fn older_copy_catches_up_only_with_equal_content() {
        let (copy, hosts) = (record(1, "hosts: [b, me@a] # Mine."), record(2, "hosts: [a, b]"));
        let judge = |own: Applied| hosts.judge(&copy.state, true, &own).unwrap();
        let own = || copy.applied.clone();
        assert_eq!(judge(own()), Freshness::Current);
        assert_eq!(judge(Applied { cas: "second".into(), ..own() }), Freshness::OlderKeys);
        assert_ne!(judge(Applied { package: Some("1".into()), ..own() }), Freshness::Current);
        let credentials = [("KEY".to_owned(), "old".to_owned())].into();
        assert_ne!(judge(Applied { credentials, ..own() }), Freshness::Current);
    }
}
