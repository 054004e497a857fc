//! `POST /v1/choose` and `GET /v1/lost-keys`: old members have writes that the cluster which goes on lacks.

use std::io;
use std::path::Path;
use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;
use json_types::operations::{ChooseResponse, LostKey, LostKeysResponse};
use json_types::requests::ChooseRequest;
use parking_lot::Mutex;
use raft::{ChoiceError, LostKeys, RecoverError};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;

/// Holds a copy of the database while its keys are listed. Inside `member`, so that it is on the data's disk.
const SCRATCH: &str = "member/lost-keys";

/// Locked while [`SCRATCH`] is in use, also by a request that has timed out.
static LISTING: Mutex<()> = Mutex::new(());

/// Records which cluster goes on.
///
/// # Errors
/// `no-conflict`, `no-member`, `bad-request`, and those of a write.
pub async fn choose(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<ChooseResponse, AdminError> {
    let ChooseRequest { keep } = request::json(request).await?;
    let cluster = u64::from_str_radix(&keep, 16)
        .map_err(|_| AdminError::bad_request(format!("{keep:?} is not a cluster ID in hex")))?;
    match member(lifecycle)?.node.choose_cluster(cluster).await {
        Ok(choice) => Ok(ChooseResponse {
            kept: format!("{cluster:016x}"),
            discarded_writes: choice.discarded_writes,
        }),
        Err(ChoiceError::Proposal(error)) => Err(error.into()),
        Err(error) => Err(no_conflict(error.to_string())),
    }
}

/// Lists the keys that this member has, or had before it was archived, and the other cluster lacks.
///
/// # Errors
/// `no-conflict`, or `failed` if the data cannot be read.
pub async fn lost_keys(lifecycle: &Arc<Lifecycle>) -> Result<LostKeysResponse, AdminError> {
    let data_dir = lifecycle.data_dir().map(Path::to_owned);
    let listing = host::task::spawn_blocking(move || data_dir.map_or(Ok(None), |path| list(&path)));
    let failed = |error: &dyn std::fmt::Display| {
        AdminError::failed(format!("cannot list the keys: {error}"))
    };
    let lost = listing.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;
    let lost = lost.ok_or_else(|| {
        no_conflict(
            "neither this member nor its archives have writes that another cluster lacks; run the command on a member \
             of the side that has lost, or is waiting for a choice"
                .to_owned(),
        )
    })?;
    let describe = |(key, (revision, is_deleted)): (Vec<u8>, (i64, bool))| LostKey {
        key: key.escape_ascii().to_string(),
        revision,
        is_deleted,
    };
    Ok(LostKeysResponse {
        path: lost.path.display().to_string(),
        after_revision: lost.after_revision,
        keys: lost.keys.into_iter().map(describe).collect(),
        other_writes: lost.other_writes,
        is_complete: lost.is_complete,
    })
}

fn list(data_dir: &Path) -> Result<Option<LostKeys>, RecoverError> {
    let _alone = LISTING.lock();
    let scratch = data_dir.join(SCRATCH);
    let remove = || match std::fs::remove_dir_all(&scratch) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    };
    remove()?;
    let lost = raft::lost_keys(data_dir, &scratch);
    remove()?;
    lost
}

fn no_conflict(message: String) -> AdminError {
    AdminError::new(StatusCode::CONFLICT, error_code::NO_CONFLICT, message)
}
