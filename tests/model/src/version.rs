//! The simulated Juju version and its tools, hooks and quirks.

use crate::error::Error;

/// The simulated Juju version. Three versions are modelled in detail: [`Version::V2_9`], [`Version::V3_6`] and
/// [`Version::V4_0`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    /// The major version.
    pub major: u32,
    /// The minor version.
    pub minor: u32,
    /// The patch version.
    pub patch: u32,
}

const SINCE_1: Version = Version::new(1, 0, 0);
const LEADERSHIP_SINCE: Version = Version::new(1, 23, 2);
const SECRETS_SINCE: Version = Version::new(3, 0, 0);

/// Each hook tool, the first Juju version that has it, and the version that removed it.
const TOOLS: &[(&str, Version, Option<Version>)] = &[
    ("action-fail", SINCE_1, None),
    ("action-get", SINCE_1, None),
    ("action-log", Version::new(2, 5, 0), None),
    ("action-set", SINCE_1, None),
    ("application-version-set", Version::new(2, 0, 0), None),
    ("close-port", SINCE_1, None),
    ("config-get", SINCE_1, None),
    ("credential-get", Version::new(2, 5, 0), None),
    ("goal-state", Version::new(2, 5, 0), None),
    ("is-leader", LEADERSHIP_SINCE, None),
    ("juju-log", SINCE_1, None),
    ("juju-reboot", SINCE_1, None),
    ("leader-get", LEADERSHIP_SINCE, Some(Version::new(4, 0, 0))),
    ("leader-set", LEADERSHIP_SINCE, Some(Version::new(4, 0, 0))),
    ("network-get", Version::new(2, 0, 0), None),
    ("open-port", SINCE_1, None),
    ("opened-ports", SINCE_1, None),
    ("relation-get", SINCE_1, None),
    ("relation-ids", SINCE_1, None),
    ("relation-list", SINCE_1, None),
    ("relation-model-get", Version::new(3, 6, 2), None),
    ("relation-set", SINCE_1, None),
    ("resource-get", Version::new(2, 0, 0), None),
    ("secret-add", SECRETS_SINCE, None),
    ("secret-get", SECRETS_SINCE, None),
    ("secret-grant", SECRETS_SINCE, None),
    ("secret-ids", SECRETS_SINCE, None),
    ("secret-info-get", SECRETS_SINCE, None),
    ("secret-remove", SECRETS_SINCE, None),
    ("secret-revoke", SECRETS_SINCE, None),
    ("secret-set", SECRETS_SINCE, None),
    ("state-delete", Version::new(2, 8, 0), None),
    ("state-get", Version::new(2, 8, 0), None),
    ("state-set", Version::new(2, 8, 0), None),
    ("status-get", SINCE_1, None),
    ("status-set", SINCE_1, None),
    ("storage-add", SINCE_1, None),
    ("storage-get", SINCE_1, None),
    ("storage-list", SINCE_1, None),
    ("unit-get", SINCE_1, None),
];

impl Version {
    /// The LTS release of Juju 2.
    pub const V2_9: Self = Self::new(2, 9, 51);
    /// The LTS release of Juju 3.
    pub const V3_6: Self = Self::new(3, 6, 11);
    /// The current release.
    pub const V4_0: Self = Self::new(4, 0, 15);
    /// A Juju without leader election.
    pub const V1_18: Self = Self::new(1, 18, 4);

    /// Cycles through 2.9, 3.6 and 4.0 by seed, so that a suite with several seeds covers each.
    pub const fn of_seed(seed: u64) -> Self {
        match seed % 3 {
            0 => Self::V3_6,
            1 => Self::V4_0,
            _ => Self::V2_9,
        }
    }

    /// A version by its numbers.
    pub const fn new(major: u32, minor: u32, patch: u32) -> Self {
        Self { major, minor, patch }
    }

