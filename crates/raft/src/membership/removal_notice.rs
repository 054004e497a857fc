//! The removal notice: tells a member that it has been removed.
//!
//! A removed member receives no more log entries, and by the time it asks, the leader that removed it may be gone:
//! when two members leave, the second is the last voter and exits immediately. The leader therefore sends the
//! notice before it completes the removal.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;

use super::Controller;
use super::admission::Liveness;
use crate::peer::{Kind, Link};

/// Timeout for connecting to a live member, and again for delivering the notice. A member that misses the notice
/// asks its peers later.
const REMOVAL_NOTICE_TIMEOUT: Duration = Duration::from_secs(1);

/// The link to a member that is about to be removed. After the removal its addresses are no longer known.
pub(super) struct RemovalNotice(Option<Arc<Link>>);

impl RemovalNotice {
    /// Sends the removal notice, on a best-effort basis.
    pub(super) async fn send(self) {
        let Some(link) = self.0 else { return };
        let saying = link.request(Kind::Removed, Bytes::new(), REMOVAL_NOTICE_TIMEOUT);
        // The outer timeout also bounds a reconnect, which has its own limits.
        if !matches!(timeout(REMOVAL_NOTICE_TIMEOUT, saying).await, Ok(Ok(_))) {
            tracing::info!(
                "cannot deliver the removal notice; the removed member may not know of its removal yet"
            );
        }
    }
}

impl Controller {
    /// Connects to `member`, unless it is this member or is unresponsive.
    pub(super) async fn prepare_removal_notice(&self, member: u64) -> RemovalNotice {
        let is_there =
            member != self.shared.local.member && self.liveness_of(member) != Liveness::Silent;
        if !is_there {
            return RemovalNotice(None);
        }
        let link = self.shared.pool.requests(member);
        let is_open = matches!(timeout(REMOVAL_NOTICE_TIMEOUT, link.connect()).await, Ok(Ok(())));
        RemovalNotice(is_open.then_some(link))
    }
}
