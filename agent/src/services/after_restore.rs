//! What remains to be done after a restore: setting root's password, and the pause of lease grants.
//!
//! Only the member that has restored the data has the boot records. The others join later, and ask the leader before
//! they serve. The response is two numbers of 8 bytes, little endian: the seconds left of the pause, and the auth
//! revision of [`BootRecord::Restored`] or 0.

use std::time::Duration;

use api::Error;
use bytes::Bytes;
use host::task::blocking;
use storage::BootRecord;

use crate::member::Member;
use crate::member::model::peer_request::PeerRequest;

/// How often a starting member asks the leader, before it serves by its own records alone.
const ATTEMPTS_MAX: usize = 3;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The auth revision with which the restore began, as long as root may have the restored password.
pub fn restored_auth_revision(member: &Member) -> Option<u64> {
    let record = blocking(|| member.node.data_dir().boot_record(BootRecord::Restored));
    record.ok()??.parse().ok()
}

/// Handles [`PeerRequest::AfterRestore`].
pub fn answer(member: &Member) -> Bytes {
    let numbers = [member.lease_pause.left_s(), restored_auth_revision(member).unwrap_or(0)];
    Bytes::copy_from_slice(numbers.map(u64::to_le_bytes).as_flattened())
}

/// Copies the leader's records, if the cluster has replaced another one. The member must have caught up.
pub async fn learn(member: &Member) {
    if member.node.parents().is_empty() {
        return;
    }
    for _ in 0..ATTEMPTS_MAX {
        match ask_leader(member).await {
            // The leader's release is older, and has no such records.
            Ok(()) | Err(Error::Internal(_)) => return,
            Err(error) => tracing::debug!(%error, "cannot ask the leader about a restore"),
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

async fn ask_leader(member: &Member) -> Result<(), Error> {
    let response = member.node.call_leader(PeerRequest::AfterRestore as u8, Bytes::new()).await?;
    let ([left_s, auth_revision, ..], _) = response.as_chunks() else {
        return Err(Error::Internal("malformed response about a restore".to_owned()));
    };
    let (directory, auth_revision) = (member.node.data_dir(), u64::from_le_bytes(*auth_revision));
    member.lease_pause.adopt(directory, u64::from_le_bytes(*left_s));
    if auth_revision == 0 {
        // The leader may have changed the password since this member caught up.
        return member.node.read_index().await.map(drop);
    }
    let line = auth_revision.to_string();
    blocking(|| directory.set_boot_record(BootRecord::Restored, Some(&line)))
        .map_err(|error| Error::Unknown(error.to_string()))
}
