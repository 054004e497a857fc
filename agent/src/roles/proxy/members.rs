//! The members behind a proxy: used round robin, skipped after a failure, and reactivated when they
//! recover.

use std::fmt::Display;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use super::rotation::Rotation;

/// A member, as an upstream endpoint of a proxy.
pub trait Endpoint: Send + Sync + 'static {
    /// The address, for logs and errors.
    fn address(&self) -> &str;

    /// Probes whether a deactivated member is reachable again.
    ///
    /// # Errors
    /// If it is not; it is then skipped for another retry delay.
    fn answers(&self) -> impl Future<Output = io::Result<()>> + Send;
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

    /// The next active member; `None` while all have failed.
    pub fn next(&self) -> Option<Arc<E>> {
        self.rotation.lock().next()
    }

    /// The next active member that is not among `tried`.
    pub fn next_except(&self, tried: &[Arc<E>]) -> Option<Arc<E>> {
        let mut rotation = self.rotation.lock();
        let is_new = |member: &Arc<E>| !tried.iter().any(|old| Arc::ptr_eq(old, member));
        (0..=tried.len()).find_map(|_| rotation.next().filter(is_new))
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

    /// Deactivates a failed member until a probe succeeds.
    pub fn deactivate(self: &Arc<Self>, member: Arc<E>, error: &dyn Display) {
        let left = {
            let mut rotation = self.rotation.lock();
            if !rotation.deactivate(&member) {
                return;
            }
            rotation.count()
        };
        let (address, interval) = (member.address(), self.retry_delay);
        // etcd's exact log text, which other tools wait for.
        tracing::warn!(address, ?interval, left, %error, "deactivated endpoint");
        host::task::spawn(Self::retry(Arc::downgrade(self), interval, member));
    }

    /// Ends when the member answers, is no longer listed, or the list is dropped.
    async fn retry(this: Weak<Self>, every: Duration, member: Arc<E>) {
        let address = member.address();
        let lists_it = |this: Arc<Self>| this.all().iter().any(|other| Arc::ptr_eq(other, &member));
        loop {
            if !this.upgrade().is_some_and(lists_it) {
                return;
            }
            tokio::time::sleep(every).await;
            match member.answers().await {
                Ok(()) => break,
                Err(error) => tracing::debug!(address, %error, "endpoint is still unreachable"),
            }
        }
        if let Some(this) = this.upgrade() {
            this.rotation.lock().reactivate(&member);
            tracing::info!(address, "activated");
        }
    }
}
