//! A compaction that the model's journal knows of.

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{CompactionRequest, CompactionResponse};

use super::Shared;
use super::grpc::Connection;

/// Does not wait for the removal of the rows.
pub async fn compact(shared: &Shared, connection: &Connection, revision: i64) -> Result<()> {
    ensure!(!shared.is_read_only.get(), "the clients have stopped writing");
    shared.record.borrow_mut().journal.compaction_sent(revision);
    let request = CompactionRequest { revision, physical: false };
    let response: CompactionResponse = connection.unary("KV/Compact", &request).await?;
    let header = response.header.context("no header")?;
    shared.record.borrow_mut().journal.compaction_acknowledged(revision, &header);
    Ok(())
}
