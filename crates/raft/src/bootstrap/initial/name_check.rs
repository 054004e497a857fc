//! Tells a renamed or moved member from a start on another member's data directory.

use std::time::Duration;

use store::MemberId;

use super::members::initial_members_of;
use crate::bootstrap::config::Config;
use crate::bootstrap::error::StartError;
use crate::model::member_info::MemberInfo;
use crate::model::url_match::match_urls;

/// If this member was renamed, gives its advertised URLs to the member that is listed with another spelling of them.
/// [`check_name`] can then tell by text whether this member is at its own address, another member's, or a new one.
pub(crate) async fn respell_if_renamed(
    config: &Config,
    own: MemberId,
    mut members: Vec<MemberInfo>,
) -> Vec<MemberInfo> {
    if !members.iter().any(|member| member.id == own && member.name != config.name) {
        return members;
    }
    let advertised = &config.advertise_peer_urls;
    // A member at its own address is not affected by another member's stale DNS record.
    for is_own in [true, false] {
        let listed = members.iter().filter(|member| (member.id == own) == is_own);
        let listed: Vec<Vec<String>> = listed.map(|member| member.peer_urls.clone()).collect();
        if let Ok(found) = match_urls(advertised, &listed, Duration::ZERO).await {
            for member in members.iter_mut().filter(|member| member.peer_urls == found) {
                member.peer_urls.clone_from(advertised);
            }
            break;
        }
    }
    members
}

/// Detects a start on another member's data directory, which would give two members one identity. Renaming and
/// moving a member are allowed. Starting under another member's name is not, nor is starting with a new name and a
/// new address in a directory that is named after the old member.
///
/// # Errors
/// [`StartError::OtherMember`], if the directory of the member `own` is not that of the configured member.
pub fn check_name(
    config: &Config,
    own: MemberId,
    members: &[MemberInfo],
) -> Result<(), StartError> {
    // A restore derives the ID from the present address, which may be another member's in `--initial-cluster`.
    if members.iter().any(|member| member.id == own && member.name == config.name) {
        return Ok(());
    }
    let owner = listed_owner(config, own).or_else(|| recorded_owner(config, own, members));
    match owner {
        None => Ok(()),
        Some(owner) => Err(StartError::OtherMember {
            path: config.data_dir.clone(),
            owner: owner.to_owned(),
            name: config.name.clone(),
        }),
    }
}

/// The directory's owner according to `--initial-cluster`, if that lists this member's name under another ID.
fn listed_owner(config: &Config, own: MemberId) -> Option<&str> {
    let is_other = initial_members_of(config).any(|(id, name, _)| name == config.name && id != own);
    if !is_other {
        return None;
    }
    let mut initial_members = initial_members_of(config);
    let (_, owner, _) = initial_members.find(|(id, name, _)| *id == own && *name != config.name)?;
    Some(owner)
}

/// The directory's owner according to the members' published names, if it is another member.
fn recorded_owner<'a>(
    config: &Config,
    own: MemberId,
    members: &'a [MemberInfo],
) -> Option<&'a str> {
    let owner = members.iter().find(|member| member.id == own)?;
    if owner.name == config.name || owner.name.is_empty() || config.name.is_empty() {
        return None;
    }
    // A member that has not started yet has no name, so compare its peer URLs too.
    let is_taken = members.iter().any(|member| {
        let is_there = || is_any_of(&member.peer_urls, &config.advertise_peer_urls);
        member.name == config.name || (member.id != own && is_there())
    });
    if is_taken {
        return Some(&owner.name);
    }
    let is_in_place = is_any_of(&owner.peer_urls, &config.advertise_peer_urls);
    let is_called_after_owner = config
        .data_dir
        .file_name()
        .is_some_and(|folder| *folder == *format!("{}.etcd", owner.name));
    if !is_in_place && is_called_after_owner {
        return Some(&owner.name);
    }
    None
}

fn is_any_of(urls: &[String], others: &[String]) -> bool {
    urls.iter().any(|url| others.contains(url))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::harness::{Plan, config, listeners};

    #[tokio::test]
    async fn directory_may_change_name_and_address_but_not_become_another_member() {
        let (listener, url) = listeners(1).await.pop().expect("one");
        let plan = Plan { initial_members: Vec::new(), join: true, snapshot_count: 1, catchup: 1 };
        let member = |id, name: &str, url: &str| MemberInfo {
            id: MemberId(id),
            name: name.to_owned(),
            peer_urls: vec![url.to_owned()],
            client_urls: Vec::new(),
            is_learner: false,
            votes: true,
            is_to_vote: true,
            ..MemberInfo::default()
        };
        let members = [member(1, "a", "http://127.0.0.1:1"), member(2, "b", "http://127.0.0.1:2")];
        let mut config = config(&plan, Path::new("/var/lib/data"), listener, &url);
        let mut owner = |name: &str, folder: &str| {
            (config.name, config.data_dir) = (name.to_owned(), folder.into());
            recorded_owner(&config, MemberId(1), &members).map(str::to_owned)
        };
        assert_eq!(owner("7f3d776b", "/var/lib/data"), None, "a container recreated on its volume");
        assert_eq!(owner("b", "/var/lib/data").as_deref(), Some("a"), "there is a member b");
        assert_eq!(owner("c", "a.etcd").as_deref(), Some("a"), "the directory is named after a");
        assert_eq!(owner("a", "a.etcd"), None);
        config.advertise_peer_urls = vec!["http://127.0.0.1:2".to_owned()];
        config.name = "d".to_owned();
        let owner = recorded_owner(&config, MemberId(1), &members);
        assert_eq!(owner, Some("a"), "it would serve at another member's address");
        config.advertise_peer_urls = vec!["http://localhost:2".to_owned()];
        let members = respell_if_renamed(&config, MemberId(1), members.to_vec()).await;
        let owner = recorded_owner(&config, MemberId(1), &members);
        assert_eq!(owner, Some("a"), "the same address in another spelling");
    }
}
