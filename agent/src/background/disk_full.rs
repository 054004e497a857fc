//! A leader without room on its disk gives leadership to a member that has some.
//!
//! A member whose disk is full refuses what takes space (`quota`) and goes on with what it has; as
//! the leader it would refuse for everybody. It asks the others first: when the disks of all are
//! full, leadership stays where it is.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use store::MemberId;

use crate::member::Member;
use crate::member::peer_request::PeerRequest;

/// How often the disk is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The same while there is nobody to hand over to: only what others ask depends on it.
const LOOK_EVERY_ALONE: Duration = Duration::from_secs(30);

/// How long a member may take to say whether it has room.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// Pause after leadership was given away, or nobody had room either.
const PAUSE_AFTER: Duration = Duration::from_secs(10);

/// The answer to [`Question::HasRoom`]: 1 yes, 0 no.
pub fn answer(has_room: bool) -> Bytes {
    Bytes::from_static(if has_room { &[1] } else { &[0] })
}

/// Looks at the disk until the node stops.
pub async fn run(member: Arc<Member>) {
    loop {
        let has_room = member.disk_has_room();
        member.applied.note_room_on_disk(has_room);
        // One that has only just started knows of no members yet.
        let pause = if member.node.members().len() == 1 {
            LOOK_EVERY_ALONE
        } else if !has_room && member.node.status().is_leader {
            give_away(&member).await;
            PAUSE_AFTER
        } else {
            LOOK_EVERY
        };
        tokio::time::sleep(pause).await;
    }
}

async fn give_away(member: &Member) {
    let own = member.node.member_id();
    let mut without_room = Vec::new();
    for other in member.node.members().iter().filter(|other| other.id != own) {
        if !has_room(member, other.id).await {
            without_room.push(other.id);
        }
    }
    match member.node.resign(&without_room).await {
        Ok(()) => tracing::warn!("leadership was given away because the disk is full"),
        Err(error) => tracing::warn!(%error, "the disk is full and nobody else can lead"),
    }
}

async fn has_room(member: &Member, id: MemberId) -> bool {
    let asked = member.node.call_member(id, PeerRequest::HasRoom as u8, Bytes::new(), ANSWER_LIMIT);
    asked.await.is_ok_and(|answer| answer[..] == [1])
}
