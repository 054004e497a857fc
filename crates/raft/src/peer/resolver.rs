//! Resolves the host names in peer URLs and caches the last result, so that members find each other during a DNS
//! outage.
//!
//! A stale address is harmless, because the handshake verifies the cluster ID and member ID.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// Maximum cached names. The least recently used one is evicted.
const NAMES_MAX: usize = 256;

/// How long to wait for DNS when there is a cached result. Well below the connect timeout.
const LOOKUP_WAIT: Duration = Duration::from_millis(250);

/// Resolves `host:port`.
#[derive(Debug, Default)]
pub(super) struct Resolver {
    names: Mutex<BTreeMap<String, CachedName>>,
    pub(super) changed: Notify,
}

#[derive(Debug, Default)]
struct CachedName {
    addresses: Vec<SocketAddr>,
    /// When the last lookup started, and a channel that closes when it ends. Only one runs at a time, because each
    /// blocks a thread until DNS responds.
    lookup: Option<(Instant, watch::Receiver<()>)>,
}

impl Resolver {
    /// Restores the cache from the output of [`Self::lines`].
    pub(super) fn new(lines: &str) -> Self {
        let name = |line: &str| {
            let (authority, addresses) = line.split_once(' ')?;
            let addresses = addresses.split(' ').filter_map(|word| word.parse().ok()).collect();
            Some((authority.to_owned(), CachedName { addresses, lookup: None }))
        };
        let names = lines.lines().filter_map(name).take(NAMES_MAX).collect();
        Self { names: Mutex::new(names), changed: Notify::new() }
    }

    pub(super) fn lines(&self) -> String {
        let line = |(authority, name): (&String, &CachedName)| {
            let addresses: Vec<_> = name.addresses.iter().map(ToString::to_string).collect();
            (!addresses.is_empty()).then(|| format!("{authority} {}\n", addresses.join(" ")))
        };
        self.names.lock().iter().filter_map(line).collect()
    }

    /// Returns the current DNS result, or else the cached one. The caller applies a timeout.
    ///
    /// # Errors
    /// If the name has never been resolved.
    pub(super) async fn resolve(self: &Arc<Self>, authority: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = authority.parse() {
            return Ok(vec![address]);
        }
        let name = authority.to_owned();
        let lookup = async move { host::net::look_up(&name).await.ok() };
        let unknown =
            || io::Error::new(io::ErrorKind::NotFound, format!("{authority} does not resolve"));
        self.resolve_by(authority, lookup).await.ok_or_else(unknown)
    }

    async fn resolve_by(
        self: &Arc<Self>,
        authority: &str,
        lookup: impl Future<Output = Option<Vec<SocketAddr>>> + Send + 'static,
    ) -> Option<Vec<SocketAddr>> {
        let (began, mut running) = self.begin(authority, lookup);
        let has_fallback = self.known(authority).is_some();
        tokio::select! {
            _ = running.changed() => {}
            () = tokio::time::sleep(LOOKUP_WAIT.saturating_sub(began.elapsed())), if has_fallback => {}
        }
        self.known(authority)
    }

    /// Runs `lookup`, unless one for that name is running.
    fn begin(
        self: &Arc<Self>,
        authority: &str,
        lookup: impl Future<Output = Option<Vec<SocketAddr>>> + Send + 'static,
    ) -> (Instant, watch::Receiver<()>) {
        let mut names = self.names.lock();
        if names.len() >= NAMES_MAX && !names.contains_key(authority) {
            let oldest = names.iter().min_by_key(|(_, name)| name.lookup.as_ref().map(|it| it.0));
            let oldest = oldest.map(|(authority, _)| authority.clone()).unwrap_or_default();
            names.remove(&oldest);
        }
        let name = names.entry(authority.to_owned()).or_default();
        name.lookup.take_if(|(_, running)| running.has_changed().is_err());
        let start = || {
            let (ends, running) = watch::channel(());
            let (resolver, authority) = (self.clone(), authority.to_owned());
            host::task::spawn(async move {
                resolver.learn(&authority, lookup.await.unwrap_or_default());
                drop(ends);
            });
            (Instant::now(), running)
        };
        name.lookup.get_or_insert_with(start).clone()
    }

    fn learn(&self, authority: &str, found: Vec<SocketAddr>) {
        if let Some(name) = self.names.lock().get_mut(authority)
            && !found.is_empty()
            && name.addresses != found
        {
            name.addresses = found;
            self.changed.notify_one();
        }
    }

    fn known(&self, authority: &str) -> Option<Vec<SocketAddr>> {
        let addresses = self.names.lock().get(authority)?.addresses.clone();
        (!addresses.is_empty()).then_some(addresses)
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    fn at(last: u8) -> Option<Vec<SocketAddr>> {
        Some(vec![SocketAddr::from(([127, 0, 0, last], 2380))])
    }

    #[tokio::test(start_paused = true)]
    async fn cached_address_is_used_during_dns_failure_and_after_restart() {
        let resolver = Arc::<Resolver>::default();
        assert_eq!(resolver.resolve_by("a:2380", ready(None)).await, None);
        assert_eq!(resolver.resolve_by("a:2380", ready(at(1))).await, at(1));
        assert_eq!(resolver.resolve_by("a:2380", ready(at(2))).await, at(2));
        assert_eq!(resolver.resolve_by("a:2380", ready(None)).await, at(2));
        let resolver = Arc::new(Resolver::new(&resolver.lines()));
        assert_eq!(resolver.resolve_by("a:2380", pending()).await, at(2));
        assert_eq!(
            resolver.resolve_by("a:2380", ready(at(3))).await,
            at(2),
            "one lookup at a time"
        );
    }

    #[tokio::test]
    async fn names_are_bounded() {
        let resolver = Arc::<Resolver>::default();
        for number in 0..2 * NAMES_MAX {
            assert_eq!(resolver.resolve_by(&format!("m{number}:1"), ready(at(1))).await, at(1));
        }
        assert_eq!(resolver.lines().lines().count(), NAMES_MAX);
    }
}
