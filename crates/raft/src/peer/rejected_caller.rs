//! A caller whose certificate is from the peer CA, but is revoked or is for another address.
//!
//! Operators revoke the certificates of lost hosts. If a quorum of those hosts returns, it serves clients until it learns
//! of the recovery. So such a caller gets one `Refused` frame, which says whether its membership has ended.

use std::io;

use tokio::io::AsyncReadExt;

use super::discover::COMPARES_HISTORIES;
use super::frame::{self, Frame, Kind, PREFACE};
use super::listener::first_frame;
use super::message::{HandshakeRejection, Hello};
use super::pool::LocalMember;
use super::socket::Stream;
use crate::model::codec::Wire;

/// A connection that can only be refused: no other module reaches its stream.
pub(crate) struct RejectedCaller {
    stream: Stream,
    reason: String,
}

impl RejectedCaller {
    pub(super) fn new(stream: Stream, reason: String) -> Self {
        Self { stream, reason }
    }

    /// Refuses the caller's first frame, and returns the error that ends the connection. It changes no state and has no
    /// timeout of its own. `local` is `None` until raft runs.
    pub(crate) async fn refuse(mut self, local: Option<&LocalMember>) -> io::Error {
        match self.send_refusal(local).await {
            Ok(()) => io::Error::new(io::ErrorKind::PermissionDenied, self.reason),
            Err(error) => error,
        }
    }

    async fn send_refusal(&mut self, local: Option<&LocalMember>) -> io::Result<()> {
        let mut preface = [0; PREFACE.len()];
        self.stream.read_exact(&mut preface).await?;
        if &preface != PREFACE {
            return Ok(());
        }
        let request = first_frame(&mut self.stream).await?;
        let notice = local.and_then(|local| end_of_membership(local, request));
        let refusal = notice.unwrap_or_else(|| HandshakeRejection::new(self.reason.clone()));
        frame::write(&mut self.stream, &Frame::new(Kind::Refused, 0, refusal.to_bytes())).await
    }
}

/// The notice for the sender of `request`, if it was removed or its cluster was recovered.
fn end_of_membership(local: &LocalMember, mut request: Frame) -> Option<HandshakeRejection> {
    match request.kind {
        Kind::Hello => local.end_of_membership(&Hello::parse(&mut request.payload).ok()?),
        Kind::Discover => {
            let theirs = u64::parse(&mut request.payload).ok()?;
            if theirs != local.cluster && request.payload == COMPARES_HISTORIES {
                return Some(local.successor_notice(theirs));
            }
            local.recovery_notice(theirs)
        }
        _ => None,
    }
}
