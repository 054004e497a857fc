//! A leader with a full disk transfers leadership to a member that has free space.
//!
//! A member with a full disk rejects writes that need space (`quota`) and keeps serving its data. As the
//! leader it would block writes for the whole cluster. It asks the other members first, and keeps
//! leadership if all disks are full.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use store::MemberId;

use crate::member::Member;
use crate::member::peer_request::PeerRequest;

/// Interval between disk space checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The interval in a single-member cluster, where no leadership transfer is possible.
const CHECK_INTERVAL_SINGLE_MEMBER: Duration = Duration::from_secs(30);

/// Timeout for a member's disk space response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Delay after a leadership transfer, or after finding that no member has free space.
const DELAY_AFTER_TRANSFER: Duration = Duration::from_secs(10);

/// The response to [`PeerRequest::HasRoom`]: 1 for yes, 0 for no.
pub fn answer(has_room: bool) -> Bytes {
    Bytes::from_static(if has_room { &[1] } else { &[0] })
}

/// Monitors disk space until the node stops.
pub async fn run(member: Arc<Member>) {
    loop {
        let has_room = member.disk_has_space();
        member.applied.note_disk_space(has_room);
        // Exactly one: a member that has just started has an empty member list.
        let pause = if member.node.members().len() == 1 {
            CHECK_INTERVAL_SINGLE_MEMBER
        } else if !has_room && member.node.status().is_leader {
            transfer_leadership(&member).await;
            DELAY_AFTER_TRANSFER
        } else {
            CHECK_INTERVAL
        };
        tokio::time::sleep(pause).await;
    }
}

async fn transfer_leadership(member: &Member) {
    let own = member.node.member_id();
    let mut without_room = Vec::new();
    for other in member.node.members().iter().filter(|other| other.id != own) {
        if !has_room(member, other.id).await {
            without_room.push(other.id);
        }
    }
    match member.node.resign(&without_room).await {
        Ok(()) => tracing::warn!("transferred leadership because the disk is full"),
        Err(error) => {
            tracing::warn!(%error, "the disk is full and no other member can take over leadership; free disk space")
        }
    }
}

async fn has_room(member: &Member, id: MemberId) -> bool {
    let asked =
        member.node.call_member(id, PeerRequest::HasRoom as u8, Bytes::new(), RESPONSE_TIMEOUT);
    asked.await.is_ok_and(|answer| answer[..] == [1])
}
