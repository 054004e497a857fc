//! Every flag there is, as data: the command line, the environment, the file, the help text and
//! docs/reference/flags.md are all made from these tables, so they cannot disagree.

mod clustering;
mod earlier_releases;
mod extensions;
mod features;
mod member;
mod monitoring;
mod security;

pub(crate) use self::earlier_releases::OBSOLETE;

/// What a flag's value looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Any text.
    Text,
    /// `true` or `false`; `--flag` alone means `true`.
    Bool,
    /// A whole number within these bounds, both included.
    Integer {
        /// Smallest accepted value.
        min: i64,
        /// Largest accepted value.
        max: i64,
    },
    /// A number of bytes, with or without a unit.
    Bytes {
        /// Smallest accepted value.
        min: i64,
    },
    /// A whole number of milliseconds within these bounds, both included.
    Milliseconds {
        /// Smallest accepted value.
        min: i64,
        /// Largest accepted value.
        max: i64,
    },
    /// Go's notation (`100ms`, `1h30m`); in a file, whole nanoseconds.
    Duration,
    /// URLs with scheme and port, separated by commas.
    Urls,
    /// One of these words.
    Choice(&'static [&'static str]),
    /// Words separated by commas.
    List,
}

impl Kind {
    /// How help and documentation name the kind.
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Bool => "bool",
            Self::Integer { .. } => "integer",
            Self::Bytes { .. } => "size",
            Self::Milliseconds { .. } => "milliseconds",
            Self::Duration => "duration",
            Self::Urls => "urls",
            Self::Choice(_) => "choice",
            Self::List => "list",
        }
    }
}

/// A whole number that is not negative and has no other bound.
pub(crate) const COUNT: Kind = Kind::Integer { min: 0, max: i64::MAX };

/// What happens when a flag is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The flag has its documented effect.
    Works,
    /// Accepted, without effect; a warning gives this reason.
    Ignored(&'static str),
    /// An alias of the named flag; using it causes a warning.
    AliasOf(&'static str),
}

/// Where help and documentation put a flag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// Flags for this member's process.
    Member,
    /// How members find each other.
    Clustering,
    /// Certificates and origins.
    Security,
    /// Tokens and passwords.
    Auth,
    /// Metrics and profiles.
    Monitoring,
    /// Log lines.
    Logging,
    /// Traces.
    Tracing,
    /// Tuning.
    Features,
    /// Flags that can cause data loss.
    Unsafe,
    /// The command line itself.
    General,
    /// Flags that etcd does not have.
    Quorate,
    /// Flags that only older etcd releases had.
    Older,
}

impl Group {
    /// The heading.
    pub fn title(self) -> &'static str {
        match self {
            Self::Member => "Member",
            Self::Clustering => "Clustering",
            Self::Security => "Security",
            Self::Auth => "Auth",
            Self::Monitoring => "Monitoring",
            Self::Logging => "Logging",
            Self::Tracing => "Tracing",
            Self::Features => "Features",
            Self::Unsafe => "Unsafe",
            Self::General => "General",
            Self::Quorate => "Quorate extensions",
            Self::Older => "Flags from older etcd releases",
        }
    }
}

/// One flag.
#[derive(Clone, Copy, Debug)]
pub struct Flag {
    /// The flag's name, without leading dashes.
    pub name: &'static str,
    /// The type of the flag's value.
    pub kind: Kind,
    /// In the flag's own notation; empty when there is none.
    pub default: &'static str,
    /// The effect of giving the flag.
    pub status: Status,
    /// One sentence or two.
    pub help: &'static str,
}

impl Flag {
    const fn new(
        name: &'static str,
        kind: Kind,
        default: &'static str,
        status: Status,
        help: &'static str,
    ) -> Self {
        Self { name, kind, default, status, help }
    }

    /// The environment variable of the same meaning: etcd's prefix, upper case, underscores.
    pub fn variable(&self) -> String {
        format!("ETCD_{}", self.name.to_uppercase().replace('-', "_"))
    }
}

/// Every flag but `--config-file`, `--help` and `--version`, in the order of the help text.
pub const GROUPS: [(Group, &[Flag]); 12] = [
    (Group::Member, member::FLAGS),
    (Group::Clustering, clustering::FLAGS),
    (Group::Quorate, extensions::FLAGS),
    (Group::Monitoring, monitoring::MONITORING),
    (Group::Logging, monitoring::LOGGING),
    (Group::Features, features::FEATURES),
    (Group::Security, security::SECURITY),
    (Group::Auth, security::AUTH),
    (Group::Tracing, monitoring::TRACING),
    (Group::Unsafe, features::UNSAFE),
    (Group::General, &[]),
    (Group::Older, earlier_releases::FLAGS),
];

/// The flags of all groups.
pub fn all() -> impl Iterator<Item = &'static Flag> {
    GROUPS.into_iter().flat_map(|(_, flags)| flags)
}

/// The flag of that name.
pub fn find(name: &str) -> Option<&'static Flag> {
    all().find(|flag| flag.name == name)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;
    use crate::config::value::Value;

    #[test]
    fn flag_names_are_unique() {
        let mut seen = HashSet::new();
        for flag in all() {
            assert!(seen.insert(flag.name), "--{} is defined twice", flag.name);
        }
        assert!(seen.len() >= 136, "etcd 3.6 alone has 136 flags, the tables {}", seen.len());
    }

    #[test]
    fn every_default_parses_as_the_type_of_its_flag() {
        for flag in all().filter(|flag| !flag.default.is_empty()) {
            let parsed = Value::parse(flag.kind, flag.default);
            assert!(parsed.is_ok(), "--{}: {parsed:?}", flag.name);
        }
    }

    #[test]
    fn every_alias_points_to_a_real_flag_of_the_same_type() {
        for flag in all() {
            if let Status::AliasOf(name) = flag.status {
                let target = find(name).unwrap_or_else(|| panic!("--{}: no --{name}", flag.name));
                assert!(!matches!(target.status, Status::AliasOf(_)), "--{}", flag.name);
                assert_eq!(target.kind, flag.kind, "--{}", flag.name);
            }
        }
    }

    #[test]
    fn every_flag_has_a_help_sentence() {
        for flag in all() {
            assert!(flag.help.ends_with('.') && flag.help.len() > 15, "--{}", flag.name);
        }
    }
}
