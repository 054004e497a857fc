//! `/debug/vars`: what etcd publishes there about the process, as far as it has a meaning here.
//! (etcd's `memstats` are those of Go's garbage collector; memory is in `/metrics`.)

use http::{Method, Response, StatusCode};
use serde::Serialize;

use super::reply;
use crate::member::Member;
use transport::rpc::response_body::Answer;

/// The path.
pub const VARS: &str = "/debug/vars";

/// The placeholder for a secret value.
const HIDDEN: &str = "***";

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

/// Values of flags that are passwords are hidden.
fn without_secrets(args: impl Iterator<Item = String>) -> Vec<String> {
    let mut is_secret = false;
    let hide = |arg: String| {
        if std::mem::take(&mut is_secret) {
            return HIDDEN.to_owned();
        }
        let (name, value) = match arg.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (arg.as_str(), None),
        };
        if !(name.starts_with('-') && name.contains("password")) {
            return arg;
        }
        is_secret = value.is_none();
        value.map_or(arg.clone(), |_| format!("{name}={HIDDEN}"))
    };
    args.map(hide).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_hidden() {
        let args = ["quorate", "--name=a", "--discovery-password=x=y", "--a-password", "z", "--b"];
        let shown = without_secrets(args.iter().map(|arg| (*arg).to_owned()));
        let expected =
            ["quorate", "--name=a", "--discovery-password=***", "--a-password", "***", "--b"];
        assert_eq!(shown, expected);
    }
}
