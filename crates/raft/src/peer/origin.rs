//! Verifies a connecting peer's address against the SANs of its certificate.
//!
//! As on etcd's peer port, a certificate with IP or DNS SANs is accepted only from a matching address, so a key
//! copied off a machine is useless elsewhere. A certificate without SANs is accepted from any address.
//! `--peer-skip-client-san-verification` disables the check.

use std::future::Future;
use std::net::{IpAddr, ToSocketAddrs};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tls::PeerCertificate;
use tokio::sync::Semaphore;

use crate::peer::ReverseLookup;

/// Maximum DNS SANs looked up per connection. Further ones are ignored.
const NAMES_MAX: usize = 16;

/// Timeout for all lookups together. The connecting peer allows one second for the whole handshake, and one name
/// that does not resolve must not invalidate the certificate.
const LOOK_UPS_LIMIT: Duration = Duration::from_millis(800);

/// Limits concurrent lookups across all connections, because each blocks a thread until the resolver returns.
static LOOK_UPS: Semaphore = Semaphore::const_new(NAMES_MAX);

/// A peer connects from an address that no SAN of its certificate covers.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the peer certificate's SANs are {}, but the peer connects from {from}; issue a certificate with \
     this address as a SAN, or start with --peer-skip-client-san-verification",
    .sans.join(", ")
)]
pub(super) struct SanMismatch {
    /// At most [`NAMES_MAX`], IP addresses first.
    sans: Vec<String>,
    from: IpAddr,
}

/// Compares a certificate with the address its connection comes from.
///
/// # Errors
/// If the certificate has SANs and none matches the address.
pub(super) async fn check(
    certificate: &PeerCertificate,
    from: IpAddr,
    names_of: ReverseLookup,
) -> Result<(), SanMismatch> {
    let from = from.to_canonical();
    let PeerCertificate { dns_names, ip_addresses, .. } = certificate;
    if dns_names.is_empty() && ip_addresses.is_empty() {
        return Ok(());
    }
    if ip_addresses.iter().any(|address| address.to_canonical() == from) {
        return Ok(());
    }
    let matches_any =
        |names: &[String]| names.iter().any(|name| dns_names.iter().any(|san| covers(san, name)));
    // The system's resolver knows more sources than DNS, but returns only one name.
    let by_system = async { matches_any(name_of(from).await.as_slice()) };
    let by_reverse = async { matches_any(&names_of(from).await) };
    let exact = dns_names.iter().filter(|name| !name.starts_with("*.")).take(NAMES_MAX);
    let forward = exact.map(|name| async move { addresses_of(name).await.contains(&from) }.boxed());
    let lookups: Vec<_> = forward.chain([by_reverse.boxed(), by_system.boxed()]).collect();
    if !dns_names.is_empty() && any(lookups.into_iter()).await {
        return Ok(());
    }
    Err(SanMismatch { sans: listed(certificate), from })
}

/// Whether any of the concurrent lookups returns true within [`LOOK_UPS_LIMIT`].
async fn any<F: Future<Output = bool>>(answers: impl Iterator<Item = F>) -> bool {
    let mut answers: FuturesUnordered<F> = answers.collect();
    let found = async {
        while let Some(is_so) = answers.next().await {
            if is_so {
                return true;
            }
        }
        false
    };
    tokio::time::timeout(LOOK_UPS_LIMIT, found).await.unwrap_or(false)
}

/// Whether a DNS SAN, which may be a wildcard, covers a name from a reverse lookup.
fn covers(san: &str, name: &str) -> bool {
    match san.strip_prefix("*.") {
        Some(domain) => is_below(name, domain),
        None => name.trim_end_matches('.').eq_ignore_ascii_case(san),
    }
}

fn listed(certificate: &PeerCertificate) -> Vec<String> {
    let addresses = certificate.ip_addresses.iter().map(IpAddr::to_string);
    let names = certificate.dns_names.iter().cloned();
    addresses.chain(names).take(NAMES_MAX).collect()
}

/// A name that is not known has no addresses.
async fn addresses_of(name: &str) -> Vec<IpAddr> {
    let name = name.to_owned();
    let found = look_up(move || (name.as_str(), 0).to_socket_addrs().ok()).await;
    found.into_iter().flatten().map(|address| address.ip().to_canonical()).collect()
}

