//! Tells the member which units are gone, so that it refuses their join requests while it leads.
//!
//! A force-removed unit runs no hook, so its service stays enabled on a machine that may boot again. An application
//! never reuses a unit's number. The list is therefore safe when it is out of date, unlike a list of the units that
//! exist, which would keep a new unit out until the leader's unit has run a hook.

use std::collections::BTreeSet;

use juju::UnitName;

use crate::machine::files::{self, PUBLIC_MODE};
use crate::model::error::FileError;
use crate::model::facts::Facts;
use crate::model::settings::Settings;

/// Starts a line of the seeds file that names a removed member.
const REMOVED: &str = "#!removed ";

/// The number of removed units that are listed, newest first. A member reads at most 64 KiB of seeds.
const UNITS_MAX: usize = 256;

/// Writes the seeds and the members of removed units.
pub(super) fn write_seeds_file(facts: &Facts, settings: &Settings) -> Result<(), FileError> {
    let path = facts.paths.seeds();
    let previous = files::read(&path)?.unwrap_or_default();
    let mut text = settings.seeds_file();
    for unit in removed_units(facts, &previous).iter().rev().take(UNITS_MAX) {
        text.extend([REMOVED, &unit.member_name(), "\n"]);
    }
    files::write(&path, &text, PUBLIC_MODE).map(drop)
}

/// The units that are gone. The `previous` seeds file keeps those that a restore has made the cluster forget.
fn removed_units(facts: &Facts, previous: &str) -> BTreeSet<UnitName> {
    let mut units: BTreeSet<UnitName> =
        known_units(facts).into_iter().filter(|unit| facts.is_gone(unit)).collect();
    let listed = previous.lines().filter_map(|line| line.strip_prefix(REMOVED));
    for unit in listed.filter_map(UnitName::from_member_name) {
        // Storage from an earlier application has tombstones with numbers that this application has yet to use.
        let exists = facts.goal.as_ref().is_some_and(|goal| goal.contains_key(&unit));
        if !exists {
            units.insert(unit);
        }
    }
    units
}

/// The units that have departed, or that have or had a member.
fn known_units(facts: &Facts) -> Vec<UnitName> {
    let mut units = Vec::from_iter(facts.departing.clone());
    if let Some(peer) = &facts.peer {
        units.extend(peer.departed.keys().cloned());
    }
    if let Some(agent) = &facts.agent {
        let members = agent.members.iter().map(|member| member.name.as_str());
        let former_members = agent.tombstones.iter().map(|tombstone| tombstone.name.as_str());
        units.extend(members.chain(former_members).filter_map(UnitName::from_member_name));
    }
    units
}

#[cfg(test)]
mod tests {
    use json_types::status::TombstoneStatus;

    use super::*;
    use crate::tests::fixture::member;

    fn names(facts: &Facts, previous: &str) -> Vec<String> {
        removed_units(facts, previous).iter().map(UnitName::member_name).collect()
    }

    #[test]
    fn former_member_is_refused_only_if_its_unit_is_gone() {
        let mut facts = member(0, &[1]);
        let tombstone = |name: &str| TombstoneStatus { name: name.into(), ..Default::default() };
        facts.agent.as_mut().unwrap().tombstones =
            ["etcd-1", "etcd-2", "other-3", ""].map(tombstone).into();
        assert_eq!(names(&facts, ""), ["etcd-2"]);
        facts.goal = None;
        assert_eq!(names(&facts, ""), [""; 0], "only goal-state proves that a unit is gone");
    }

    #[test]
    fn name_stays_listed_without_a_tombstone_until_its_unit_exists() {
        let mut facts = member(0, &[1]);
        let previous = "http://a:1\n#!removed etcd-2\n#!removed etcd-1\n";
        assert_eq!(names(&facts, previous), ["etcd-2"]);
        (facts.goal, facts.agent) = (None, None);
        assert_eq!(names(&facts, "#!removed etcd-2\n"), ["etcd-2"]);
    }
}
