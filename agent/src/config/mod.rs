//! A member's configuration: parsed and validated from the command line, the environment and a file.
//!
//! The three sources are reduced to [`settings::Settings`], flag name to text; [`build`] turns
//! those into a [`Config`] and checks what depends on more than one flag. The flags themselves are
//! data ([`flags`]). All of it is pure, given the working directory.
//!
//! Precedence is etcd's: with `--config-file` (or `ETCD_CONFIG_FILE`) the file alone counts;
//! otherwise a setting comes from a flag or from a variable, and both at once is an error.

mod audit;
mod auth;
mod backups;
mod bitnami;
mod boot;
mod bootstrap;
mod build;
mod certificates;
pub(crate) mod command_line;
mod default_cluster;
mod defaults_file;
mod discovery;
mod environment;
mod error;
mod feature_gates;
mod file;
pub mod flags;
mod flags_page;
mod jwt_algorithm;
pub mod limits;
mod log;
mod paths;
mod placement;
mod settings;
mod similar;
pub mod subcommand_help;
mod substitutes;
mod types;
mod url;
mod usage;
mod value;
mod value_error;
pub mod words;
mod yaml;

use std::io;
use std::path::Path;

pub use self::audit::AuditConfig;
pub use self::auth::{AuthSettings, JwtSettings, RootPassword, TokenSettings};
pub use self::backups::BackupConfig;
pub use self::bitnami::{IMAGE_CONFIG_FILE, ROOT_PASSWORD};
pub use self::boot::{Boot, StoreAccess, WitnessLocation};
pub use self::bootstrap::MemberListError;
pub use self::certificates::{CertificateSource, Certificates, KeyPair, LISTEN_PEER_FLAG, Side};
pub use self::command_line::{help, version};
pub use self::discovery::{Discovery, DiscoveryKeys};
pub use self::error::ConfigError;
pub use self::flags_page::flags_markdown;
pub use self::jwt_algorithm::JwtAlgorithm;
pub use self::types::{
    AutoCompaction, Checks, ClusterState, Config, FeatureGate, InitialMember, JoinSeeds, Keepalive,
    Limits, LogConfig, LogFormat, LogLevel, LogOutput, LogRotation, ProxyMode, ProxySettings,
    Quota, QuotaCompactionMode, SlowRequests, Timing, Tuning, Urls, Web,
};
pub use self::url::{Scheme, Url, UrlError};
pub use self::usage::usage_error;
pub use self::value::{boolean, read_bytes, read_count, read_duration};
pub use self::value_error::{IntegerKind, ValueError};
pub use bounded::text::read as read_text;

/// The configuration file of the packaged service.
const PACKAGED_FILE: &str = "/etc/quorate/quorate.yaml";

/// Reads a file as text; the only way the parser touches the machine.
pub type ReadFile<'a> = &'a dyn Fn(&Path) -> io::Result<String>;

/// The result of parsing the flags.
#[derive(Debug)]
pub enum Parsed {
    /// The flags ask for help.
    Help,
    /// The flags ask for the version.
    Version,
    /// The configuration to run a member with.
    Config(Box<Config>),
}

/// Reads the flags of a start, the environment, and the files they name.
///
/// # Errors
/// On anything malformed, contradictory or not available: one line that names the flag, variable or
/// key.
pub fn load(
    flags: &[String],
    environment: &[(String, String)],
    read_file: ReadFile<'_>,
) -> Result<Parsed, ConfigError> {
    let line = match command_line::parse(flags)? {
        command_line::Line::Help => return Ok(Parsed::Help),
        command_line::Line::Version => return Ok(Parsed::Version),
        command_line::Line::Settings(settings) => settings,
    };
    let bitnami = bitnami::Bitnami { environment, read_file };
    let mut settings =
        match config_file(&line, environment).or_else(|| bitnami.config_file()) {
            Some(path) => {
                let mut settings = file::parse(&path, read_file)?;
                let ignored = line.names().filter(|name| *name != command_line::CONFIG_FILE);
                settings.warnings.extend(ignored.map(|name| {
                    format!("flag --{name} is ignored: all settings come from {path}")
                }));
                settings.warnings.extend(environment::ignored(environment, &path));
                settings.warnings.extend_from_slice(&line.warnings);
                settings
            }
            None => environment::merge(line, environment)?,
        };
    bitnami.add_defaults(&mut settings)?;
    defaults_file::add(&mut settings, environment, read_file)?;
    let mut config = build::build(settings, read_file)?;
    bitnami.complete(&mut config)?;
    Ok(Parsed::Config(Box::new(config)))
}

/// The default socket of `quorate admin`: the one in `ETCD_ADMIN_SOCKET`, else the one in the
/// configuration file of the packaged service, if that file can be read.
pub fn admin_socket(environment: &[(String, String)], read_file: ReadFile<'_>) -> Option<String> {
    let variable = flags::find("admin-socket").map(flags::Flag::variable);
    match environment.iter().find(|(name, _)| Some(name) == variable.as_ref()) {
        // An empty variable means that the member has no socket, not that another member is meant.
        Some((_, value)) => Some(environment::text(value).to_owned()).filter(|it| !it.is_empty()),
        None => file::parse(PACKAGED_FILE, read_file).ok()?.text("admin-socket").map(str::to_owned),
    }
}

/// Where the file is named: etcd looks at the flag first, then at the variable.
fn config_file(line: &settings::Settings, environment: &[(String, String)]) -> Option<String> {
    let from_line = line.text(command_line::CONFIG_FILE).map(str::to_owned);
    let variable = || {
        let found = environment.iter().find(|(name, _)| name == "ETCD_CONFIG_FILE");
        found.map(|(_, value)| environment::text(value).to_owned())
    };
    let is_given = |path: &String| !path.is_empty();
    from_line.filter(is_given).or_else(variable).filter(is_given)
}

#[cfg(test)]
mod tests;
