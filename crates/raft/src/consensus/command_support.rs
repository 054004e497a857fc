//! Keeps commands that release 0.1 cannot apply out of the log while any member runs that release.
//!
//! The cluster version does not distinguish the releases, because both report the same etcd version. Every member
//! is therefore queried before the first such command. After that command, every member's state contains data that
//! no earlier release can read.
//!
//! For a member that does not respond, its last handshakes with the others decide. All of them are consulted, because
//! this member may have joined later, or may have been down while that member was rolled back. A silent member that has
//! never started is skipped: it is no different from a member that is added after the command.

mod limits;
mod lineage;

use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::future::join_all;
use store::v2::Index;
use store::{Command, CommandKind, Op};
use tokio::time::timeout;

pub(crate) use self::lineage::{LINEAGE_QUERY, LineageSupport};
use crate::consensus::Shared;
use crate::peer::releases::{PeerReleases, Release};
use crate::peer::{KNOWS_COMMAND, LinkError};

/// How long a member may take to connect and answer. v2 clients give up on a request after a second or two.
const ANSWER_LIMIT: Duration = Duration::from_millis(500);

/// The response to [`KNOWS_COMMAND`]: whether this release supports a command kind, or a peer's last known release.
pub(crate) fn answer(releases: &PeerReleases, question: &[u8]) -> Bytes {
    let answer = match question {
        [] => 0,
        [limits::ENFORCES_LIMITS] => 1,
        // Unknown, so the sender relies on its own memory of that member.
        [limits::ENFORCES_LIMITS, ..] => 0,
        [limits::LIMITS, member @ ..] => limits::answer(releases, member),
        [kind] => u8::from(CommandKind::is_known(*kind)),
        [_, member @ ..] => <[u8; 8]>::try_from(member)
            .ok()
            .and_then(|member| releases.of(u64::from_le_bytes(member)))
            .map_or(0, |release| release as u8),
    };
    Bytes::copy_from_slice(&[answer])
}

impl Shared {
    /// Rejects a command that some member could not apply.
    ///
    /// # Errors
    /// `NotCapable` if there is such a member, or a downgrade in progress may introduce one. `Unavailable` while a
    /// started member that is not known to support the command does not respond.
    pub(crate) async fn check_command_support(&self, command: &Command) -> Result<(), Error> {
        if !matches!(command.op(), Op::V2(_)) {
            return Ok(());
        }
        let (is_in_use, goes_down) = self
            .local
            .machine
            .store
            .read(|store| (store.v2().index() > Index(0), store.downgrade_target().is_some()));
        if is_in_use {
            return Ok(());
        }
        if goes_down {
            return Err(Error::NotCapable);
        }
        Box::pin(self.confirm_v2_support()).await
    }

    async fn confirm_v2_support(&self) -> Result<(), Error> {
        let kind = [CommandKind::V2 as u8];
        let listed = self.members();
        let members: Vec<u64> = listed.iter().map(|member| member.id.0).collect();
        let answers = self.ask_about_support(&members, &kind).await;
        let (mut reachable, mut silent) = (Vec::new(), Vec::new());
        for (member, answer) in listed.iter().zip(answers) {
            if is_confirmation(answer)? {
                reachable.push(member.id.0);
            } else if member.is_started() {
                silent.push(member.id.0);
            }
        }
        for member in silent {
            let question = [kind.as_slice(), member.to_le_bytes().as_slice()].concat();
            if !is_remembered_as_later(self.ask_about_support(&reachable, &question).await) {
                return Err(Error::Unavailable(format!(
                    "etcdserver: cannot create the first v2 key: member {member:x} is unreachable and not known to \
                     support v2 keys; start or remove that member"
                )));
            }
        }
        Ok(())
    }

    /// The responses of `members` to [`KNOWS_COMMAND`], in their order.
    async fn ask_about_support(
        &self,
        members: &[u64],
        question: &[u8],
    ) -> Vec<Result<Bytes, LinkError>> {
        let mut calls = Vec::new();
        for member in members {
            let call =
                self.call(*member, KNOWS_COMMAND, Bytes::copy_from_slice(question), ANSWER_LIMIT);
            // The limit of a call does not cover connecting.
            calls.push(timeout(ANSWER_LIMIT, call));
        }
        let answers = join_all(calls).await.into_iter();
        answers
            .map(|answer| answer.unwrap_or(Err(LinkError::Unknown("no response in time"))))
            .collect()
    }
}

/// Interprets a member's response about itself; false if there is none. Release 0.1 does not know the request and
/// returns an error.
fn is_confirmation(answer: Result<Bytes, LinkError>) -> Result<bool, Error> {
    match answer {
        Ok(answer) if *answer == [1] => Ok(true),
        Ok(_) | Err(LinkError::Failed(_)) => Err(Error::NotCapable),
        Err(LinkError::NotSent(_) | LinkError::Unknown(_)) => Ok(false),
    }
}

/// Interprets the responses about a silent member. They do not say which is the most recent, so a single sighting of
/// release 0.1 outweighs the others.
fn is_remembered_as_later(answers: Vec<Result<Bytes, LinkError>>) -> bool {
    let seen: Vec<Release> = answers
        .into_iter()
        .filter_map(|answer| Release::from_byte(*answer.ok()?.first()?))
        .collect();
    seen.contains(&Release::Later) && !seen.contains(&Release::First)
}

#[cfg(test)]
mod tests;