    /// Names of the hook tools of this version, sorted.
    pub fn tools(self) -> Vec<&'static str> {
        TOOLS.iter().map(|(name, ..)| *name).filter(|name| self.has_tool(name)).collect()
    }

    pub(crate) fn has_tool(self, name: &str) -> bool {
        let found = TOOLS.iter().find(|(tool, ..)| *tool == name);
        found.is_some_and(|(_, since, until)| {
            self >= *since && until.is_none_or(|until| self < until)
        })
    }

    /// Whether a new model accepts the client's ssh key without `juju add-ssh-key` (juju/juju#21159).
    pub(crate) fn adds_ssh_key(self) -> bool {
        self.major < 4
    }

    /// Whether non-leader units get `leader-settings-changed`.
    pub(crate) fn notifies_non_leaders(self) -> bool {
        self.major < 4 && self >= LEADERSHIP_SINCE
    }

    /// Whether peers are notified when a unit is removed. If not, `relation-list` keeps listing the unit until the
    /// peer's agent restarts. Other relations are unaffected (juju/juju#23326).
    pub(crate) fn notifies_peers_of_departures(self) -> bool {
        self.major < 4
    }

    /// Whether config-changed follows when an option is reset to its default.
    pub(crate) fn notifies_of_config_reset(self) -> bool {
        self.major < 4
    }

    /// Whether config-changed usually runs twice for one change.
    pub(crate) fn repeats_config_changed(self) -> bool {
        self.major >= 4
    }

    /// Whether an owner reads its tracked revision, like any consumer. Earlier versions always gave the owner the
    /// latest revision (juju/juju#16598).
    pub(crate) fn owners_follow_secrets(self) -> bool {
        let is_mended = |from: Self| self >= from && self.minor == from.minor;
        self >= Self::new(3, 4, 0) || is_mended(Self::new(3, 3, 1)) || is_mended(Self::new(3, 1, 7))
    }

    /// Whether a value of a secret holds 8 KiB at most (juju/juju#20287).
    pub(crate) fn has_small_secrets(self) -> bool {
        self < Self::new(3, 6, 9)
    }

    /// Whether a dying unit runs its peer-relation hooks after those of all other relations
    /// (juju/juju#18073).
    pub(crate) fn departs_peers_last(self) -> bool {
        self >= Self::new(3, 6, 0)
    }

    /// Whether a commit fails when it creates a secret for a dying owner (state/secrets.go).
    pub(crate) fn refuses_secrets_of_dying_owners(self) -> bool {
        self.major == 3
    }

    /// Whether a commit applies the changes of secrets one by one, before everything else, so that a refused commit leaves
    /// the earlier ones in place (apiserver/facades/agent/uniter/uniter.go).
    pub(crate) fn commits_secrets_first(self) -> bool {
        self.major == 3
    }

    /// Whether removing revision 1 of a secret also removes revisions 10 to 19, and so on (state/secrets.go).
    pub(crate) fn removes_revisions_by_prefix(self) -> bool {
        self.major == 3
    }

    /// Whether `secret-remove` only schedules a removal job (domain/unitstate/state/commithook.go).
    pub(crate) fn removes_secrets_later(self) -> bool {
        self.major >= 4
    }

    /// What `relation-get` reports for the other side of a relation that was removed by force. For the unit's own side it
    /// is always `permission denied`.
    pub(crate) fn gone_relation_error(self) -> &'static str {
        if self.major < 4 { "permission denied" } else { "relation not found" }
    }

    /// What `network-get` reports for the ID of a relation that was removed by force.
    pub(crate) fn stale_id_error(self, id: u32) -> String {
        if self.major < 4 { format!("relation {id} not found") } else { "permission denied".into() }
    }

    /// Whether `-departed` hooks usually run for a relation that was removed by force, although it is gone.
    pub(crate) fn departs_gone_relations(self) -> bool {
        self.major >= 4
    }

    /// Whether a commit fails when it names one relation by two IDs (domain/unitstate/state/commithook.go).
    pub(crate) fn counts_committed_relations(self) -> bool {
        self.major >= 4
    }

    /// Whether a refresh to a charm with a new endpoint is refused: the new charm's bindings are checked against the old
    /// charm.
    pub(crate) fn refuses_new_endpoints(self) -> bool {
        self.major >= 4
    }

    /// Whether a unit whose agent is down during a refresh keeps its charm until the next refresh.
    pub(crate) fn loses_refreshes(self) -> bool {
        self.major >= 4
    }

    /// Whether actions run on a unit whose hook has failed.
    pub(crate) fn runs_actions_in_error(self) -> bool {
        self.major >= 4
    }

    /// Whether this version has leader election.
    pub(crate) fn has_leaders(self) -> bool {
        self >= LEADERSHIP_SINCE
    }

    /// The program with which a machine runs a command in a unit's hook context.
    pub(crate) fn exec_program(self) -> &'static str {
        if self.major < 3 { "juju-run" } else { "juju-exec" }
    }

    /// Whether an action accepts undeclared parameters when its schema does not set `additionalProperties`.
    pub(crate) fn takes_unknown_params(self) -> bool {
        self.major < 4
    }
}

impl std::str::FromStr for Version {
    type Err = Error;

    /// Parses `4.0.15`, or `4.0` for the modelled release of that series.
    fn from_str(text: &str) -> Result<Self, Error> {
        let wrong = || {
            Error::new(format!(
                "invalid version \"{text}\": expected a version such as 4.0 or 3.6.8"
            ))
        };
        let numbers: Vec<u32> =
            text.split('.').map(str::parse).collect::<Result<_, _>>().map_err(|_| wrong())?;
        match numbers[..] {
            [major, minor, patch] => Ok(Self::new(major, minor, patch)),
            [major, minor] => {
                let known = [Self::V1_18, Self::V2_9, Self::V3_6, Self::V4_0];
                let is_meant = |one: &Self| (one.major, one.minor) == (major, minor);
                known.into_iter().find(is_meant).ok_or_else(wrong)
            }
            _ => Err(wrong()),
        }
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_has_two_or_three_components() {
        let typed = |text: &str| text.parse::<Version>().ok();
        assert_eq!(typed("4.0"), Some(Version::V4_0));
        assert_eq!(typed("3.6.8"), Some(Version::new(3, 6, 8)));
        for wrong in ["4", "5.0", "3.6.x", "3.6.8.1", ""] {
            assert_eq!(typed(wrong), None, "{wrong}");
        }
    }
}
