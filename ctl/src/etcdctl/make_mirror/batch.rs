//! Changes that are written in one transaction.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use bytes::Bytes;
use prost::Message;

use crate::model::failure::Failure;
use crate::session::Session;

/// Two thirds of a member's default request size limit.
const BYTES_MAX: usize = 1 << 20;

/// The changes buffered for the next transaction on the destination.
pub struct Batch<'a> {
    to: &'a Session,
    changes_max: usize,
    changes: Vec<RequestOp>,
    bytes: usize,
}

impl<'a> Batch<'a> {
    /// An empty batch that holds up to `changes_max` changes.
    pub fn new(to: &'a Session, changes_max: usize) -> Self {
        Self { to, changes_max, changes: Vec::new(), bytes: 0 }
    }

    /// Adds a put, first writing the batch if it is full.
    ///
    /// # Errors
    /// When writing the full batch fails.
    pub async fn put(&mut self, key: Bytes, value: Bytes) -> Result<(), Failure> {
        self.add(Request::RequestPut(PutRequest { key, value, ..PutRequest::default() })).await
    }

    /// Adds a delete, first writing the batch if it is full.
    ///
    /// # Errors
    /// As [`put`](Self::put).
    pub async fn delete(&mut self, key: Bytes) -> Result<(), Failure> {
        let request = DeleteRangeRequest { key, ..DeleteRangeRequest::default() };
        self.add(Request::RequestDeleteRange(request)).await
    }

    async fn add(&mut self, request: Request) -> Result<(), Failure> {
        let change = RequestOp { request: Some(request) };
        let bytes = change.encoded_len();
        if self.changes.len() == self.changes_max || self.bytes + bytes > BYTES_MAX {
            self.write().await?;
        }
        self.changes.push(change);
        self.bytes += bytes;
        Ok(())
    }

    /// Writes the buffered changes in one transaction.
    ///
    /// # Errors
    /// When the transaction fails on the destination.
    pub async fn write(&mut self) -> Result<(), Failure> {
        let success = std::mem::take(&mut self.changes);
        self.bytes = 0;
        if !success.is_empty() {
            self.to.ask(&TxnRequest { success, ..TxnRequest::default() }).await?;
        }
        Ok(())
    }
}
