//! The identity of a data directory: cluster ID, member ID and incarnation.

use std::path::Path;

use store::MemberId;

use super::error::DataDirError;
use super::incarnation::Incarnation;

/// Whether the directory's member still belongs to its cluster, as far as this directory knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipStatus {
    /// The node is a member, or is about to become a member.
    Member,
    /// The member learnt that it was removed, and must not run again under this ID.
    Removed,
    /// The member left at its own request.
    Left,
}

impl MembershipStatus {
    fn as_str(self) -> &'static str {
        match self {
            Self::Member => "member",
            Self::Removed => "removed",
            Self::Left => "left",
        }
    }

    fn parse(text: &str) -> Option<Self> {
        [Self::Member, Self::Removed, Self::Left].into_iter().find(|known| known.as_str() == text)
    }
}

/// The member and cluster that a data directory belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster ID.
    pub cluster_id: u64,
    /// The member ID.
    pub member_id: MemberId,
    /// The random ID of this data directory.
    pub incarnation: Incarnation,
    /// A raft log was created, so a missing log means data loss.
    pub has_log: bool,
    /// Whether the member still belongs to its cluster.
    pub standing: MembershipStatus,
}

const TITLE: &str = "quorate identity";
const VERSION: &str = "1";

impl Identity {
    pub(super) fn to_text(self) -> String {
        format!(
            "{TITLE} {VERSION}\ncluster {:016x}\nmember {:016x}\nincarnation {}\nlog {}\nstate {}\n",
            self.cluster_id,
            self.member_id.0,
            self.incarnation,
            if self.has_log { "begun" } else { "none" },
            self.standing.as_str(),
        )
    }

    pub(super) fn parse(text: &str, path: &Path) -> Result<Self, DataDirError> {
        let damaged = |reason: &str| DataDirError::Damaged {
            path: path.to_owned(),
            reason: reason.to_owned(),
        };
        let mut lines = text.lines();
        match lines.next().and_then(|line| line.strip_prefix(TITLE)) {
            Some(version) if version.trim() == VERSION => {}
            Some(_) => return Err(DataDirError::Newer { path: path.to_owned() }),
            None => return Err(damaged("the identity file header is missing")),
        }
        let mut field = |name: &str| {
            let line = lines.next().and_then(|line| line.strip_prefix(name));
            line.map(str::trim).ok_or_else(|| damaged(&format!("the {name} line is missing")))
        };
        let number = |text: &str| {
            u64::from_str_radix(text, 16)
                .map_err(|_| damaged(&format!("{text:?} is not a valid number")))
        };
        Ok(Self {
            cluster_id: number(field("cluster")?)?,
            member_id: MemberId(number(field("member")?)?),
            incarnation: field("incarnation")?
                .parse()
                .map_err(|_| damaged("the incarnation is not a valid number"))?,
            has_log: match field("log")? {
                "begun" => true,
                "none" => false,
                _ => return Err(damaged("the log field must be \"begun\" or \"none\"")),
            },
            standing: MembershipStatus::parse(field("state")?).ok_or_else(|| {
                damaged("the state field must be \"member\", \"removed\" or \"left\"")
            })?,
        })
    }
}
