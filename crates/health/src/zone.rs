//! Zones: what a name may look like, and which zone the quorum depends on.

use std::collections::BTreeMap;

use crate::quorum_size;

/// The longest name of a zone. It travels in every echo response, which must fit one packet.
const ZONE_BYTES_MAX: usize = 128;

/// What [`is_zone_name`] accepts, for error messages.
pub const ZONE_RULE: &str = "a zone has 1 to 128 bytes and no control characters";

/// Whether `name` can name a zone. Clouds choose the names, and some have spaces or slashes.
pub fn is_zone_name(name: &str) -> bool {
    (1..=ZONE_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control)
}

/// A zone without which the other voters are no quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CriticalZone {
    /// The zone's name.
    pub name: String,
    /// The voters in the zone.
    pub voters_inside: usize,
    /// All voters.
    pub voters: usize,
}

impl CriticalZone {
    /// Finds the zone among those of all voters. `None` if fewer than two zones are known: the operator then has only
    /// one, or does not use zones.
    pub(crate) fn among(zones: &[Option<String>]) -> Option<Self> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for zone in zones.iter().flatten() {
            *counts.entry(zone).or_default() += 1;
        }
        if counts.len() < 2 {
            return None;
        }
        let voters = zones.len();
        let (name, voters_inside) =
            counts.into_iter().find(|(_, inside)| voters - inside < quorum_size(voters))?;
        Some(Self { name: name.to_owned(), voters_inside, voters })
    }

    /// The warning and its remedy, in one line.
    pub fn advice(&self) -> String {
        let Self { name, voters_inside, voters } = self;
        format!(
            "zone {name} has {voters_inside} of {voters} voters, so its loss would end the quorum: spread the \
             voters over three zones"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One letter for each voter's zone, and `?` for an unknown one.
    fn critical(letters: &str) -> Option<String> {
        let zone = |letter: char| (letter != '?').then(|| letter.to_string());
        CriticalZone::among(&Vec::from_iter(letters.chars().map(zone))).map(|zone| zone.name)
    }

    #[test]
    fn zone_is_critical_if_the_rest_is_no_quorum() {
        for (letters, zone) in [("abb", "b"), ("aabb", "a"), ("abbc", "b"), ("aaab?", "a")] {
            assert_eq!(critical(letters).as_deref(), Some(zone), "{letters}");
        }
        for letters in ["abc", "aabbc", "ab?", "aab??"] {
            assert_eq!(critical(letters), None, "{letters}");
        }
    }

    #[test]
    fn one_zone_or_none_is_no_finding() {
        for letters in ["", "a", "aaa", "???", "aa?"] {
            assert_eq!(critical(letters), None, "{letters}");
        }
    }

    #[test]
    fn name_is_one_short_line() {
        assert!(is_zone_name("eu-west-1a") && is_zone_name("Cluster 1/Resources/zürich"));
        assert!(!is_zone_name("") && !is_zone_name("a\nb") && !is_zone_name("\u{1b}[31m"));
        assert!(!is_zone_name(&"z".repeat(ZONE_BYTES_MAX + 1)));
        assert!(ZONE_RULE.contains(&ZONE_BYTES_MAX.to_string()));
    }
}
