//! The global flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args};

use super::values;

/// Flags for every command; each is also read from the variable ETCDCTL_<FLAG>.
#[derive(Args, Clone, Debug)]
pub struct Global {
    /// Members to ask, separated by commas
    #[arg(long, global = true, hide = true, value_delimiter = ',', value_name = "HOST:PORT")]
    #[arg(default_value = "127.0.0.1:2379")]
    pub endpoints: Vec<String>,
    /// Output: simple, fields, json, protobuf or table
    #[arg(
        short,
        long,
        global = true,
        hide = true,
        default_value = "simple",
        value_name = "FORMAT"
    )]
    pub write_out: String,
    /// Show keys and values as hex
    #[arg(long, global = true, hide = true)]
    pub hex: bool,
    /// Longest time to connect and log in
    #[arg(long, global = true, hide = true, default_value = "2s", value_parser = values::duration)]
    #[arg(value_name = "TIME")]
    pub dial_timeout: Duration,
    /// Longest time of a call: 5s, but for backups, which have no limit
    #[arg(long, global = true, hide = true, value_parser = values::duration, value_name = "TIME")]
    pub command_timeout: Option<Duration>,
    /// How often a connection is asked whether it is still there; not more often than every 10s
    #[arg(long, global = true, hide = true, default_value = "2s", value_parser = values::duration)]
    #[arg(value_name = "TIME")]
    pub keepalive_time: Duration,
    /// When a connection that does not answer is given up
    #[arg(long, global = true, hide = true, default_value = "6s", value_parser = values::duration)]
    #[arg(value_name = "TIME")]
    pub keepalive_timeout: Duration,
    /// Longest request that is sent
    #[arg(long, global = true, hide = true, default_value = "2097152", value_name = "BYTES")]
    pub max_request_bytes: usize,
    /// Longest answer that is taken; without effect, as there is no limit
    #[arg(long, global = true, hide = true, default_value = "2147483647", value_name = "BYTES")]
    pub max_recv_bytes: usize,
    /// No TLS for endpoints without a scheme, unless certificates are named
    #[arg(long, global = true, hide = true, action = ArgAction::Set, default_value = "true")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = values::switch, value_name = "BOOL")]
    pub insecure_transport: bool,
    /// Take endpoints without TLS, too, that a domain names
    #[arg(long, global = true, hide = true, action = ArgAction::Set, default_value = "true")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = values::switch, value_name = "BOOL")]
    pub insecure_discovery: bool,
    /// Trust every certificate of a member: only to try things out
    #[arg(long, global = true, hide = true)]
    pub insecure_skip_tls_verify: bool,
    /// Certificate to show to members
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub cert: Option<PathBuf>,
    /// Its key
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub key: Option<PathBuf>,
    /// Authorities that vouch for members; without it those of the system
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = values::path())]
    pub cacert: Option<PathBuf>,
    /// Who is asking; without a password it is asked for
    #[arg(long, global = true, hide = true, default_value = "", value_name = "NAME[:PASSWORD]")]
    pub user: String,
    /// The password of --user, which is then all name
    #[arg(long, global = true, hide = true, value_name = "PASSWORD")]
    pub password: Option<String>,
    /// A token instead of user and password
    #[arg(long, global = true, hide = true, default_value = "", value_name = "TOKEN")]
    pub auth_jwt_token: String,
    /// Domain whose SRV records name the endpoints
    #[arg(short, long, global = true, hide = true, default_value = "", value_name = "DOMAIN")]
    pub discovery_srv: String,
    /// What the service's name ends with there
    #[arg(long, global = true, hide = true, default_value = "", value_name = "NAME")]
    pub discovery_srv_name: String,
    /// Print these flags, as variables, before anything is done
    #[arg(long, global = true, hide = true)]
    pub debug: bool,
}
