//! The flags of `quorate grpc-proxy start`, which are etcd's.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args};
use tls::Version;

use crate::config::{boolean, read_count, read_duration};
use crate::roles::proxy::command::AddressFlags;

// No doc comment: clap would show it as the description of `start`.
#[derive(Args)]
pub struct Flags {
    #[command(flatten)]
    pub ends: AddressFlags,
    /// Update the endpoints from the member list this often; 0 disables
    #[arg(long, value_name = "duration", default_value = "0s", value_parser = read_duration)]
    pub endpoints_auto_sync_interval: Duration,
    /// Additional http:// or https:// URL that serves only health checks and metrics
    #[arg(long, value_name = "url", default_value = "", hide_default_value = true)]
    pub metrics_addr: String,
    /// Client certificate presented to the members; it never authenticates the proxy's clients
    #[arg(long, value_name = "path", value_parser = path)]
    pub cert: Option<PathBuf>,
    /// Key of --cert
    #[arg(long, value_name = "path", value_parser = path)]
    pub key: Option<PathBuf>,
    /// CA certificates that verify the members
    #[arg(long, value_name = "path", value_parser = path)]
    pub cacert: Option<PathBuf>,
    /// Do not verify the members' certificates
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub insecure_skip_tls_verify: bool,
    /// Server certificate; clients must then use TLS
    #[arg(long, value_name = "path", value_parser = path)]
    pub cert_file: Option<PathBuf>,
    /// Key of --cert-file
    #[arg(long, value_name = "path", value_parser = path)]
    pub key_file: Option<PathBuf>,
    /// Serve TLS with a self-signed certificate, kept in --data-dir
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub auto_tls: bool,
    /// Validity of the --auto-tls certificate
    #[arg(long, value_name = "years", default_value = "1")]
    pub self_signed_cert_validity: u32,
    /// Require client certificates and verify them with these CA certificates
    #[arg(long, value_name = "path", value_parser = path)]
    pub trusted_ca_file: Option<PathBuf>,
    /// CRL for client certificates; needs --trusted-ca-file
    #[arg(long, value_name = "path", value_parser = path)]
    pub client_crl_file: Option<PathBuf>,
    /// Cipher suites for clients, separated by commas
    #[arg(long, value_name = "list", value_delimiter = ',')]
    pub listen_cipher_suites: Vec<String>,
    /// Oldest TLS version for clients: TLS1.2 (the default) or TLS1.3
    #[arg(long, value_name = "version", value_parser = min_version)]
    pub tls_min_version: Option<Version>,
    /// Newest TLS version for clients: TLS1.2 or TLS1.3 (the default)
    #[arg(long, value_name = "version", value_parser = max_version)]
    pub tls_max_version: Option<Version>,
    /// Largest request message sent to a member; 0 leaves the limit to the members
    #[arg(long, value_name = "bytes", default_value = "0", value_parser = crate::config::read_bytes)]
    pub max_send_bytes: usize,
    /// Largest response message accepted from a member; 0 means no limit
    #[arg(long, value_name = "bytes", default_value = "0", value_parser = crate::config::read_bytes)]
    pub max_recv_bytes: usize,
    /// Calls that one client connection may have open; 0 means no limit
    #[arg(long, value_name = "count", default_value = "4294967295", value_parser = read_count::<u32>)]
    pub max_concurrent_streams: u32,
    /// Disconnect a client that pings more often
    #[arg(long, value_name = "duration", default_value = "5s", value_parser = read_duration)]
    pub grpc_keepalive_min_time: Duration,
    /// Ping a client whose connection is idle for this long; 0 disables
    #[arg(long, value_name = "duration", default_value = "2h0m0s", value_parser = read_duration)]
    pub grpc_keepalive_interval: Duration,
    /// Disconnect a client that does not answer a ping in this time; 0 disables
    #[arg(long, value_name = "duration", default_value = "20s", value_parser = read_duration)]
    pub grpc_keepalive_timeout: Duration,
    /// Ping a member this often while calls are open, at least 10s apart; 0 disables
    #[arg(long, value_name = "duration", default_value = "10s", value_parser = read_duration)]
    pub dial_keepalive_time: Duration,
    /// Close the connection to a member that does not answer a ping in this time
    #[arg(long, value_name = "duration", default_value = "5s", value_parser = read_duration)]
    pub dial_keepalive_timeout: Duration,
    /// Ping members even while no call is open
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub permit_without_stream: bool,
    /// Prefix for all keys of the clients, hidden from them
    #[arg(long, value_name = "text", default_value = "", hide_default_value = true)]
    pub namespace: String,
    /// Key prefix under which the proxies of a cluster register; needs --resolver-ttl
    #[arg(long, value_name = "key", default_value = "", hide_default_value = true)]
    pub resolver_prefix: String,
    /// How long a stopped proxy stays registered
    #[arg(long, value_name = "seconds", default_value = "0", hide_default_value = true,
          value_parser = read_count::<u32>)]
    pub resolver_ttl: u32,
    /// This proxy's address in the member list that clients get; default: --listen-addr; empty lists the real members
    #[arg(long, value_name = "address")]
    pub advertise_client_url: Option<String>,
    /// Directory for the --auto-tls certificate; nothing else is stored
    #[arg(long, value_name = "path", default_value = "default.proxy", value_parser = path)]
    pub data_dir: PathBuf,
    /// Never answer a serializable read with a lower revision than an earlier read
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub experimental_serializable_ordering: bool,
    /// Accepted with a warning: keys are not cached, so linearizable reads need the cluster
    #[arg(long, value_name = "key", default_value = "", hide_default_value = true)]
    pub experimental_leasing_prefix: String,
    /// Log each call's method, status and duration
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub experimental_enable_grpc_logging: bool,
    /// Accepted with a warning: there is no Go runtime to profile; use perf
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub enable_pprof: bool,
    /// Log at debug level
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    pub debug: bool,
}

/// An empty value means the default, as in etcd.
fn min_version(text: &str) -> Result<Version, tls::Error> {
    if text.is_empty() { Ok(Version::Tls12) } else { text.parse() }
}

/// An empty value means the default, as in etcd.
fn max_version(text: &str) -> Result<Version, tls::Error> {
    if text.is_empty() { Ok(Version::Tls13) } else { text.parse() }
}

/// Accepts an empty path too, which means "not given", as in etcd.
fn path(text: &str) -> Result<PathBuf, std::convert::Infallible> {
    Ok(text.into())
}
