//! Keeps the record of the last backup on disk, and exchanges it with the other members.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use host::task::spawn_blocking;
use storage::Note;
use store::MemberId;
use tokio::time::{sleep, timeout};

use crate::member::Member;
use crate::member::identify::certificates::now;
use crate::member::model::peer_request::PeerRequest;
use crate::member::record::last_backup::BackupRecord;

/// Time between exchanges while the record is unchanged, for members that were unreachable.
const EXCHANGE_EVERY: Duration = Duration::from_secs(30);

/// Time until the second exchange. It doubles up to [`EXCHANGE_EVERY`], because a starting member has no peers yet.
const EXCHANGE_FIRST: Duration = Duration::from_millis(500);

/// Minimum time between exchanges, which bounds the disk writes under frequent reports.
const PAUSE_MIN: Duration = Duration::from_millis(200);

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until the task is aborted.
pub async fn run(member: Arc<Member>) {
    let mut saved = load(&member).await;
    if let Some(record) = saved {
        member.last_backup.merge(record);
    }
    let (mut records, mut pause) = (member.last_backup.subscribe(), EXCHANGE_FIRST);
    loop {
        let record = *records.borrow_and_update();
        let others = member.node.members().into_iter().map(|it| it.id);
        join_all(others.filter(|id| id.0 != member.id()).map(|id| exchange(&member, id))).await;
        if record != saved && save(&member, record).await {
            saved = record;
        }
        sleep(PAUSE_MIN).await;
        let _ = timeout(pause, records.changed()).await;
        pause = EXCHANGE_EVERY.min(pause * 2);
    }
}

/// Errors are expected: the peer may be down, or of a release that does not know the request.
async fn exchange(member: &Member, peer: MemberId) {
    let (request, own) = (PeerRequest::LastBackup as u8, member.last_backup.encode(now()));
    if let Ok(response) = member.node.call_member(peer, request, own, RESPONSE_TIMEOUT).await {
        let _ = member.last_backup.receive(&response, now());
    }
}

/// A missing or damaged file counts as no record: the peers or the next backup replace it.
async fn load(member: &Member) -> Option<BackupRecord> {
    let node = member.node.clone();
    let note = spawn_blocking(move || node.data_dir().note(Note::Backup)).await.ok()?.ok()?;
    serde_json::from_str(&note).ok()
}

async fn save(member: &Member, record: Option<BackupRecord>) -> bool {
    let line = serde_json::to_string(&record).expect("numbers are JSON") + "\n";
    let node = member.node.clone();
    let written = spawn_blocking(move || node.data_dir().write_note(Note::Backup, &line)).await;
    if let Ok(Err(error)) = &written {
        tracing::debug!(%error, "cannot store the time of the last backup; will retry");
    }
    matches!(written, Ok(Ok(())))
}
