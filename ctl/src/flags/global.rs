//! The global flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args, Command};

use super::{tidy, values};

/// Global flags; each can also be set with the environment variable ETCDCTL_<FLAG>.
#[derive(Args, Clone, Debug)]
pub struct Global {
    /// Client endpoints, separated by commas
    #[arg(long, global = true, hide = true, value_delimiter = ',', value_name = "HOST:PORT")]
    #[arg(default_value = "127.0.0.1:2379")]
    pub endpoints: Vec<String>,
    /// Output format: simple, fields, json, protobuf or table
    #[arg(
        short,
        long,
        global = true,
        hide = true,
        default_value = "simple",
        value_name = "FORMAT"
    )]
    pub write_out: String,
    /// Print keys and values in hexadecimal
    #[arg(long, global = true, hide = true)]
    pub hex: bool,
    /// Timeout for connecting and authenticating; 0 for none
    #[arg(long, global = true, hide = true, default_value = "2s", value_name = "TIME")]
    #[arg(value_parser = values::timeout_or_never)]
    pub dial_timeout: Duration,
    /// Timeout for each request; 5s by default, unlimited for snapshots
    #[arg(long, global = true, hide = true, value_parser = values::timeout, value_name = "TIME")]
    pub command_timeout: Option<Duration>,
    /// Interval between keepalive pings; values below 10s are raised to 10s, and 0 turns them off
    #[arg(long, global = true, hide = true, default_value = "2s", value_name = "TIME")]
    #[arg(value_parser = values::timeout_or_never)]
    pub keepalive_time: Duration,
    /// Time to wait for a keepalive response before closing the connection
    #[arg(long, global = true, hide = true, default_value = "6s", value_name = "TIME")]
    #[arg(value_parser = values::keepalive_timeout)]
    pub keepalive_timeout: Duration,
    /// Maximum request size
    #[arg(long, global = true, hide = true, default_value = "2097152", value_name = "BYTES")]
    #[arg(value_parser = values::request_bytes)]
    pub max_request_bytes: usize,
    /// Maximum response size; has no effect, because responses are not limited
    #[arg(long, global = true, hide = true, default_value = "2147483647", value_name = "BYTES")]
    #[arg(value_parser = values::bytes)]
    pub max_recv_bytes: i64,
    /// Use no TLS for endpoints without a scheme, unless certificates are given
    #[arg(long, global = true, hide = true, action = ArgAction::Set, default_value = "true")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = values::switch, value_name = "BOOL")]
    pub insecure_transport: bool,
    /// Accept SRV records of endpoints without TLS
    #[arg(long, global = true, hide = true, action = ArgAction::Set, default_value = "true")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = values::switch, value_name = "BOOL")]
    pub insecure_discovery: bool,
    /// Skip verification of server certificates; insecure, for testing only
    #[arg(long, global = true, hide = true)]
    pub insecure_skip_tls_verify: bool,
    /// TLS client certificate
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub cert: Option<PathBuf>,
    /// Private key of the client certificate
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub key: Option<PathBuf>,
    /// CA certificates that verify the servers; the system's CAs by default
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub cacert: Option<PathBuf>,
    /// User to authenticate as; prompts for a missing password
    #[arg(long, global = true, hide = true, default_value = "", value_name = "NAME[:PASSWORD]")]
    pub user: String,
    /// Password of --user; if set, all of --user is the name, including any colon
    #[arg(long, global = true, hide = true, value_name = "PASSWORD")]
    pub password: Option<String>,
    /// v2 user for backups, migrations, member changes, usage and top while v2 authentication is on; --user by default
    #[arg(long, global = true, hide = true, default_value = "", value_name = "NAME[:PASSWORD]")]
    pub v2_user: String,
    /// JWT to authenticate with instead of a user and password
    #[arg(long, global = true, hide = true, default_value = "", value_name = "TOKEN")]
    pub auth_jwt_token: String,
    /// Domain whose SRV records list the endpoints
    #[arg(short, long, global = true, hide = true, default_value = "", value_name = "DOMAIN")]
    pub discovery_srv: String,
    /// Suffix of the SRV service name
    #[arg(long, global = true, hide = true, default_value = "", value_name = "NAME")]
    pub discovery_srv_name: String,
    /// Print the global flags as environment variables before running the command
    #[arg(long, global = true, hide = true)]
    pub debug: bool,
}

/// The help text for the global flags.
pub fn options() -> String {
    let shown = Global::augment_args(Command::new("options"));
    let shown = shown.mut_args(|flag| tidy(flag).hide(false));
    let mut shown = shown.disable_help_flag(true).help_template("{options}\n");
    shown.render_help().to_string()
}
