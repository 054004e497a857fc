//! The path of every gRPC, JSON and v2 request: identify, admit, execute, record.
//!
//! [`Member::admit`] takes the first two steps, and returns the identity without which no service executes anything.
//! A write is admitted further in [`Member::propose`]. The [`RequestContext`] records the request however it ends.

use api::Error;
use bytes::Bytes;
use transport::rpc::caller::Caller;
use transport::rpc::metadata;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

use super::Member;
use crate::member::admit::caller_limits::{WatchOrigin, WatchSlot};
use crate::member::admit::exemptions::{self, HealthCheck};
use crate::member::admit::{admission, readiness};
use crate::member::identify::auth::{self, Access};
use crate::member::model::caller::CallerId;
use crate::member::model::identity::ClientIdentity;
use crate::member::record::request::RequestContext;
use crate::metrics::request_stages::{self, Stage};

/// A request of one API, before it is executed.
pub trait Call: Sync {
    /// Whom the request runs as.
    type Identity: Send;
    /// The API's error.
    type Error: From<Error>;

    /// Authenticates the client, and notes its user in `context`.
    fn identify(
        &self,
        member: &Member,
        context: &mut RequestContext<'_>,
    ) -> impl Future<Output = Result<Self::Identity, Self::Error>> + Send;

    /// Whether the request is admitted regardless of its caller's rates.
    fn is_exempt(&self, member: &Member) -> bool;
}

/// A call of the v3 API, by gRPC or through the JSON gateway.
pub struct V3Call<'a> {
    /// The method.
    pub method: Method,
    /// The connection and the metadata.
    pub caller: &'a Caller<'a>,
    /// The request message; empty for a stream of requests.
    pub message: &'a Bytes,
}

impl Call for V3Call<'_> {
    type Identity = Access;
    type Error = Failure;

    async fn identify(
        &self,
        member: &Member,
        context: &mut RequestContext<'_>,
    ) -> Result<Access, Failure> {
        let Self { method, caller, message } = *self;
        // As in etcd, a member that cannot serve the call says so before it looks at the credentials.
        admission::admit(member, method, metadata::requires_leader(caller.headers)).await?;
        if method == Method::Range && HealthCheck::of(message) == Some(HealthCheck::Endpoint) {
            Box::pin(readiness::admit_health_check(member)).await?;
        }
        let access = auth::admit(member, method, caller, &mut context.client).await?;
        Ok(access.with_caller(CallerId::of(&context.client)))
    }

    fn is_exempt(&self, member: &Member) -> bool {
        exemptions::is_exempt(member, self.method, self.message)
    }
}

impl Member {
    /// Begins the record of a v3 call.
    pub fn begin_call(&self, method: Method, caller: &Caller<'_>) -> RequestContext<'_> {
        RequestContext::of_call(&self.recorder, &self.metrics, method, caller)
    }

    /// Identifies the caller, and waits while it is above its rates.
    ///
    /// # Errors
    /// Those of [`Call::identify`], and `Unavailable` for a caller that is far above a rate.
    pub async fn admit<C: Call>(
        &self,
        call: &C,
        context: &mut RequestContext<'_>,
    ) -> Result<C::Identity, C::Error> {
        let identity = call.identify(self, context).await?;
        if self.store.limits_version() != 0 && !call.is_exempt(self) {
            // Boxed, so that it does not enlarge the future of every call.
            Box::pin(self.wait_for_rates(context)).await?;
        }
        request_stages::passed(Stage::Admission);
        Ok(identity)
    }

    async fn wait_for_rates(&self, context: &mut RequestContext<'_>) -> Result<(), Error> {
        let bytes = context.received_bytes as u64;
        let Some(charge) = self.caller_limits.charge(&context.client, bytes)? else {
            return Ok(());
        };
        if charge.is_delayed() {
            context.was_slowed = true;
            charge.wait().await;
        }
        context.charge = Some(Box::new(charge));
        Ok(())
    }

    /// Admits one more watch of `client`.
    ///
    /// # Errors
    /// `ResourceExhausted` if its user or address is at the limit.
    pub fn reserve_watch(
        &self,
        client: &ClientIdentity,
        origin: WatchOrigin,
    ) -> Result<WatchSlot, Error> {
        let count_open = |target: &_| self.recorder.watches.count(&self.watchers, target);
        self.caller_limits.reserve_watch(client, origin, count_open)
    }
}