/// The name that the system's name service has for an address.
async fn name_of(address: IpAddr) -> Option<String> {
    look_up(move || dns_lookup::lookup_addr(&address).ok()).await
}

/// Runs a system lookup once a permit is free. A hung resolver keeps the thread, and the permit, even after the
/// caller has timed out.
async fn look_up<A: Send + 'static>(ask: impl FnOnce() -> Option<A> + Send + 'static) -> Option<A> {
    let place = LOOK_UPS.acquire().await.ok()?;
    let answer = host::task::spawn_blocking(move || {
        let _place = place;
        ask()
    });
    answer.await.ok()?
}

/// Whether a wildcard for `domain` covers `name`. The wildcard matches exactly one label.
fn is_below(name: &str, domain: &str) -> bool {
    let name = name.trim_end_matches('.');
    name.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate(addresses: &[&str], names: &[&str]) -> PeerCertificate {
        PeerCertificate {
            common_name: None,
            dns_names: names.iter().map(|name| (*name).to_owned()).collect(),
            ip_addresses: addresses.iter().map(|text| text.parse().expect("valid")).collect(),
            not_after: 0,
            serial: String::new(),
        }
    }

    async fn comes_from(addresses: &[&str], names: &[&str]) -> Result<(), SanMismatch> {
        let names_of: ReverseLookup = |_| {
            let names = ["first.one.invalid", "second.two.invalid.", "Third.invalid"];
            async move { names.map(str::to_owned).to_vec() }.boxed()
        };
        check(&certificate(addresses, names), IpAddr::from([127, 0, 0, 1]), names_of).await
    }

    #[tokio::test]
    async fn any_reverse_name_of_the_address_may_match() {
        for san in ["*.one.invalid", "*.two.invalid", "third.invalid"] {
            assert_eq!(comes_from(&[], &[san]).await, Ok(()), "{san}");
        }
    }

    #[tokio::test]
    async fn certificate_is_accepted_from_an_address_in_its_sans() {
        assert_eq!(comes_from(&[], &[]).await, Ok(()));
        assert_eq!(comes_from(&["10.0.0.1", "127.0.0.1"], &[]).await, Ok(()));
        assert_eq!(comes_from(&["::ffff:127.0.0.1"], &[]).await, Ok(()));
        assert_eq!(comes_from(&["10.0.0.1"], &["localhost"]).await, Ok(()));
    }

    #[tokio::test]
    async fn certificate_is_rejected_from_other_addresses() {
        let error = comes_from(&["10.0.0.1"], &["nowhere.invalid"]).await.expect_err("elsewhere");
        assert!(
            error
                .to_string()
                .starts_with("the peer certificate's SANs are 10.0.0.1, nowhere.invalid, but")
        );
        assert!(comes_from(&["10.0.0.1"], &[]).await.is_err());
        assert!(comes_from(&[], &["*.nowhere.invalid"]).await.is_err());
    }

    /// Regression test: lookups ran sequentially, so one name with dead DNS servers used up the handshake timeout
    /// and a member with a valid certificate could not connect.
    #[tokio::test(start_paused = true)]
    async fn hanging_lookup_does_not_block_other_names() {
        let begin = tokio::time::Instant::now();
        let slow = LOOK_UPS_LIMIT / 2;
        let answer = |number: usize| async move {
            match number {
                0 => std::future::pending().await,
                _ => tokio::time::sleep(slow).await,
            }
            number == NAMES_MAX - 1
        };
        assert!(any((0..NAMES_MAX).map(answer)).await);
        assert_eq!(begin.elapsed(), slow);
        let begin = tokio::time::Instant::now();
        assert!(!any((0..NAMES_MAX - 1).map(answer)).await);
        assert_eq!(begin.elapsed(), LOOK_UPS_LIMIT);
    }

    #[test]
    fn wildcard_matches_one_label() {
        assert!(is_below("a.example.com", "example.com"));
        assert!(is_below("a.Example.com.", "example.com"));
        assert!(!is_below("a.b.example.com", "example.com"));
        assert!(!is_below("example.com", "example.com"));
    }
}
