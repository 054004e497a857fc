//! Creates, inspects and compares keys, CSRs, certificates and CAs.
//!
//! This module never reads the clock: callers pass times as seconds since the Unix epoch. Keys are ECDSA P-256 unless
//! RSA is requested. Nothing here waits or needs an async runtime, so charm hooks can use it.

mod authority;
mod auto;
mod constraints;
mod convert;
mod inspect;
mod pair;
mod request;
mod signer;
mod subject;

pub use authority::{Authority, Request};
pub use auto::{AutoPair, auto};
pub use constraints::permits;
pub use convert::{certificates_as_pem, key_as_pem};
pub use inspect::{Inspected, inspect, matches, verify_chain};
pub use pair::{Pair, new_key, new_rsa_key};
pub use request::{Requested, requested, signing_request};

/// How far a certificate's validity starts before it is made, for clocks that are behind.
pub const CLOCK_SKEW_S: i64 = 300;

const DAY_S: i64 = 24 * 3600;

/// When a certificate is valid, in seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// The first valid second.
    pub not_before: i64,
    /// The last valid second.
    pub not_after: i64,
}

impl Validity {
    /// From [`CLOCK_SKEW_S`] before `now` to `days` after it.
    pub fn days(now: i64, days: u32) -> Self {
        Self {
            not_before: now.saturating_sub(CLOCK_SKEW_S),
            not_after: now.saturating_add(i64::from(days) * DAY_S),
        }
    }

    /// From [`CLOCK_SKEW_S`] before `now` to `years` of 365 days after it, as etcd counts
    /// `--self-signed-cert-validity`.
    pub fn years(now: i64, years: u32) -> Self {
        Self::days(now, years.saturating_mul(365))
    }

    /// When to renew the certificate, in seconds since 1970: once a third of its validity is left.
    pub fn renew_at(self) -> i64 {
        self.not_after.saturating_sub(self.not_after.saturating_sub(self.not_before) / 3)
    }
}

/// A certificate's extended key usage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Usage {
    /// Server authentication.
    Server,
    /// Client authentication.
    Client,
    /// Both: a member uses one certificate for incoming and outgoing peer connections.
    Both,
}
