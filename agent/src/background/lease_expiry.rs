//! The leader's tasks around leases: taking their deadlines over, and revoking what has expired.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use client::MIGRATION_ROLE;
use store::{LeaseId, Op};

use crate::member::Member;

/// Leases revoked by one entry of the log: many that end together make few entries.
const BATCH_MAX: usize = 1000;

/// Pause after a revocation that could not be proposed.
const RETRY: Duration = Duration::from_millis(500);

/// Follows the leadership and takes the deadlines over with it, until the node stops.
pub async fn run_takeover(member: Arc<Member>) {
    let mut leadership = member.node.leadership();
    loop {
        let current = *leadership.borrow_and_update();
        if !current.is_self {
            member.lessor.demote();
        } else if member.node.read_index().await.is_ok() {
            // Whatever earlier leaders committed has been applied: their leases count.
            take_over(&member, current.term);
        } else {
            tokio::time::sleep(RETRY).await;
            continue;
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

fn take_over(member: &Member, term: u64) {
    member.lessor.promote(term, &member.store, member.limits.election_ms);
    // The leadership may have gone while the lessor was filled.
    if !leads_in(member, term) {
        member.lessor.demote_from(term);
    }
}

fn leads_in(member: &Member, term: u64) -> bool {
    let leadership = *member.node.leadership().borrow();
    leadership.is_self && leadership.term == term
}

/// Revokes expired leases, until the node stops. It sleeps exactly to the next deadline: without
/// leases nothing ever wakes it.
pub async fn run(member: Arc<Member>) {
    let (mut is_failing, mut was_held) = (false, false);
    loop {
        member.lessor.next_deadline().await;
        while let Some((term, expired)) = member.lessor.take_expired(BATCH_MAX) {
            let is_held = member.store.read(|store| store.auth().role(MIGRATION_ROLE).is_some());
            if !std::mem::replace(&mut was_held, is_held) && is_held {
                tracing::warn!(
                    "no lease expires in the target of a migration; `quoratectl migrate --finish` ends that"
                );
            }
            if is_held {
                member.lessor.reprieve(&expired, &member.store);
                continue;
            }
            let count = expired.len();
            let revoked = revoke(&member, term, expired).await;
            let was_failing = std::mem::replace(&mut is_failing, revoked.is_err());
            if let Err(error) = revoked {
                if !was_failing {
                    tracing::warn!(%error, count, "could not revoke expired leases; trying until it works");
                }
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// Revokes leases that this member found expired as the leader of `term`. A later leader may have renewed them,
/// so the revocation enters the log in that term or not at all.
async fn revoke(member: &Member, term: u64, expired: Vec<LeaseId>) -> Result<(), Error> {
    let revoked = member.node.propose_as_leader(Op::LeaseRevoke(expired), term).await;
    if !leads_in(member, term) {
        member.lessor.demote_from(term);
        return Ok(());
    }
    match revoked {
        // Its client revoked it first.
        Err(Error::LeaseNotFound) => Ok(()),
        revoked => revoked.map(drop),
    }
}
