//! The members behind a proxy: used round robin, skipped after a failure, and reactivated when they
//! recover.

use std::fmt::Display;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use super::rotation::{EndpointState, Rotation};

/// A member, as an upstream endpoint of a proxy.
pub trait Endpoint: Send + Sync + 'static {
    /// The address, for logs and errors.
    fn address(&self) -> &str;

    /// Probes whether a deactivated member is reachable again.
    ///
    /// # Errors
    /// If it is not; it is then skipped for another retry delay.
    fn answers(&self) -> impl Future<Output = io::Result<()>> + Send;

    /// Probes whether an avoided member serves clients again.
    ///
    /// # Errors
    /// If it does not; it is then avoided for another retry delay.
    fn serves(&self) -> impl Future<Output = io::Result<()>> + Send {
        self.answers()
    }
}

/// The members of a proxy and their round-robin state.
#[derive(Debug)]
pub struct Members<E> {
    /// Held only while choosing a member.
    rotation: Mutex<Rotation<E>>,
    retry_delay: Duration,
}

impl<E: Endpoint> Members<E> {
    /// All endpoints start active. One that fails is skipped for `retry_delay`.
    pub fn new(endpoints: impl IntoIterator<Item = E>, retry_delay: Duration) -> Arc<Self> {
        let rotation = Rotation::new(endpoints.into_iter().map(Arc::new));
        Arc::new(Self { rotation: Mutex::new(rotation), retry_delay })
    }

    /// The next member; `None` while all are unreachable.
    pub fn next(&self) -> Option<Arc<E>> {
        self.next_except(&[])
    }

    /// The next member that is not among `tried`. An avoided member comes after all active ones.
    pub fn next_except(&self, tried: &[Arc<E>]) -> Option<Arc<E>> {
        self.rotation.lock().next_except(tried)
    }

    /// Whether a member that is neither avoided nor skipped is not among `tried`.
    pub fn has_active_except(&self, tried: &[Arc<E>]) -> bool {
        self.rotation.lock().has_active_except(tried)
    }

    /// All members, including those that are left out.
    pub fn all(&self) -> Vec<Arc<E>> {
        self.rotation.lock().all().cloned().collect()
    }

    /// Replaces the members. One whose address stays keeps its connections and its state.
    pub fn replace(&self, endpoints: Vec<E>) {
        let mut rotation = self.rotation.lock();
        let keep = |new: E| {
            let old = rotation.all().find(|old| old.address() == new.address());
            old.cloned().unwrap_or_else(|| Arc::new(new))
        };
        let endpoints = endpoints.into_iter().map(keep).collect();
        rotation.replace(endpoints);
    }

    /// The addresses of all members.
    pub fn addresses(&self) -> Vec<String> {
        self.rotation.lock().all().map(|member| member.address().to_owned()).collect()
    }

    /// Skips an unreachable member until it accepts connections.
    pub fn deactivate(self: &Arc<Self>, member: Arc<E>, error: &dyn Display) {
        self.demote(member, EndpointState::Inactive, error);
    }

    /// Prefers the other members to one that has refused or lost a request, until it serves again. It remains the last
    /// resort, because a member that sheds its clients still serves those that have no other.
    pub fn avoid(self: &Arc<Self>, member: Arc<E>, error: &dyn Display) {
        self.demote(member, EndpointState::Avoided, error);
    }

    fn demote(self: &Arc<Self>, member: Arc<E>, state: EndpointState, error: &dyn Display) {
        let left = {
            let mut rotation = self.rotation.lock();
            if !rotation.demote(&member, state) {
                return;
            }
            rotation.count()
        };
        let (address, interval) = (member.address(), self.retry_delay);
        // etcd's exact log text, which other tools wait for.
        tracing::warn!(address, ?interval, left, %error, "deactivated endpoint");
        host::task::spawn(Self::retry(Arc::downgrade(self), interval, member));
    }

    /// Ends when the member has recovered, is no longer listed, or the list is dropped.
    async fn retry(this: Weak<Self>, every: Duration, member: Arc<E>) {
        let address = member.address();
        loop {
            tokio::time::sleep(every).await;
            let state = this.upgrade().and_then(|this| this.rotation.lock().state(&member));
            let outcome = match state {
                None | Some(EndpointState::Active) => return,
                Some(EndpointState::Avoided) => member.serves().await,
                Some(EndpointState::Inactive) => member.answers().await,
            };
            match outcome {
                Ok(()) => break,
                Err(error) => tracing::debug!(address, %error, "endpoint has not recovered"),
            }
        }
        if let Some(this) = this.upgrade() {
            this.rotation.lock().reactivate(&member);
            tracing::info!(address, "activated");
        }
    }
}
