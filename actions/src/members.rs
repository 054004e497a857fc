//! `member-list` and `cluster-string`.

use hooks::Unit;
use hooks::model::agent::{AgentStatus, Member};
use hooks::model::databag::{client_string, cluster_string as peer_string, proxy_string};
use juju::Parameters;

use crate::outcome::{Failure, Outcome, results, status};

/// Lists the members with their peer URLs, as endpoint `proxy` publishes them, and with their client URLs.
///
/// # Errors
///
/// When the member does not respond or has no member list.
pub(crate) fn cluster_string(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let members = status_with_members(unit)?.members;
    Ok(results([
        ("output", peer_string(&members)),
        ("proxy", proxy_string(&members)),
        ("client", client_string(&members)),
        ("db", hooks::model::databag::connection_string(&members)),
    ]))
}

/// Lists each member's ID, name, URLs and Quorate version.
///
/// # Errors
///
/// When the member does not respond or has no member list.
pub(crate) fn member_list(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let status = status_with_members(unit)?;
    let lines: Vec<String> = status.members.iter().map(line).collect();
    Ok(results([
        ("output", lines.join("\n")),
        ("members", status.members.len().to_string()),
        ("quorate-versions", status.member_versions()),
    ]))
}

fn status_with_members(unit: &Unit) -> Result<AgentStatus, Failure> {
    let status = status(unit)?;
    if status.members.is_empty() {
        Err(Failure::new(format!(
            "this unit is {} and has no member list yet: run the action on another unit",
            status.state.as_str()
        )))
    } else {
        Ok(status)
    }
}

/// Formats a member like `etcdctl member list`, plus its role.
fn line(member: &Member) -> String {
    let started = if member.name.is_empty() { "unstarted" } else { "started" };
    let role = member.role();
    let (peers, clients) = (member.peer_urls.join(","), member.client_urls.join(","));
    format!("{}, {started}, {}, {peers}, {clients}, {role}", member.id, member.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_one_line() {
        let member = Member {
            id: "00000000000000aa".to_owned(),
            name: "etcd-0".to_owned(),
            peer_urls: vec!["http://a:2380".to_owned()],
            client_urls: vec!["http://a:2379".to_owned()],
            is_leader: true,
            ..Member::default()
        };
        let expected = "00000000000000aa, started, etcd-0, http://a:2380, http://a:2379, leader";
        assert_eq!(line(&member), expected);
        let new = Member { id: "1".to_owned(), is_learner: true, ..Member::default() };
        assert_eq!(line(&new), "1, unstarted, , , , learner");
    }
}
