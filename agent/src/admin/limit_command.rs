//! Command-line parsing for `quorate admin limit`.

use clap::{Args, Subcommand};
use json_types::limits::{RemoveLimitRequest, SetLimitRequest};

#[derive(Subcommand)]
pub(super) enum LimitCommand {
    /// List the limits with their usage on all members. Needs no quorum.
    List,
    /// Set a limit, and replace all values that its target had.
    Set(SetLimit),
    /// Remove a limit.
    Remove(Target),
}

#[derive(Args)]
pub(super) struct SetLimit {
    #[command(flatten)]
    target: Target,
    /// For a prefix: the size of its live keys and values.
    #[arg(long, value_name = "bytes", value_parser = size::of_flag)]
    bytes: Option<u64>,
    /// For a prefix: its live keys.
    #[arg(long, value_name = "count")]
    keys: Option<u64>,
    /// For a user or address: calls per second on each member.
    #[arg(long, value_name = "count")]
    calls_per_s: Option<u64>,
    /// For a user or address: bytes per second on each member.
    #[arg(long, value_name = "bytes", value_parser = size::of_flag)]
    bytes_per_s: Option<u64>,
    /// For a user or address: open watches on each member.
    #[arg(long, value_name = "count")]
    watches: Option<u64>,
    /// For a user or address: leases granted through each member.
    #[arg(long, value_name = "count")]
    leases: Option<u64>,
    /// Only count the requests that exceed the limit.
    #[arg(long)]
    report_only: bool,
}

#[derive(Args)]
#[group(required = true, multiple = false)]
pub(super) struct Target {
    /// The prefix of the limited keys.
    #[arg(long, value_name = "prefix")]
    prefix: Option<String>,
    /// The limited v3 or v2 user.
    #[arg(long, value_name = "name")]
    user: Option<String>,
    /// The IP address of the limited clients.
    #[arg(long, value_name = "ip")]
    address: Option<String>,
}

impl SetLimit {
    pub(super) fn into_request(self) -> SetLimitRequest {
        let Self { target, bytes, keys, calls_per_s, bytes_per_s, watches, leases, report_only } =
            self;
        let RemoveLimitRequest { kind, name } = target.into_request();
        SetLimitRequest {
            kind,
            name,
            bytes,
            keys,
            calls_per_s,
            bytes_per_s,
            watches,
            leases,
            report_only,
        }
    }
}

impl Target {
    pub(super) fn into_request(self) -> RemoveLimitRequest {
        let flags = [("prefix", self.prefix), ("user", self.user), ("address", self.address)];
        let given = flags.into_iter().find_map(|(kind, name)| Some((kind, name?)));
        let (kind, name) = given.expect("clap requires one flag of the group");
        RemoveLimitRequest { kind: kind.to_owned(), name }
    }
}
