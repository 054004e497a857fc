//! Keeps commands that release 0.1 cannot apply out of the log while any member runs that release.
//!
//! The cluster version does not distinguish the releases, because both report the same etcd version. Every member
//! is therefore queried before the first such command. After that command, every member's state contains data that
//! no earlier release can read.

use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::future::join_all;
use store::v2::Index;
use store::{Command, CommandKind, Op};

use crate::consensus::Shared;
use crate::peer::{KNOWS_COMMAND, LinkError};

/// How long a member may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// Returned while a member is down, because that member may run release 0.1.
const SUPPORT_UNCONFIRMED: &str = "etcdserver: cannot create the first v2 key until every member confirms that it supports v2 keys";

/// The response to [`KNOWS_COMMAND`]: whether this release supports a command kind.
pub(crate) fn answer(kind: &[u8]) -> Bytes {
    let is_known = matches!(kind, [kind] if CommandKind::is_known(*kind));
    Bytes::copy_from_slice(&[u8::from(is_known)])
}

impl Shared {
    /// Rejects a command that some member could not apply.
    ///
    /// # Errors
    /// `NotCapable` if there is such a member, or a downgrade in progress may introduce one. `Unavailable` while a
    /// member does not respond.
    pub(crate) async fn check_command_support(&self, command: &Command) -> Result<(), Error> {
        if !matches!(command.op(), Op::V2(_)) {
            return Ok(());
        }
        let (is_in_use, goes_down) = self
            .local
            .machine
            .store
            .read(|store| (store.v2().index() > Index(0), store.downgrade_target().is_some()));
        match (is_in_use, goes_down) {
            (true, _) => Ok(()),
            (false, true) => Err(Error::NotCapable),
            (false, false) => Box::pin(self.ask_all(CommandKind::V2)).await,
        }
    }

    async fn ask_all(&self, kind: CommandKind) -> Result<(), Error> {
        let question = Bytes::copy_from_slice(&[kind as u8]);
        let members = self.members();
        let answers = members
            .iter()
            .map(|member| self.call(member.id.0, KNOWS_COMMAND, question.clone(), ANSWER_LIMIT));
        join_all(answers).await.into_iter().try_for_each(verdict)
    }
}

/// Interprets one member's response. Release 0.1 does not know the request and returns an error.
fn verdict(answer: Result<Bytes, LinkError>) -> Result<(), Error> {
    match answer {
        Ok(answer) if *answer == [1] => Ok(()),
        Ok(_) | Err(LinkError::Failed(_)) => Err(Error::NotCapable),
        Err(LinkError::NotSent(_) | LinkError::Unknown(_)) => {
            Err(Error::Unavailable(SUPPORT_UNCONFIRMED.to_owned()))
        }
    }
}

#[cfg(test)]
mod tests;
