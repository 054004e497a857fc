//! The members behind a proxy: taken in turn, left out when they fail, and taken back.

use std::fmt::Display;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use super::rotation::Rotation;

/// What a proxy knows a member by.
pub trait Endpoint: Send + Sync + 'static {
    /// Its address, for people.
    fn address(&self) -> &str;

    /// Asks a member that was left out whether it is there.
    ///
    /// # Errors
    /// When it is not; it is left out for as long again.
    fn answers(&self) -> impl Future<Output = io::Result<()>> + Send;
}

/// The members and whose turn it is.
#[derive(Debug)]
pub struct Members<E> {
    /// Held for as long as it takes to choose.
    rotation: Mutex<Rotation<E>>,
    retry_delay: Duration,
}

impl<E: Endpoint> Members<E> {
    /// All of them take part; one that fails is left alone for `retry_delay`.
    pub fn new(endpoints: impl IntoIterator<Item = E>, retry_delay: Duration) -> Arc<Self> {
        let rotation = Rotation::new(endpoints.into_iter().map(Arc::new));
        Arc::new(Self { rotation: Mutex::new(rotation), retry_delay })
    }

    /// The next one that takes part; none while all have failed.
    pub fn next(&self) -> Option<Arc<E>> {
        self.rotation.lock().next()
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

    /// The addresses of all of them.
    pub fn addresses(&self) -> Vec<String> {
        self.rotation.lock().all().map(|member| member.address().to_owned()).collect()
    }

    /// Leaves out one that has failed until it answers again.
    pub fn leave_out(self: &Arc<Self>, member: Arc<E>, error: &dyn Display) {
        let left = {
            let mut rotation = self.rotation.lock();
            if !rotation.leave_out(&member) {
                return;
            }
            rotation.count()
        };
        let (address, interval) = (member.address(), self.retry_delay);
        // Other tools wait for etcd's words.
        tracing::warn!(address, ?interval, left, %error, "deactivated endpoint");
        tokio::spawn(Self::retry(Arc::downgrade(self), interval, member));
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
                Err(error) => tracing::debug!(address, %error, "still away"),
            }
        }
        if let Some(this) = this.upgrade() {
            this.rotation.lock().take_back(&member);
            tracing::info!(address, "activated");
        }
    }
}
