//! Validates the charm's options. Each error is one line that names the option and the fix.

mod earlier;
mod error;
pub mod extra_sans;
mod placement;
pub mod source;
pub(crate) mod values;

use json_types::phrases::ENVIRONMENT_VARIABLE;
use juju::Config;

use super::status::MemberText;
use serde::{Deserialize, Serialize};

use values::{boolean, int, text};

pub use error::OptionError;
pub use placement::PlacementOptions;
pub use values::OptionTypeError;

/// The default of `auto-compaction-retention`.
pub const AUTO: &str = "auto";

/// Longest `extra-args`, in bytes.
const EXTRA_ARGS_BYTES_MAX: usize = 4096;

/// Bounds of `heartbeat-interval`, in milliseconds.
const HEARTBEAT_MS: (i64, i64) = (10, 10_000);

/// Longest `election-timeout`, in milliseconds; etcd's own limit.
const ELECTION_MS_MAX: i64 = 50_000;

/// Minimum number of heartbeats per election timeout, as the agent requires.
const HEARTBEATS_PER_ELECTION: i64 = 5;

/// Minimum positive `quota-backend-bytes`. A smaller quota cannot hold one large request, and was probably meant in
/// another unit.
const QUOTA_BYTES_MIN: i64 = 1 << 20;

/// Default of `tls-grace`, in seconds: one interval of update-status.
const GRACE_S: i64 = 300;

/// Maximum of `tls-grace`, in seconds: one week.
const GRACE_S_MAX: u64 = 7 * 24 * 3600;

/// Flags that only the charm may set, because they tie the member to its unit.
const OWN_FLAGS: [&str; 17] = [
    "admin-socket",
    "advertise-client-urls",
    "config-file",
    "data-dir",
    "discovery",
    "discovery-endpoints",
    "discovery-srv",
    "discovery-token",
    "force-new-cluster",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
    "initial-cluster-token",
    "join-password-file",
    "join-seeds",
    "join-seeds-file",
    "name",
];

/// Flags that are set through an option, each with that option's name.
const OPTION_FLAGS: [(&str, &str); 24] = [
    ("audit-log", "audit-log"),
    ("auto-compaction-mode", "auto-compaction-mode"),
    ("auto-compaction-retention", "auto-compaction-retention"),
    ("election-timeout", "election-timeout"),
    ("heartbeat-interval", "heartbeat-interval"),
    ("listen-client-urls", "port or bind-to-all-interfaces"),
    ("listen-peer-urls", "management-port or bind-to-all-interfaces"),
    ("quota-backend-bytes", "quota-backend-bytes"),
    ("leader-priority", "leader-zone or tiebreaker-zone"),
    ("max-voters", "max-voters"),
    ("replica", "max-voters"),
    ("zone", "zones"),
    ("cert-file", "tls"),
    ("key-file", "tls"),
    ("trusted-ca-file", "client-cert-auth"),
    ("client-cert-auth", "client-cert-auth"),
    ("peer-cert-file", "tls"),
    ("peer-key-file", "tls"),
    ("peer-trusted-ca-file", "tls"),
    ("peer-client-cert-auth", "tls"),
    ("peer-cert-allowed-cn", "tls"),
    ("peer-skip-client-san-verification", "tls"),
    ("auto-tls", "tls"),
    ("peer-auto-tls", "tls"),
];

