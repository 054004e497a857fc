//! A member's zone, leader priority and role.

use raft::{Placement, WantedRole};

use super::build::FlagReader;
use super::error::ConfigError;

/// Reads `--zone`, `--leader-priority`, `--replica` and `--max-voters`.
pub(super) fn placement(get: &FlagReader<'_>) -> Result<Placement, ConfigError> {
    let zone = Some(get.text("zone")?.trim().to_owned()).filter(|zone| !zone.is_empty());
    if zone.as_deref().is_some_and(|zone| !health::is_zone_name(zone)) {
        return Err(get.settings.invalid("zone", health::ZONE_RULE.into()));
    }
    let byte =
        |name| Ok::<_, ConfigError>(u8::try_from(get.count(name)?).expect("the flag has bounds"));
    Ok(Placement {
        zone,
        leader_priority: byte("leader-priority")?,
        role: if get.bool("replica")? { WantedRole::Replica } else { WantedRole::Voter },
        voters_max: Some(byte("max-voters")?).filter(|max| *max > 0),
    })
}
