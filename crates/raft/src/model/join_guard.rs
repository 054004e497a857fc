//! The agent's part in the proof that a process without a member may join.

use std::fmt::Debug;

use bytes::Bytes;
use futures::future::BoxFuture;
use store::SharedStore;

/// Decides whether a joining member needs a proof, and makes and checks proofs of a password. Challenges and proofs are
/// opaque to this crate.
pub trait JoinGuard: Debug + Send + Sync {
    /// Whether this member's clients need credentials, according to its settings and `store`.
    fn demands_proof(&self, store: &SharedStore) -> bool;

    /// Returns a challenge that has never been used.
    fn challenge(&self, store: &SharedStore) -> Bytes;

    /// Returns this process's proof for `request`; empty if it has no password. Any process at a seed's address can
    /// send the `challenge`.
    fn prove<'a>(&'a self, challenge: &'a [u8], request: &'a [u8]) -> BoxFuture<'a, Bytes>;

    /// Whether `proof` was made for `challenge` and `request` with a password that this member accepts. Any caller can
    /// cause this call.
    fn verify<'a>(
        &'a self,
        store: &'a SharedStore,
        challenge: &'a [u8],
        request: &'a [u8],
        proof: &'a [u8],
    ) -> BoxFuture<'a, bool>;
}
