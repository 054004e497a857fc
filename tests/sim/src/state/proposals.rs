//! Checks the two facts on which a member relies when it proposes a forwarded command again: a rejected command is in
//! no log, and a command enters the log only in the term for which it was forwarded.

use std::collections::BTreeMap;

use bytes::Buf;
use storage::LogPosition;

/// The version and the kind precede a command's ID (docs/design/formats/command.md).
const ID_OFFSET: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProposalId {
    pub member: u64,
    pub sequence: u64,
}

impl ProposalId {
    pub fn of_command(command: &[u8]) -> Self {
        let mut id = &command[ID_OFFSET..];
        Self { member: id.get_u64_le(), sequence: id.get_u64_le() }
    }
}

/// The commands that followers have forwarded to their leaders.
#[derive(Default)]
pub struct Proposals(BTreeMap<ProposalId, Proposal>);

struct Proposal {
    term: u64,
    is_rejected: bool,
    /// The position at which a leader has replicated the command.
    entry: Option<LogPosition>,
}

impl Proposals {
    pub fn note_forwarded(&mut self, id: ProposalId, term: u64) {
        self.0.insert(id, Proposal { term, is_rejected: false, entry: None });
    }

    pub fn check_rejection(&mut self, id: ProposalId) -> Result<(), String> {
        let Some(proposal) = self.0.get_mut(&id) else { return Ok(()) };
        proposal.is_rejected = true;
        proposal.check(id)
    }

    pub fn check_entry(&mut self, id: ProposalId, entry: LogPosition) -> Result<(), String> {
        let Some(proposal) = self.0.get_mut(&id) else { return Ok(()) };
        proposal.entry = Some(entry);
        proposal.check(id)
    }
}

impl Proposal {
    fn check(&self, id: ProposalId) -> Result<(), String> {
        let Some(entry) = self.entry else { return Ok(()) };
        if self.is_rejected {
            return Err(format!("{id:x?} was both rejected and replicated as entry {entry}"));
        }
        if entry.term != self.term {
            return Err(format!(
                "{id:x?} was forwarded for term {}, and is entry {entry}",
                self.term
            ));
        }
        Ok(())
    }
}
