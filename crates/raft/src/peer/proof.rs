//! The challenge with which a member checks the password of a caller that is not a member.
//!
//! The challenge belongs to one connection, so the member stores nothing and a recorded proof is of no use.

use std::io;

use bytes::Bytes;
use store::SharedStore;

use super::frame::{self, Frame, Kind};
use super::listener::first_frame;
use super::socket::Stream;
use crate::model::join_guard::JoinGuard;

/// The number of a request whose sender responds to a challenge. Protocol 6 sends 0, and ignores the number.
pub(super) const ACCEPTS_CHALLENGE: u64 = 1;

/// What a caller has shown for one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proof {
    /// A verified peer certificate, or a password that this member accepts.
    Valid,
    /// This member has asked for none.
    NotDemanded,
    /// The caller has no password, or runs a release that cannot prove one.
    Missing,
    /// The caller has only passwords that this member does not accept.
    Wrong,
}

/// Challenges the sender of `request`. The caller bounds the time.
pub(crate) async fn demand(
    guard: &dyn JoinGuard,
    store: &SharedStore,
    stream: &mut Stream,
    request: &Frame,
) -> io::Result<Proof> {
    if request.number != ACCEPTS_CHALLENGE {
        return Ok(Proof::Missing);
    }
    let challenge = guard.challenge(store);
    frame::write(stream, &Frame::new(Kind::Challenge, request.number, challenge.clone())).await?;
    let response = first_frame(stream).await?;
    if response.kind != Kind::Proof || response.payload.is_empty() {
        return Ok(Proof::Missing);
    }
    let is_valid = guard.verify(store, &challenge, &covered(request), &response.payload).await;
    Ok(if is_valid { Proof::Valid } else { Proof::Wrong })
}

/// Responds to the `challenge` for `request`.
pub(super) async fn give(
    guard: &dyn JoinGuard,
    stream: &mut Stream,
    request: &Frame,
    challenge: &[u8],
) -> io::Result<()> {
    let proof = guard.prove(challenge, &covered(request)).await;
    frame::write(stream, &Frame::new(Kind::Proof, request.number, proof)).await
}

/// The bytes of a request that a proof is valid for.
fn covered(request: &Frame) -> Bytes {
    [&[request.kind as u8][..], &request.payload].concat().into()
}