/// Options of the member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options {
    /// `port`: for clients.
    pub port: u16,
    /// `management-port`: for peer traffic.
    pub management_port: u16,
    /// `heartbeat-interval`, in milliseconds.
    pub heartbeat_ms: i64,
    /// `election-timeout`, in milliseconds.
    pub election_ms: i64,
    /// `quota-backend-bytes`; 0 selects the default, and a negative value disables the quota.
    pub quota_bytes: i64,
    /// `auto-compaction-mode`: `periodic` or `revision`.
    pub compaction_mode: String,
    /// `auto-compaction-retention`; the agent checks it, after the charm has replaced [`AUTO`].
    pub compaction_retention: String,
    /// `bind-to-all-interfaces`.
    pub is_bound_to_all: bool,
    /// `tls`: use the application's built-in CA when no provider is related.
    #[serde(default)]
    pub is_tls: bool,
    /// `tls-grace`, in seconds.
    #[serde(default)]
    pub tls_grace_s: u64,
    /// `client-cert-auth`: clients must present a certificate.
    #[serde(default)]
    pub is_client_cert_demanded: bool,
    /// `audit-log`: write an audit log file.
    #[serde(default)]
    pub is_audited: bool,
    /// The options for zones and roles.
    #[serde(default, skip_serializing_if = "PlacementOptions::is_unset")]
    pub placement: PlacementOptions,
    /// `extra-args`, split into words.
    pub extra_args: Vec<String>,
}

impl Options {
    /// Reads and checks the options of the member.
    ///
    /// # Errors
    ///
    /// One line for the first option that is wrong.
    pub fn read(config: &Config) -> Result<Self, OptionError> {
        earlier::read_with(config, Self::read_current)
    }

    fn read_current(config: &Config) -> Result<Self, OptionError> {
        let options = Self {
            port: port(config, "port", 2379)?,
            management_port: port(config, "management-port", 2380)?,
            heartbeat_ms: int(config, "heartbeat-interval", 100)?,
            election_ms: int(config, "election-timeout", 1000)?,
            quota_bytes: int(config, "quota-backend-bytes", 0)?,
            compaction_mode: text(config, "auto-compaction-mode", "periodic")?.to_ascii_lowercase(),
            compaction_retention: text(config, "auto-compaction-retention", AUTO)?,
            is_bound_to_all: boolean(config, "bind-to-all-interfaces", true)?,
            is_tls: boolean(config, "tls", false)?,
            tls_grace_s: grace(config)?,
            is_client_cert_demanded: boolean(config, "client-cert-auth", false)?,
            is_audited: boolean(config, "audit-log", true)?,
            placement: PlacementOptions::read(config)?,
            extra_args: extra_args(&text(config, "extra-args", "")?)?,
        };
        options.check().map(|()| options)
    }

    fn check(&self) -> Result<(), OptionError> {
        if self.port == self.management_port {
            return Err(OptionError::SamePorts { port: self.port });
        }
        let (low, high) = HEARTBEAT_MS;
        if !(low..=high).contains(&self.heartbeat_ms) {
            let given = self.heartbeat_ms;
            return Err(OptionError::HeartbeatOutOfRange { given, low, high });
        }
        let least = self.heartbeat_ms * HEARTBEATS_PER_ELECTION;
        if !(least..=ELECTION_MS_MAX).contains(&self.election_ms) {
            return Err(OptionError::ElectionTimeoutOutOfRange { given: self.election_ms, least });
        }
        if (1..QUOTA_BYTES_MIN).contains(&self.quota_bytes) {
            return Err(OptionError::QuotaTooSmall { given: self.quota_bytes });
        }
        if !["periodic", "revision"].contains(&self.compaction_mode.as_str()) {
            return Err(OptionError::UnknownCompactionMode { given: self.compaction_mode.clone() });
        }
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '.';
        let retention = &self.compaction_retention;
        if retention.is_empty() || retention.len() > 32 || !retention.chars().all(is_plain) {
            return Err(OptionError::InvalidRetention { given: retention.clone() });
        }
        Ok(())
    }
}

