//! `/debug/vars`: what etcd publishes there about the process, as far as it has a meaning here.
//! (etcd's `memstats` are those of Go's garbage collector; memory is in `/metrics`.)

use client::redact::{HIDDEN, hide_passwords};
use http::{Method, Response, StatusCode};
use serde::Serialize;

use super::reply;
use crate::config::flags::{self, Kind};
use crate::member::Member;
use transport::rpc::response_body::Answer;

/// The path.
pub const VARS: &str = "/debug/vars";

/// The flags with free text whose values are shown, apart from files and directories.
const PUBLIC_TEXTS: [&str; 5] =
    ["name", "initial-cluster", "auto-compaction-retention", "feature-gates", "log-outputs"];

#[derive(Serialize)]
struct Vars {
    cmdline: Vec<String>,
    file_descriptor_limit: u64,
    #[serde(rename = "raft.status")]
    raft_status: RaftStatus,
}

/// Uses etcd's field names; IDs are hexadecimal.
#[derive(Serialize)]
struct RaftStatus {
    id: String,
    term: u64,
    commit: u64,
    applied: u64,
    lead: String,
    #[serde(rename = "raftState")]
    raft_state: &'static str,
}

/// Answers with one JSON object.
pub fn vars(member: &Member, method: &Method) -> Response<Answer> {
    if *method != Method::GET {
        return reply::method_not_allowed();
    }
    let vars = Vars {
        cmdline: without_secrets(std::env::args_os().map(|arg| arg.to_string_lossy().into_owned())),
        file_descriptor_limit: descriptors_max(),
        raft_status: raft_status(member),
    };
    let body = serde_json::to_string(&vars).expect("numbers and text are JSON");
    reply::with(StatusCode::OK, "application/json; charset=utf-8", body)
}

fn raft_status(member: &Member) -> RaftStatus {
    let status = member.node.status();
    RaftStatus {
        id: format!("{:x}", member.id()),
        term: status.term,
        commit: status.committed_index,
        applied: status.applied_index,
        lead: format!("{:x}", status.leader.map_or(0, |leader| leader.0)),
        raft_state: match status.leader {
            _ if status.is_leader => "StateLeader",
            Some(_) => "StateFollower",
            None => "StateCandidate",
        },
    }
}

/// The soft file descriptor limit. As in etcd, 2^64 - 1 means unlimited.
fn descriptors_max() -> u64 {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Hides the value of every flag that is not known to be harmless: the page needs no credentials, and values name
/// users, key prefixes, passwords and tokens.
fn without_secrets(args: impl Iterator<Item = String>) -> Vec<String> {
    let mut awaits_value: Option<String> = None;
    let hide = |arg: String| {
        if let Some(flag) = awaits_value.take() {
            return shown(&flag, &arg);
        }
        if !arg.starts_with('-') {
            return arg;
        }
        if let Some((flag, value)) = arg.split_once('=') {
            return format!("{flag}={}", shown(flag, value));
        }
        awaits_value = (kind(&arg) != Some(Kind::Bool)).then(|| arg.clone());
        arg
    };
    args.map(hide).collect()
}

fn shown(flag: &str, value: &str) -> String {
    let name = flag.trim_start_matches('-');
    let is_public = !matches!(kind(flag), None | Some(Kind::Text | Kind::List))
        || PUBLIC_TEXTS.contains(&name)
        || name.ends_with("-file")
        || name.ends_with("-dir");
    if is_public { hide_passwords(value).into_owned() } else { HIDDEN.to_owned() }
}

fn kind(flag: &str) -> Option<Kind> {
    flags::find(flag.trim_start_matches('-')).map(|flag| flag.kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_harmless_values_are_shown() {
        let shown = |line: &str| without_secrets(line.split(' ').map(str::to_owned)).join(" ");
        let harmless =
            "quorate boot --name=a --enable-v2 --data-dir /d -cluster-size 3 --key-file=k.pem";
        assert_eq!(shown(harmless), harmless);
        for flag in [
            "--discovery-password",
            "--discovery-user",
            "--discovery",
            "--audit-log-prefixes",
            "--audit-log-users",
            "--initial-cluster-token",
            "-witness",
            "--unknown",
        ] {
            assert_eq!(shown(&format!("{flag}=x=y --name a")), format!("{flag}=*** --name a"));
            assert_eq!(shown(&format!("--enable-v2 {flag} -x")), format!("--enable-v2 {flag} ***"));
        }
        assert_eq!(
            shown("--initial-cluster=a=http://u:p@a:1"),
            "--initial-cluster=a=http://***@a:1"
        );
    }
}
