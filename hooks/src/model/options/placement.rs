//! The options for zones and roles, and the member's variables that follow from them.

use std::collections::BTreeMap;

use health::is_zone_name;
use juju::{Config, UnitName};
use serde::{Deserialize, Serialize};

use super::OptionError;
use super::values::{int, text};

/// The most voters that a cluster admits.
pub(super) const VOTERS_MAX: u8 = 7;

/// The leader priority in `leader-zone`: above the members' default of 1.
const PREFERRED_PRIORITY: u8 = 2;

/// The options `zones`, `leader-zone`, `tiebreaker-zone` and `max-voters`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlacementOptions {
    /// The zones that override Juju's, by member name.
    zones: BTreeMap<String, String>,
    leader_zone: Option<String>,
    tiebreaker_zone: Option<String>,
    /// 0 for no limit.
    voters_max: u8,
}

impl PlacementOptions {
    pub(super) fn read(config: &Config) -> Result<Self, OptionError> {
        let given = int(config, "max-voters", 0)?;
        let voters_max = u8::try_from(given).ok().filter(|max| *max <= VOTERS_MAX);
        let options = Self {
            zones: zones(&text(config, "zones", "")?)?,
            leader_zone: zone(config, "leader-zone")?,
            tiebreaker_zone: zone(config, "tiebreaker-zone")?,
            voters_max: voters_max.ok_or(OptionError::VotersOutOfRange { given })?,
        };
        if options.leader_zone.is_some() && options.leader_zone == options.tiebreaker_zone {
            return Err(OptionError::LeaderInTiebreakerZone);
        }
        Ok(options)
    }

    /// Whether no option is set.
    pub(super) fn is_unset(&self) -> bool {
        *self == Self::default()
    }

    /// The variables of the member with this name, whose machine Juju puts in `juju_zone`. A default gets no variable,
    /// so a change restarts only the members that it affects.
    pub(crate) fn variables(
        &self,
        member: &str,
        juju_zone: Option<&str>,
    ) -> Vec<(&'static str, String)> {
        let given = self.zones.get(member).map(String::as_str);
        let zone = given.or(juju_zone.filter(|zone| is_zone_name(zone)));
        let is_in = |named: &Option<String>| zone.is_some() && zone == named.as_deref();
        let priority = if is_in(&self.tiebreaker_zone) {
            Some(0)
        } else {
            is_in(&self.leader_zone).then_some(PREFERRED_PRIORITY)
        };
        let variables = [
            ("ETCD_ZONE", zone.map(str::to_owned)),
            ("ETCD_LEADER_PRIORITY", priority.map(|priority| priority.to_string())),
            ("ETCD_MAX_VOTERS", (self.voters_max > 0).then(|| self.voters_max.to_string())),
        ];
        variables.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }
}

fn zone(config: &Config, name: &'static str) -> Result<Option<String>, OptionError> {
    let given = text(config, name, "")?;
    if given.is_empty() {
        return Ok(None);
    }
    if is_zone_name(&given) {
        Ok(Some(given))
    } else {
        Err(OptionError::InvalidZone { name, given })
    }
}

/// Parses `UNIT=ZONE` pairs between commas or whitespace.
fn zones(text: &str) -> Result<BTreeMap<String, String>, OptionError> {
    let mut zones = BTreeMap::new();
    for pair in text.split(',').flat_map(str::split_whitespace) {
        let invalid = || OptionError::InvalidZonePair { given: pair.to_owned() };
        let (unit, zone) =
            pair.split_once('=').filter(|(_, zone)| is_zone_name(zone)).ok_or_else(invalid)?;
        let unit: UnitName = unit.parse().map_err(|_| invalid())?;
        if zones.insert(unit.member_name(), zone.to_owned()).is_some() {
            return Err(invalid());
        }
    }
    Ok(zones)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: &str) -> Result<PlacementOptions, OptionError> {
        PlacementOptions::read(&Config::from_config(serde_json::from_str(json).unwrap()))
    }

    #[test]
    fn option_overrides_jujus_zone_and_the_zone_decides_the_priority() {
        let options = read(
            r#"{"zones":"etcd/2=office,\r\n etcd/3=far","leader-zone":"east","tiebreaker-zone":"office"}"#,
        );
        let values = |member, juju_zone| {
            let variables = options.as_ref().unwrap().variables(member, juju_zone);
            Vec::from_iter(variables.into_iter().map(|(_, value)| value)).join(" ")
        };
        assert_eq!(values("etcd-0", Some("east")), "east 2");
        assert_eq!(values("etcd-1", Some("west")), "west");
        assert_eq!(values("etcd-2", Some("east")), "office 0");
        assert_eq!(values("etcd-3", None), "far");
        assert_eq!(values("etcd-4", None), "");
        assert_eq!(read("{}").unwrap().variables("etcd-0", None), []);
    }

    #[test]
    fn bad_option_is_named_with_its_fix() {
        for (json, option, fix) in [
            (r#"{"zones":"east"}"#, "zones", "etcd/0=east"),
            (r#"{"zones":"0=east"}"#, "zones", "etcd/0=east"),
            (r#"{"zones":"etcd/0="}"#, "zones", "etcd/0=east"),
            (r#"{"zones":"etcd/0=a etcd/0=b"}"#, "zones", "each unit once"),
            (r#"{"leader-zone":"a\nb"}"#, "leader-zone", "one line"),
            (r#"{"leader-zone":"a","tiebreaker-zone":"a"}"#, "tiebreaker-zone", "different"),
            (r#"{"max-voters":8}"#, "max-voters", "0 to 7"),
            (r#"{"max-voters":-1}"#, "max-voters", "0 to 7"),
        ] {
            let line = read(json).unwrap_err().to_string();
            assert!(line.contains(option) && line.contains(fix), "{json}: {line}");
        }
    }
}
