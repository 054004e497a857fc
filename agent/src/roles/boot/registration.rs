//! Determines the initial members from a discovery token, one attempt at a time. Unlike a plain member, a
//! self-healing one looks for a running cluster between attempts, and reuses the slot of a vanished pod.

use std::collections::BTreeSet;

use client::v2::Node;

use crate::config::InitialMember;
use crate::roles::discovery_token::{Token, TokenError, registrations};
use crate::routes::v2::registry::FORMED;

/// Why a discovery token does not determine the initial members yet.
#[derive(Debug, thiserror::Error)]
pub enum RegistrationError {
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error("{name} is registered at {url} with different peer URLs")]
    NameTaken { name: String, url: String },
    #[error("waiting for {missing} of {size} members at {url}")]
    Incomplete { missing: usize, size: usize, url: String },
}

/// The registered members, earliest first. Entries that do not parse are skipped.
pub async fn registered(token: &Token) -> Result<Vec<InitialMember>, TokenError> {
    let directory = token.get("").await?.unwrap_or_default();
    let mut keys: Vec<Node> = registrations(directory).collect();
    keys.sort_by_key(|key| key.created_index);
    Ok(keys.iter().flat_map(|key| InitialMember::parse_list(&key.value)).flatten().collect())
}

/// Registers `own` if a slot is free, and returns the initial members once all have registered. `pods`
/// holds the names of the existing pods, if known.
///
/// # Errors
/// One line that says what is waited for.
pub async fn initial_members(
    token: &Token,
    own: &InitialMember,
    pods: Option<&BTreeSet<String>>,
) -> Result<Vec<InitialMember>, RegistrationError> {
    let (size, url) = (token.size().await?, token.url());
    let mut initial_members = choose(registered(token).await?, size, pods);
    let has_room =
        initial_members.len() < size || initial_members.iter().any(|it| it.name == own.name);
    if has_room && !initial_members.contains(own) && token.get(FORMED).await?.is_none() {
        register(token, own).await?;
        initial_members = choose(registered(token).await?, size, pods);
    }
    if initial_members.iter().any(|it| it.name == own.name && it != own) {
        return Err(RegistrationError::NameTaken { name: own.name.clone(), url: url.to_owned() });
    }
    match size - initial_members.len() {
        0 => Ok(initial_members),
        missing => Err(RegistrationError::Incomplete { missing, size, url: url.to_owned() }),
    }
}

/// Whether the member's pod is among `pods`, or the pods are unknown.
pub fn may_exist(member: &InitialMember, pods: Option<&BTreeSet<String>>) -> bool {
    pods.is_none_or(|pods| pods.contains(&member.name))
}

/// Registers `own`, with the same key and value as etcd.
async fn register(token: &Token, own: &InitialMember) -> Result<(), TokenError> {
    let urls: Vec<String> = own.peer_urls.iter().map(ToString::to_string).collect();
    let parts: Vec<String> = urls.iter().map(|url| format!("{}={url}", own.name)).collect();
    let (key, value) =
        (format!("/{}", raft::initial_member_id(&urls, token.url())), parts.join(","));
    if !token.create(&key, &value).await? {
        // The key is taken: a member with another name registered this address earlier.
        let named = raft::initial_member_id(&parts, token.url());
        token.create(&format!("/{named}"), &value).await?;
    }
    Ok(())
}

/// The first `size` registrations, sorted by name. A later one with the same name or address takes the
/// earlier one's slot.
fn choose(
    registered: Vec<InitialMember>,
    size: usize,
    pods: Option<&BTreeSet<String>>,
) -> Vec<InitialMember> {
    let mut initial_members: Vec<InitialMember> = Vec::new();
    for member in registered.into_iter().filter(|it| may_exist(it, pods)) {
        let is_replaced =
            |it: &InitialMember| it.name == member.name || it.peer_urls == member.peer_urls;
        let place = initial_members.iter().position(is_replaced).unwrap_or(initial_members.len());
        initial_members.retain(|it| !is_replaced(it));
        initial_members.insert(place, member);
    }
    initial_members.truncate(size);
    initial_members.sort_by(|a, b| a.name.cmp(&b.name));
    initial_members
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a1` is the member `a` at port 1.
    fn members(words: &str) -> Vec<InitialMember> {
        let text = |word: &str| format!("{}=http://host:{}", &word[..1], &word[1..]);
        words.split(' ').flat_map(|word| InitialMember::parse_list(&text(word)).unwrap()).collect()
    }

    #[test]
    fn earliest_registrations_become_initial_members_unless_replaced() {
        for (registered, expected) in [
            ("c1 b2 a3", "b2 c1"),
            ("a1 b2 c3 a4", "a4 b2"),
            ("a1 b2 c3 d1", "b2 d1"),
            ("a1 b2 a2", "a2"),
        ] {
            assert_eq!(choose(members(registered), 2, None), members(expected), "{registered}");
        }
    }

    #[test]
    fn slot_of_a_deleted_pod_goes_to_the_next_registration() {
        let pods = ["b", "c"].map(str::to_owned).into();
        assert_eq!(choose(members("a1 b2 c3"), 2, Some(&pods)), members("b2 c3"));
    }
}
