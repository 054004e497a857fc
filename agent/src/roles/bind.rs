//! From configured URLs to open sockets.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use tls::AcceptPolicy;

use crate::config::{Url, Urls};
use crate::member::identify::certificates::Certificates;
use transport::listener::{bind, bind_one_family};
use transport::socket::Listening;
use transport::unix_socket::{self, Purpose};

/// For "never" where a duration is wanted: longer than any process lives.
const NEVER: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The client unix socket. As in etcd, the process's umask determines who may connect.
pub const CLIENTS: Purpose = Purpose {
    name: "the client socket",
    flag: "unix:// URL in --listen-client-urls",
    mode: None,
    backlog: 1024,
};

/// The peer unix socket, with the same permissions as [`CLIENTS`].
pub const PEERS: Purpose =
    Purpose { name: "the peer socket", flag: "unix:// URL in --listen-peer-urls", ..CLIENTS };

/// A bound socket and its URLs: one URL, or the same address with and without TLS.
#[derive(Debug)]
pub struct BoundSocket<'a> {
    /// The socket.
    pub socket: Listening,
    urls: Vec<&'a Url>,
}

impl BoundSocket<'_> {
    /// The socket's accept policy, derived from its URLs; `port` is its name in metrics.
    ///
    /// # Errors
    /// When TLS is to be spoken and there is no certificate.
    pub fn door(
        &self,
        certificates: &Certificates,
        port: &'static str,
    ) -> anyhow::Result<AcceptPolicy> {
        certificates.door(port, &self.urls)
    }
}

/// Opens one socket per distinct address in `urls`; `purpose` applies to unix sockets.
///
/// # Errors
/// One line that names the URL and what is wrong with it.
pub async fn open<'a>(
    purpose: Purpose,
    urls: &'a [Url],
    options: &Urls,
) -> anyhow::Result<Vec<BoundSocket<'a>>> {
    let mut opened = Vec::new();
    for (endpoint, urls) in endpoints(urls).await? {
        let socket = match endpoint {
            Endpoint::File(path) => {
                let (listener, file) = unix_socket::listen(path, purpose).await?;
                Listening::Unix(listener, file)
            }
            Endpoint::Address(address) => listen(address, options)?,
        };
        opened.push(BoundSocket { socket, urls });
    }
    Ok(opened)
}

fn listen(address: SocketAddr, options: &Urls) -> std::io::Result<Listening> {
    if let Some(host) = host::simulation::current() {
        return host.listen(address).map(Listening::Simulated);
    }
    let bind = if names_other_family(options, address) { bind_one_family } else { bind };
    bind(address, options.reuse_port).map(Listening::Tcp)
}

/// Whether a listen URL has the port of `address` with an address of the other IP family, as in
/// `0.0.0.0:2379,[::1]:2379`. A dual-stack socket would conflict with that one.
fn names_other_family(urls: &Urls, address: SocketAddr) -> bool {
    let all =
        [&urls.listen_client, &urls.listen_client_http, &urls.listen_metrics, &urls.listen_peer];
    let is_ipv6 = |url: &Url| url.host().parse::<IpAddr>().is_ok_and(|ip| ip.is_ipv6());
    address.port() != 0
        && all
            .into_iter()
            .flatten()
            .any(|url| url.port() == address.port() && is_ipv6(url) != address.is_ipv6())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Endpoint<'a> {
    Address(SocketAddr),
    File(&'a Path),
}

/// Groups `urls` by distinct endpoint. Each URL with port 0 gets its own, unless two URLs share a socket.
async fn endpoints(urls: &[Url]) -> anyhow::Result<Vec<(Endpoint<'_>, Vec<&Url>)>> {
    let mut endpoints: Vec<(Endpoint<'_>, Vec<&Url>)> = Vec::new();
    for url in urls {
        let endpoint = match url.socket_path() {
            Some(path) => Endpoint::File(path),
            None => Endpoint::Address(resolve(url).await?),
        };
        let known = endpoints.iter_mut().find(|(known, named_by)| {
            let is_shared = named_by.iter().any(|other| other.shares_socket(url));
            is_shared || (*known == endpoint && url.port() != 0)
        });
        match known {
            Some((_, named_by)) => named_by.push(url),
            None => endpoints.push((endpoint, vec![url])),
        }
    }
    Ok(endpoints)
}

async fn resolve(url: &Url) -> anyhow::Result<SocketAddr> {
    let found: Vec<SocketAddr> = tokio::net::lookup_host((url.host(), url.port()))
        .await
        .with_context(|| format!("cannot listen on {url}: cannot resolve the host name"))?
        .collect();
    // Prefer IPv4: for "localhost", clients try 127.0.0.1 first.
    let best = found.iter().find(|address| address.is_ipv4()).or(found.first());
    best.copied()
        .with_context(|| format!("cannot listen on {url}: the host name resolves to no address"))
}

/// HTTP/2 settings of client connections.
pub fn http2(config: &crate::config::Config) -> transport::http2::Settings {
    transport::http2::Settings {
        streams_max: config.limits.concurrent_streams_max,
        keepalive_min_time: config.keepalive.min_time,
        keepalive_interval: config.keepalive.interval,
        keepalive_timeout: config.keepalive.timeout.unwrap_or(NEVER),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn named(urls: &str) -> Vec<Vec<String>> {
        let urls = Url::parse_list(urls).expect("valid");
        let endpoints = endpoints(&urls).await.expect("the host resolves");
        let texts = |urls: Vec<&Url>| urls.iter().map(|url| url.as_str().to_owned()).collect();
        endpoints.into_iter().map(|(_, urls)| texts(urls)).collect()
    }

    #[tokio::test]
    async fn same_address_with_and_without_tls_shares_one_socket() {
        let both = ["http://127.0.0.1:1", "https://localhost:1"];
        assert_eq!(named("https://localhost:1,http://127.0.0.1:1").await, [both]);
        let at_zero = ["http://127.0.0.1:0", "https://127.0.0.1:0"];
        assert_eq!(named("http://127.0.0.1:0,https://127.0.0.1:0").await, [at_zero]);
        assert_eq!(named("unix:///a,unixs:///a,unix:///b").await.len(), 2);
        assert_eq!(named("http://127.0.0.1:1,https://127.0.0.1:2").await.len(), 2);
    }
}