fn extra_args(text: &str) -> Result<Vec<String>, OptionError> {
    if text.len() > EXTRA_ARGS_BYTES_MAX {
        return Err(OptionError::ExtraArgsTooLong { bytes: text.len() });
    }
    // systemd splits the arguments at spaces and would interpret these characters.
    let is_bad = |c: &char| (c.is_control() && !c.is_whitespace()) || "'\"\\$`".contains(*c);
    if let Some(bad) = text.chars().find(is_bad) {
        return Err(OptionError::SpecialCharacter { character: bad });
    }
    let words: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
    if words.first().is_some_and(|word| !word.starts_with('-')) {
        return Err(OptionError::NotAFlag { word: words[0].clone() });
    }
    let flags = words.iter().filter(|word| word.starts_with('-'));
    let name = |word: &String| {
        let flag = word.trim_start_matches('-');
        flag.split('=').next().unwrap_or_default().to_owned()
    };
    for flag in flags.map(name) {
        if OWN_FLAGS.contains(&flag.as_str()) {
            return Err(OptionError::ReservedFlag { flag });
        }
        if let Some(&(_, option)) = OPTION_FLAGS.iter().find(|(own, _)| *own == flag) {
            return Err(OptionError::FlagHasOption { flag, option });
        }
    }
    Ok(words)
}

/// True if an option has the same name as the server's `flag`, which is given without dashes.
pub(crate) fn is_option_named_like(flag: &str) -> bool {
    OPTION_FLAGS.contains(&(flag, flag))
}

/// Rewrites the agent's configuration error to name the charm option to change. The charm passes options as environment
/// variables, and `extra-args` as flags.
pub fn refusal(reason: &str, options: &Options) -> String {
    for (flag, option) in OPTION_FLAGS {
        let variable = format!("ETCD_{}", flag.to_ascii_uppercase().replace('-', "_"));
        if let Some((before, after)) =
            reason.split_once(&format!("{ENVIRONMENT_VARIABLE} {variable}: "))
        {
            let value = before.trim_start_matches("invalid value ").trim_end_matches(" for ");
            return MemberText::OptionRejected { option, value, reason: after }.to_string();
        }
    }
    if options.extra_args.is_empty() {
        MemberText::SettingsRejected { reason }.to_string()
    } else {
        MemberText::ExtraArgsRejected { reason }.to_string()
    }
}

fn port(config: &Config, name: &'static str, default: u16) -> Result<u16, OptionError> {
    let given = int(config, name, i64::from(default))?;
    u16::try_from(given)
        .ok()
        .filter(|port| *port > 0)
        .ok_or(OptionError::PortOutOfRange { name, given })
}

fn grace(config: &Config) -> Result<u64, OptionError> {
    let given = int(config, "tls-grace", GRACE_S)?;
    let known = u64::try_from(given).ok().filter(|s| *s <= GRACE_S_MAX);
    known.ok_or(OptionError::GraceOutOfRange { given })
}

/// Option `pause-after-unit-refresh`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pause {
    /// All units change their release, one at a time.
    None,
    /// Pause after the first unit.
    First,
    /// Pause after every unit.
    All,
}

