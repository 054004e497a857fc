//! Where a connecting member says it comes from, and whether that is so.
//!
//! A certificate that names addresses or hosts is good only on connections from them, as etcd has it
//! for its peer port: a key that was copied off a machine opens nothing elsewhere. One without names
//! comes from anywhere; `--peer-skip-client-san-verification` turns the comparison off.

use std::future::Future;
use std::net::{IpAddr, ToSocketAddrs};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tls::PeerCertificate;
use tokio::sync::Semaphore;

use crate::config::ReverseLookup;

/// Names that are looked up for one connection; more in one certificate are left out.
const NAMES_MAX: usize = 16;

/// How long the name service may take for all of them: who connects gives the whole opening a second,
/// and a certificate with one name that nobody answers for is as good as one without it.
const LOOK_UPS_LIMIT: Duration = Duration::from_millis(800);

/// Names that are looked up at once, for all connections: each takes a thread for as long as the
/// name service likes.
static LOOK_UPS: Semaphore = Semaphore::const_new(NAMES_MAX);

/// Compares a certificate with the address its connection comes from.
///
/// # Errors
/// What does not fit, in one line.
pub(super) async fn check(
    certificate: &PeerCertificate,
    from: IpAddr,
    names_of: ReverseLookup,
) -> Result<(), String> {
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
    Err(format!(
        "its certificate is for {}, and it connects from {from}; issue one that names this address, \
         or start with --peer-skip-client-san-verification",
        listed(certificate)
    ))
}

/// Whether one of them says so within [`LOOK_UPS_LIMIT`]; all are under way at once.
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

fn listed(certificate: &PeerCertificate) -> String {
    let addresses = certificate.ip_addresses.iter().map(IpAddr::to_string);
    let names = certificate.dns_names.iter().cloned();
    addresses.chain(names).take(NAMES_MAX).collect::<Vec<_>>().join(", ")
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

/// Asks the system, when one of the places is free. A name service that does not answer keeps the
/// thread for longer than anybody waits, and its place with it.
async fn look_up<A: Send + 'static>(ask: impl FnOnce() -> Option<A> + Send + 'static) -> Option<A> {
    let place = LOOK_UPS.acquire().await.ok()?;
    let answer = tokio::task::spawn_blocking(move || {
        let _place = place;
        ask()
    });
    answer.await.ok()?
}

/// Whether a wildcard for `domain` covers `name`: one label stands in its place.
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

    async fn comes_from(addresses: &[&str], names: &[&str]) -> Result<(), String> {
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
    async fn a_certificate_is_good_from_where_it_says() {
        assert_eq!(comes_from(&[], &[]).await, Ok(()));
        assert_eq!(comes_from(&["10.0.0.1", "127.0.0.1"], &[]).await, Ok(()));
        assert_eq!(comes_from(&["::ffff:127.0.0.1"], &[]).await, Ok(()));
        assert_eq!(comes_from(&["10.0.0.1"], &["localhost"]).await, Ok(()));
    }

    #[tokio::test]
    async fn a_certificate_is_no_good_from_elsewhere() {
        let error = comes_from(&["10.0.0.1"], &["nowhere.invalid"]).await.expect_err("elsewhere");
        assert!(error.starts_with("its certificate is for 10.0.0.1, nowhere.invalid, and"));
        assert!(comes_from(&["10.0.0.1"], &[]).await.is_err());
        assert!(comes_from(&[], &["*.nowhere.invalid"]).await.is_err());
    }

    /// They were asked for one after the other once: a name whose servers were gone used up the time of
    /// the whole opening, and a member whose certificate was good could not connect.
    #[tokio::test(start_paused = true)]
    async fn a_name_that_is_not_answered_holds_up_no_other() {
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
    fn a_wildcard_stands_for_one_label() {
        assert!(is_below("a.example.com", "example.com"));
        assert!(is_below("a.Example.com.", "example.com"));
        assert!(!is_below("a.b.example.com", "example.com"));
        assert!(!is_below("example.com", "example.com"));
    }
}
