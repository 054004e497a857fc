//! Checks the free disk space, so that a member with a full disk gives up leadership even while it gets no writes.

use std::sync::Arc;
use std::time::Duration;

use crate::member::Member;

/// Interval between disk space checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The interval in a single-member cluster, where no leadership transfer is possible.
const CHECK_INTERVAL_SINGLE_MEMBER: Duration = Duration::from_secs(30);

/// Monitors disk space until the node stops.
pub async fn run(member: Arc<Member>) {
    let mut shedding = member.node.shedding();
    loop {
        member.note_disk_space(member.disk_has_space());
        // Exactly one: a member that has just started has an empty member list.
        let is_alone = member.node.members().len() == 1;
        let pause = if is_alone { CHECK_INTERVAL_SINGLE_MEMBER } else { CHECK_INTERVAL };
        // Others may join a single member during its long pause. If its disk is then full, it sheds its clients.
        let _ = tokio::time::timeout(pause, shedding.changed()).await;
    }
}
