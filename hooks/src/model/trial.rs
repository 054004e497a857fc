//! Lets one member try a change before the others.
//!
//! A release or option that keeps a member from becoming ready costs its unit minutes of downtime. The first unit to
//! try it reports a failure in two ways: in its databag, for the other units' next hooks, and by holding a lock for a
//! while, for hooks that are already running.

use std::time::Duration;

use juju::UnitName;
use release::digest;

use super::facts::PeerRelation;
use super::options::Options;

/// Key in a unit's peer databag that names the change which failed on that unit.
pub const FAILED: &str = "failed-change";

/// TTL of a trial lock that is not released: long enough for every hook that waited for the restart lock to finish.
pub const TRIAL_TTL: Duration = Duration::from_secs(600);

/// A short name for running a release with these options, the same on every unit.
pub fn name(release: &str, options: &Options) -> String {
    let options = serde_json::to_string(options).expect("options always serialize to JSON");
    let text = format!("{release} {options}");
    let digest = digest::of(text.as_bytes()).expect("reading from memory cannot fail");
    format!("{digest:016x}")
}

/// The unit whose databag reports that `change` failed there. A replica does not count: its link alone may be the cause.
pub fn failed_at(
    peer: &PeerRelation,
    change: &str,
    is_replica: impl Fn(&UnitName) -> bool,
) -> Option<UnitName> {
    let mut of_voters = peer.units.iter().filter(|(unit, _)| !is_replica(unit));
    let says_so = of_voters.find(|(_, bag)| bag.get(FAILED).is_some_and(|failed| failed == change));
    says_so.map(|(unit, _)| unit.clone())
}

/// Name of the lock that the first member to try `change` holds.
pub fn lock_name(change: &str) -> String {
    format!("trial-{change}")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use juju::Config;

    use super::*;

    fn options(json: &str) -> Options {
        Options::read(&Config::from_config(serde_json::from_str(json).unwrap())).unwrap()
    }

    #[test]
    fn a_change_has_one_name_per_release_and_options() {
        let first = name("abc", &options("{}"));
        assert_eq!(first, name("abc", &options("{}")));
        assert_ne!(first, name("abd", &options("{}")));
        assert_ne!(first, name("abc", &options(r#"{"port":4001}"#)));
        let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        assert!(lock_name(&first).len() <= 64 && lock_name(&first).chars().all(is_allowed));
    }

    #[test]
    fn only_the_very_change_that_failed_elsewhere_counts() {
        let bag = |text: &str| BTreeMap::from([(FAILED.to_owned(), text.to_owned())]);
        let units = [("etcd/1".parse().unwrap(), bag("")), ("etcd/2".parse().unwrap(), bag("aa"))];
        let peer = PeerRelation {
            id: "cluster:0".parse().unwrap(),
            app: BTreeMap::new(),
            own: bag("bb"),
            units: units.into(),
            departed: BTreeMap::new(),
        };
        assert_eq!(failed_at(&peer, "aa", |unit| unit.number() == 2), None);
        assert_eq!(failed_at(&peer, "aa", |_| false), Some("etcd/2".parse().unwrap()));
        assert_eq!(
            failed_at(&peer, "bb", |_| false),
            None,
            "a failure on this unit is recorded in the stored state instead"
        );
    }
}
