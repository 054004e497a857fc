//! Whether every member can apply the command that changes a limit, which releases before 0.6 do not know.

use api::Error;
use bytes::Bytes;
use store::CommandKind;

use crate::consensus::Shared;
use crate::peer::LinkError;
use crate::peer::releases::PeerReleases;

/// Where the query has a command kind, release 0.5 asks with this whether limits are enforced. No command may get it.
pub(super) const ENFORCES_LIMITS: u8 = 255;

pub(super) const LIMITS: u8 = CommandKind::Limit as u8;

const UNKNOWN: u8 = 0;
const SUPPORTED: u8 = 1;
const UNSUPPORTED: u8 = 2;

/// The response about the peer with the encoded ID `member`, or about this member if there is no ID.
pub(super) fn answer(releases: &PeerReleases, member: &[u8]) -> u8 {
    let Ok(member) = <[u8; 8]>::try_from(member) else { return SUPPORTED };
    match releases.supports_limits(u64::from_le_bytes(member)) {
        Some(true) => SUPPORTED,
        Some(false) => UNSUPPORTED,
        None => UNKNOWN,
    }
}

impl Shared {
    /// See [`crate::Node::check_limit_support`].
    pub(crate) async fn check_limit_support(&self) -> Result<(), Error> {
        let listed = self.members();
        let members: Vec<u64> = listed.iter().map(|member| member.id.0).collect();
        let answers = self.ask_about_support(&members, &[LIMITS]).await;
        let (mut reachable, mut silent) = (Vec::new(), Vec::new());
        for (member, answer) in listed.iter().zip(answers) {
            match own_support(answer) {
                Some(true) => reachable.push(member.id.0),
                Some(false) => {
                    return Err(Error::Unimplemented(format!(
                        "member {:?} ({:x}) runs a release before 0.6; finish the upgrade, or change the limit through a member of release 0.5",
                        member.name, member.id.0
                    )));
                }
                None if member.is_started() => silent.push(member),
                None => {}
            }
        }
        // An outage must not keep an operator from raising a limit.
        if self.local.machine.store.read(|store| store.limits().has_rows()) {
            return Ok(());
        }
        for member in silent {
            let question = [[LIMITS].as_slice(), member.id.0.to_le_bytes().as_slice()].concat();
            let answers = self.ask_about_support(&reachable, &question).await;
            let seen: Vec<u8> =
                answers.into_iter().filter_map(|answer| answer.ok()?.first().copied()).collect();
            if !seen.contains(&SUPPORTED) || seen.contains(&UNSUPPORTED) {
                return Err(Error::Unavailable(format!(
                    "member {:?} ({:x}) is unreachable and not known to run release 0.6 or later; start or remove that member",
                    member.name, member.id.0
                )));
            }
        }
        Ok(())
    }
}

/// Interprets a member's response about itself; `None` if there is none. Release 0.1 does not know the query.
pub(super) fn own_support(answer: Result<Bytes, LinkError>) -> Option<bool> {
    match answer {
        Ok(answer) => Some(*answer == [SUPPORTED]),
        Err(LinkError::Failed(Error::Internal(_))) => Some(false),
        Err(_) => None,
    }
}
