//! Slows an open stream to its caller's rates.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Buf;
use futures::future::BoxFuture;
use host::Instant;
use http_body::{Body, Frame};
use tokio::task::JoinSet;

use super::account::Account;
use super::{Charge, accounts_of};
use crate::member::Member;
use crate::member::request::ClientIdentity;
use crate::metrics::MessageCounter;

/// A stream takes a second's bytes in this many parts.
const PARTS_PER_S: u64 = 4;

/// A body that holds back one chunk while its caller is above a rate. To the producer, that is a slow reader.
pub struct PacedBody<B: Body> {
    body: B,
    member: Arc<Member>,
    client: ClientIdentity,
    /// Set if every message counts as a call.
    requests: Option<MessageCounter>,
    held: Option<BoxFuture<'static, Frame<B::Data>>>,
}

impl<B: Body> PacedBody<B> {
    /// Charges the bytes of `body` to `client`, also under a limit that is set later.
    pub fn responses(member: &Arc<Member>, client: &ClientIdentity, body: B) -> Self {
        Self { body, member: member.clone(), client: client.detached(), requests: None, held: None }
    }

    /// As [`Self::responses`], and charges a call for each gRPC message. Each chunk must be contiguous in memory.
    pub fn requests(member: &Arc<Member>, client: &ClientIdentity, body: B) -> Self {
        Self { requests: Some(MessageCounter::default()), ..Self::responses(member, client, body) }
    }
}

impl<B> Body for PacedBody<B>
where
    B: Body + Unpin,
    B::Data: Send + 'static,
{
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let this = self.get_mut();
        if this.held.is_none() {
            let frame = match ready!(Pin::new(&mut this.body).poll_frame(context)) {
                Some(Ok(frame)) => frame,
                end => return Poll::Ready(end),
            };
            let Some(data) = frame.data_ref() else { return Poll::Ready(Some(Ok(frame))) };
            let calls = this.requests.as_mut().map_or(0, |counter| counter.count(data.chunk()).0);
            let bytes = data.remaining() as u64;
            let version = this.member.store.limits_version();
            let accounts =
                if version == 0 { Vec::new() } else { accounts_of(&this.member, &this.client) };
            if accounts.is_empty() {
                return Poll::Ready(Some(Ok(frame)));
            }
            // Tasks, because a body that is no longer polled must not keep its account's turn.
            let mut payments = JoinSet::new();
            for account in accounts {
                payments.spawn(pay(this.member.clone(), version, account, calls, bytes));
            }
            this.held = Some(Box::pin(async move {
                while payments.join_next().await.is_some() {}
                frame
            }));
        }
        let frame = ready!(this.held.as_mut().expect("set above").as_mut().poll(context));
        this.held = None;
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.held.is_none() && self.body.is_end_stream()
    }
}

/// Streams pay one at a time and in small parts: the debt for whole chunks would have the caller's requests refused.
async fn pay(
    member: Arc<Member>,
    version: u64,
    account: Arc<Account>,
    mut calls: u64,
    mut bytes: u64,
) {
    let values = account.values();
    let part_bytes_max = match values.bytes_per_s {
        Some(rate) if !values.report_only => (rate / PARTS_PER_S).max(1),
        _ => u64::MAX,
    };
    while (calls > 0 || bytes > 0) && member.store.limits_version() == version {
        let (part_calls, part_bytes) = (calls.min(1), bytes.min(part_bytes_max));
        let _turn = account.stream_turn.lock().await;
        Charge::of_stream(&account, part_calls, part_bytes, Instant::now())
            .wait(&member, version)
            .await;
        calls -= part_calls;
        bytes -= part_bytes;
    }
}