impl Pause {
    /// Reads the option.
    ///
    /// # Errors
    ///
    /// One line that names the option and its values.
    pub fn read(config: &Config) -> Result<Self, OptionError> {
        match text(config, "pause-after-unit-refresh", "none")?.to_ascii_lowercase().as_str() {
            "none" => Ok(Self::None),
            "first" => Ok(Self::First),
            "all" => Ok(Self::All),
            other => Err(OptionError::UnknownPause { given: other.to_owned() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(json: &str) -> Config {
        Config::from_config(serde_json::from_str(json).unwrap())
    }

    #[test]
    fn empty_configuration_is_valid() {
        let options = Options::read(&config("{}")).unwrap();
        assert_eq!(
            (options.port, options.management_port, options.election_ms),
            (2379, 2380, 1000)
        );
        assert!(options.is_bound_to_all && options.extra_args.is_empty());
    }

    #[test]
    fn quota_can_be_default_or_disabled() {
        for quota in [-1, 0, QUOTA_BYTES_MIN] {
            let options = Options::read(&config(&format!(r#"{{"quota-backend-bytes":{quota}}}"#)));
            assert_eq!(options.unwrap().quota_bytes, quota);
        }
    }

    #[test]
    fn options_stored_by_an_earlier_charm_are_read() {
        let options = Options::read(&config("{}")).unwrap();
        let mut stored = serde_json::to_value(&options).unwrap();
        for key in ["is_tls", "tls_grace_s", "is_client_cert_demanded"] {
            stored.as_object_mut().unwrap().remove(key).expect(key);
        }
        let read: Options = serde_json::from_value(stored).unwrap();
        assert_eq!((read.port, read.is_tls), (2379, false));
    }

    #[test]
    fn a_bad_option_is_named_with_its_fix() {
        for (json, option, fix) in [
            (r#"{"port":0}"#, "port", "1 to 65535"),
            (r#"{"port":70000}"#, "port", "1 to 65535"),
            (r#"{"management-port":-1}"#, "management-port", "1 to 65535"),
            (r#"{"port":2380}"#, "management-port", "different"),
            (r#"{"heartbeat-interval":0}"#, "heartbeat-interval", "10 to"),
            (r#"{"election-timeout":499}"#, "election-timeout", "from 500"),
            (r#"{"election-timeout":60000}"#, "election-timeout", "50000"),
            (r#"{"auto-compaction-mode":"often"}"#, "auto-compaction-mode", "periodic"),
            (r#"{"auto-compaction-retention":"1 h\nX=1"}"#, "auto-compaction-retention", "1h"),
            (r#"{"extra-args":"--a=1\u0000"}"#, "extra-args", "without quotes"),
            (r#"{"tls-grace":-1}"#, "tls-grace", "from 0 to"),
            (r#"{"tls":"often"}"#, "option tls", "true or false"),
            (r#"{"extra-args":"--cert-file=/x"}"#, "extra-args", "option tls"),
            (r#"{"quota-backend-bytes":0.5}"#, "quota-backend-bytes", "whole number"),
            (r#"{"quota-backend-bytes":8}"#, "quota-backend-bytes", "8589934592 for 8 GiB"),
            (r#"{"quota-backend-bytes":1048575}"#, "quota-backend-bytes", "at least 1048576"),
            (r#"{"extra-args":"--config-file=/x"}"#, "extra-args", "remove it"),
            (r#"{"extra-args":"--initial-cluster a=b"}"#, "extra-args", "remove it"),
            (
                r#"{"extra-args":"--election-timeout=5000"}"#,
                "extra-args",
                "option election-timeout",
            ),
            (r#"{"extra-args":"--x=$HOME"}"#, "extra-args", "without quotes"),
            (r#"{"extra-args":"snapshot"}"#, "extra-args", "use flags"),
        ] {
            let line = Options::read(&config(json)).unwrap_err().to_string();
            assert!(line.contains(option) && line.contains(fix), "{json}: {line}");
            assert!(!line.contains('\n'), "{line}");
        }
    }

    #[test]
    fn whitespace_and_bom_around_pasted_values_are_ignored() {
        let typed = Options::read(&config(
            r#"{"auto-compaction-mode":"revision","auto-compaction-retention":"500",
                "extra-args":"--snapshot-count=5 --log-level=debug"}"#,
        ));
        let pasted = Options::read(&config(
            r#"{"auto-compaction-mode":" Revision\r\n","auto-compaction-retention":"\ufeff500\n",
                "extra-args":"--snapshot-count=5\r\n\t--log-level=debug\r\n"}"#,
        ));
        assert_eq!(pasted, typed);
        assert!(typed.is_ok());
    }

    #[test]
    fn agent_rejection_names_the_charm_option() {
        let plain = Options::read(&config("{}")).unwrap();
        let flags = Options::read(&config(r#"{"extra-args":"--bogus"}"#)).unwrap();
        let variable = "invalid value \"abc\" for environment variable \
                        ETCD_AUTO_COMPACTION_RETENTION: expected a number of hours";
        let expected = "option auto-compaction-retention is \"abc\": expected a number of hours";
        assert_eq!(refusal(variable, &plain), expected);
        assert_eq!(refusal(variable, &flags), expected);
        let flag = "flag provided but not defined: --bogus";
        assert_eq!(refusal(flag, &flags), format!("option extra-args: {flag}"));
        assert!(refusal("no disk", &plain).contains("rejects the configuration: no disk;"));
    }
}
