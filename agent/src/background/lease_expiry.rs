//! The leader's tasks around leases: taking their deadlines over, recording them, and revoking expired leases.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use api::Error;
use store::{LeaseId, Op};

use crate::member::Member;
use crate::member::execute::lessor::CheckpointSettings;
use crate::member::model::write_trail::planned_revocations;

/// Leases revoked by one entry of the log: many that end together make few entries.
const BATCH_MAX: usize = 1000;

/// Pause after a revocation that could not be proposed.
const RETRY: Duration = Duration::from_millis(500);

/// Follows the leadership and takes the deadlines over with it, until the node stops. `None` writes and uses no
/// checkpoints.
pub async fn run_takeover(member: Arc<Member>, checkpoints: Option<CheckpointSettings>) {
    let (mut leadership, mut last_term) = (member.node.leadership(), 0);
    loop {
        let current = *leadership.borrow_and_update();
        // Another leader may have renewed leases since an earlier term, so its deadlines must not be used.
        if !current.is_self || current.term != last_term {
            member.lessor.demote();
        }
        member.lessor.pause();
        last_term = current.term;
        let leading = async {
            if current.is_self {
                while member.node.read_index().await.is_err() {
                    tokio::time::sleep(RETRY).await;
                }
                host::step("leader caught up").await;
                // Whatever earlier leaders committed has been applied: their leases count.
                take_over(&member, current.term, checkpoints);
            }
            if current.is_self
                && let Some(settings) = checkpoints
            {
                write_checkpoints(&member, current.term, settings).await
            } else {
                std::future::pending().await
            }
        };
        tokio::select! {
            biased;
            changed = leadership.changed() => if changed.is_err() { return },
            never = leading => match never {},
        }
    }
}

/// The first round comes early and takes every lease that was inherited and not renewed since. Otherwise
/// frequent elections could end each term before its leader has recorded anything.
async fn write_checkpoints(member: &Member, term: u64, settings: CheckpointSettings) -> Infallible {
    let mut idle_time = settings.tick() / 2;
    let mut pause = idle_time;
    loop {
        if let Err(error) = member.lessor.tick(&member.node, term).await {
            tracing::debug!(%error, "cannot advance the lease clock");
        }
        tokio::time::sleep(std::mem::replace(&mut pause, settings.tick())).await;
        match member.lessor.checkpoint_idle(&member.node, term, idle_time, settings).await {
            Ok(()) => idle_time = settings.idle_time(),
            Err(error) => tracing::debug!(%error, "cannot write lease checkpoints"),
        }
    }
}

fn take_over(member: &Member, term: u64, checkpoints: Option<CheckpointSettings>) {
    member.lessor.promote(term, &member.store, member.limits.election_ms, checkpoints);
    // Leadership may have been lost while the lessor was loading the leases.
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
    let batch_max = host::limit("expired leases per entry", BATCH_MAX, 2..=4);
    loop {
        member.lessor.next_deadline().await;
        while let Some((term, expired)) = member.lessor.take_expired(batch_max) {
            let is_held = member.is_migrating();
            if !std::mem::replace(&mut was_held, is_held) && is_held {
                tracing::warn!(
                    "leases do not expire while this cluster is the target of a migration; run `quoratectl \
                     migrate --finish` to end it"
                );
            }
            if is_held {
                member.lessor.reset_ttl(&expired, &member.store);
                continue;
            }
            host::step("leases expired").await;
            let count = expired.len();
            let revoked = revoke(&member, term, expired).await;
            let was_failing = std::mem::replace(&mut is_failing, revoked.is_err());
            if let Err(error) = revoked {
                if !was_failing {
                    tracing::warn!(%error, count, "cannot revoke expired leases; retrying");
                }
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// Revokes leases that this member found expired as the leader of `term`. A later leader may have renewed them,
/// so the revocation enters the log in that term or not at all.
async fn revoke(member: &Member, term: u64, expired: Vec<LeaseId>) -> Result<(), Error> {
    let audit = member.recorder.audit.as_ref();
    let planned = audit.map(|_| member.store.read(|store| planned_revocations(store, &expired)));
    let mut revoked = member.node.propose_as_leader(Op::LeaseRevoke(expired.clone()), term).await;
    if matches!(revoked, Err(Error::NotLeader)) {
        member.lessor.not_proposed(&expired);
    }
    if let Some((audit, planned)) = audit.zip(planned) {
        audit.leases_expired(planned, &mut revoked);
    }
    if !leads_in(member, term) {
        member.lessor.demote_from(term);
        return Ok(());
    }
    match revoked {
        // The client revoked the lease first.
        Err(Error::LeaseNotFound) => Ok(()),
        revoked => revoked.map(drop),
    }
}
