//! Errors in the member's options. Each message is one line that names the option and the fix.

use super::placement::VOTERS_MAX;
use super::values::{OptionTypeError, shown};
use super::{ELECTION_MS_MAX, EXTRA_ARGS_BYTES_MAX, GRACE_S_MAX, QUOTA_BYTES_MIN};

/// Why an option of the member, or `pause-after-unit-refresh`, is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OptionError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    /// The number is not a TCP port.
    #[error("option {name} is {given}: use a port from 1 to 65535")]
    PortOutOfRange {
        /// The option's name.
        name: &'static str,
        /// The configured value.
        given: i64,
    },
    /// Clients and peers cannot share a port.
    #[error("options port and management-port are both {port}: use different ports")]
    SamePorts {
        /// The value of both options.
        port: u16,
    },
    /// `heartbeat-interval` is out of range.
    #[error("option heartbeat-interval is {given}: use a value from {low} to {high} milliseconds")]
    HeartbeatOutOfRange {
        /// The configured value.
        given: i64,
        /// The minimum, in milliseconds.
        low: i64,
        /// The maximum, in milliseconds.
        high: i64,
    },
    /// `election-timeout` is too long, or too short for the heartbeat interval.
    #[error(
        "option election-timeout is {given}: use a value from {least} (5 times heartbeat-interval) to \
         {ELECTION_MS_MAX} ms"
    )]
    ElectionTimeoutOutOfRange {
        /// The configured value.
        given: i64,
        /// The minimum, in milliseconds.
        least: i64,
    },
    /// The quota cannot hold one large request.
    #[error(
        "option quota-backend-bytes is {given}: use at least {QUOTA_BYTES_MIN} bytes, such as 8589934592 for \
         8 GiB"
    )]
    QuotaTooSmall {
        /// The configured value.
        given: i64,
    },
    /// `auto-compaction-mode` is not one of etcd's modes.
    #[error("option auto-compaction-mode is `{}`: use periodic or revision", shown(given))]
    UnknownCompactionMode {
        /// The configured value.
        given: String,
    },
    /// `auto-compaction-retention` can be neither a duration nor a number.
    #[error(
        "option auto-compaction-retention is `{}`: use a duration such as 1h, or a number",
        shown(given)
    )]
    InvalidRetention {
        /// The configured value.
        given: String,
    },
    /// A word of `zones` is not `UNIT=ZONE`, or repeats a unit.
    #[error("option zones has `{}`: use each unit once, as in etcd/0=east", shown(given))]
    InvalidZonePair {
        /// The word.
        given: String,
    },
    /// The value cannot name a zone.
    #[error("option {name} is `{}`: use one line with the name of a zone", shown(given))]
    InvalidZone {
        /// The option's name.
        name: &'static str,
        /// The configured value.
        given: String,
    },
    /// A tiebreaker never keeps leadership.
    #[error("options leader-zone and tiebreaker-zone are equal: use different zones")]
    LeaderInTiebreakerZone,
    /// `max-voters` is negative or too large.
    #[error("option max-voters is {given}: use a value from 0 to {VOTERS_MAX}")]
    VotersOutOfRange {
        /// The configured value.
        given: i64,
    },
    /// `tls-grace` is negative or too long.
    #[error("option tls-grace is {given}: use a value from 0 to {GRACE_S_MAX} seconds")]
    GraceOutOfRange {
        /// The configured value.
        given: i64,
    },
    /// `pause-after-unit-refresh` has an unknown value.
    #[error("option pause-after-unit-refresh is `{}`: use none, first or all", shown(given))]
    UnknownPause {
        /// The configured value.
        given: String,
    },
    /// `extra-args` exceeds its size limit.
    #[error("option extra-args has {bytes} bytes: use at most {EXTRA_ARGS_BYTES_MAX}")]
    ExtraArgsTooLong {
        /// The length of the value.
        bytes: usize,
    },
    /// `extra-args` has a character that systemd would interpret.
    #[error(
        "option extra-args contains {}: write flags without quotes",
        character.escape_default()
    )]
    SpecialCharacter {
        /// The first such character.
        character: char,
    },
    /// `extra-args` does not begin with a flag.
    #[error(
        "option extra-args begins with `{}`: use flags, such as --snapshot-count=50000",
        shown(word)
    )]
    NotAFlag {
        /// The first word.
        word: String,
    },
    /// `extra-args` has a flag that only the charm may set.
    #[error("option extra-args contains --{flag}, which the charm sets: remove it")]
    ReservedFlag {
        /// The flag, without leading dashes.
        flag: String,
    },
    /// `extra-args` has a flag that an option sets.
    #[error("option extra-args contains --{flag}: use option {option}")]
    FlagHasOption {
        /// The flag, without leading dashes.
        flag: String,
        /// The option to use.
        option: &'static str,
    },
    /// Both spellings of an option are set, to different values.
    #[error(
        "options {earlier} and {current} are {earlier_value} and {current_value}: reset {earlier}"
    )]
    ConflictingSpellings {
        /// The option's name in the earlier charm.
        earlier: &'static str,
        /// The option's current name.
        current: &'static str,
        /// The value under the earlier name.
        earlier_value: String,
        /// The value under the current name.
        current_value: String,
    },
    /// An option of an earlier charm is set that has a replacement.
    #[error("option {earlier} is not supported: reset it and {remedy}")]
    Replaced {
        /// The option's name in the earlier charm.
        earlier: &'static str,
        /// What to do instead.
        remedy: &'static str,
    },
    /// The earlier charm's `bind_with_insecure_http` is set.
    #[error("option bind_with_insecure_http is not supported: reset it, and use option tls")]
    InsecureHttp,
    /// An error whose message must name the options as the operator spelled them.
    #[error("{}", respelled(error, renamed))]
    EarlierSpelling {
        /// The error under the current names.
        error: Box<OptionError>,
        /// The earlier and the current name of each option that was set by its earlier name.
        renamed: Vec<(&'static str, &'static str)>,
    },
}

fn respelled(error: &OptionError, renamed: &[(&str, &str)]) -> String {
    renamed
        .iter()
        .fold(error.to_string(), |line, (earlier, current)| line.replace(current, earlier))
}
