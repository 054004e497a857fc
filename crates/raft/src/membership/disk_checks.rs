//! What the leader learns about the voters' disks before it removes a voter.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout_at};

use super::Controller;
use super::admission::Liveness;
use super::members::CONTACT_POLL_INTERVAL;
use crate::model::codec::Wire;
use crate::model::condition::Condition;
use crate::peer::{CHECK_DISKS, LinkError};

/// What a request to check a voter's disks may take besides the check itself.
const ROUND_TRIP: Duration = Duration::from_millis(250);

/// The pause before the only repetition of a failed request. A link does not reconnect at once.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The result of asking one voter to check its disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DiskCheck {
    /// The disks work.
    Sound,
    /// The voter reports a fault or sheds its clients, or is alive and does not report in time.
    Impaired,
    /// The request failed. The quorum must not depend on this voter, and its removal does not count as a repair.
    Unknown,
}

impl DiskCheck {
    fn of(response: Result<Bytes, LinkError>) -> Self {
        match response.map(|mut payload| Condition::parse(&mut payload)) {
            Ok(Ok(condition)) if condition.is_impaired() => Self::Impaired,
            Ok(Ok(_)) => Self::Sound,
            Ok(Err(_)) | Err(_) => Self::Unknown,
        }
    }
}

impl Controller {
    /// Checks every voter, after a new entry has made all of them write to their disks.
    pub(super) async fn check_voters_disks(&self) -> BTreeMap<u64, DiskCheck> {
        // The entry need not commit: a removal can be what restores the quorum.
        let _ = self.shared.commit_empty_entry(self.shared.election_timeout).await;
        let membership = self.shared.membership();
        let checks = membership.voter_ids().map(async |id| {
            tokio::select! {
                biased;
                () = self.turns_silent(id) => (id, DiskCheck::Unknown),
                check = self.check_disks_of(id) => (id, check),
            }
        });
        join_all(checks).await.into_iter().collect()
    }

    async fn check_disks_of(&self, voter: u64) -> DiskCheck {
        let limit = self.shared.disk_check_max() + ROUND_TRIP;
        let deadline = Instant::now() + limit;
        let request = || {
            let response = self.shared.call(voter, CHECK_DISKS, Bytes::new(), limit);
            timeout_at(deadline, response)
        };
        let first = request().await.map_or(DiskCheck::Unknown, DiskCheck::of);
        if first != DiskCheck::Unknown {
            return first;
        }
        if Instant::now() >= deadline {
            return DiskCheck::Impaired;
        }
        // The connection may date from before the voter's restart. A timeout now proves nothing: less time is left.
        sleep(RETRY_PAUSE).await;
        request().await.map_or(DiskCheck::Unknown, DiskCheck::of)
    }

    /// Returns once `member` counts as silent. The caller bounds the wait.
    async fn turns_silent(&self, member: u64) {
        while self.liveness_of(member) != Liveness::Silent {
            sleep(CONTACT_POLL_INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use api::Error;

    use super::*;

    #[test]
    fn failed_request_never_counts_as_sound() {
        for error in [
            LinkError::NotSent(ErrorKind::ConnectionRefused.into()),
            LinkError::Unknown("the connection was lost"),
            LinkError::Failed(Error::Stopped),
            LinkError::Failed(Error::Internal("a fault".to_owned())),
        ] {
            assert_eq!(DiskCheck::of(Err(error)), DiskCheck::Unknown);
        }
        assert_eq!(DiskCheck::of(Ok(Bytes::new())), DiskCheck::Unknown);
    }
}
