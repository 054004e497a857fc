//! A lease that is kept alive while a lock or an election's leadership is held.

use std::time::Duration;

use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseRevokeRequest,
};
use client::{CallError, Method, Stream, encode};
use prost::Message;
use tokio::time::{Instant, sleep, timeout};

use crate::model::failure::Failure;
use crate::output::complain;
use crate::session::Session;

/// Keep-alive requests per TTL.
const RENEWALS: u32 = 3;

const PAUSE: Duration = Duration::from_millis(200);

/// The timeout for revoking the lease.
const REVOKE_MAX: Duration = Duration::from_secs(2);

/// A lease granted to this process.
pub struct SessionLease<'a> {
    session: &'a Session,
    /// The lease ID.
    pub lease: i64,
    life: Duration,
}

impl<'a> SessionLease<'a> {
    /// A new lease for `ttl_s` seconds.
    ///
    /// # Errors
    /// When the grant request fails.
    pub async fn begin(session: &'a Session, ttl_s: i64) -> Result<Self, Failure> {
        let granted = session.ask(&LeaseGrantRequest { ttl: ttl_s, id: 0 }).await?.message;
        let life = Duration::from_secs(granted.ttl.max(1).unsigned_abs());
        Ok(Self { session, lease: granted.id, life })
    }

    /// Runs `work` while keeping the lease alive, then revokes the lease.
    ///
    /// # Errors
    /// The errors of `work`, or the message `lost` if the lease expires first. With `goes_on`, `lost` is only printed
    /// and the work continues.
    pub async fn during<T>(
        self,
        work: impl Future<Output = Result<T, Failure>>,
        lost: &str,
        goes_on: bool,
    ) -> Result<T, Failure> {
        tokio::pin!(work);
        let outcome = tokio::select! {
            outcome = &mut work => outcome,
            () = self.ends() => if goes_on {
                complain(lost)?;
                    work.await
            } else {
                Err(Failure::Other(lost.to_owned()))
            },
        };
        // If the revocation fails, the lease expires by itself.
        let revoke = LeaseRevokeRequest { id: self.lease };
        let _ = self.session.ask_within(&revoke, REVOKE_MAX).await;
        outcome
    }

    /// Keeps the lease alive. Returns when the lease is gone or renewals have failed for a whole TTL.
    async fn ends(&self) {
        let mut until = Instant::now() + self.life;
        let mut stream = None;
        while Instant::now() < until {
            let renewed = timeout(self.life / RENEWALS, self.renew(&mut stream)).await;
            match renewed.unwrap_or_else(|_| Err(CallError::Transport("no response".into()))) {
                Ok(0) => return,
                Ok(_) => {
                    until = Instant::now() + self.life;
                    sleep(self.life / RENEWALS).await;
                }
                Err(error) => {
                    if let Some(failed) = stream.take() {
                        self.session.fail_over(&failed, &error);
                    }
                    sleep(PAUSE).await;
                }
            }
        }
    }

    /// Renews the lease and returns its TTL in seconds; 0 if the lease no longer exists.
    async fn renew(&self, stream: &mut Option<Stream>) -> Result<i64, CallError> {
        if stream.is_none() {
            *stream = Some(self.session.stream(Method::LeaseKeepAlive).await?);
        }
        renew(stream.as_mut().expect("opened above"), self.lease).await.map(|answer| answer.ttl)
    }
}

/// Renews a lease once.
///
/// # Errors
/// When the stream is broken.
pub async fn renew(stream: &mut Stream, lease: i64) -> Result<LeaseKeepAliveResponse, CallError> {
    stream.send(encode(&LeaseKeepAliveRequest { id: lease }))?;
    let message =
        stream.next().await?.ok_or(CallError::Reply("the lease keep-alive stream ended"))?;
    LeaseKeepAliveResponse::decode(message)
        .map_err(|_| CallError::Reply("cannot decode the response"))
}
