//! SRV records of a domain: `_etcd-server-ssl._tcp` for members with TLS, `_etcd-server._tcp` for others.

use std::collections::HashSet;
use std::net::SocketAddr;

use client::dns;

use crate::config::{Config, InitialMember, Url};

/// The peer URLs that the records name.
///
/// # Errors
/// When there are none.
pub async fn urls(domain: &str, name: &str) -> anyhow::Result<Vec<Url>> {
    let suffix = if name.is_empty() { String::new() } else { format!("-{name}") };
    let mut urls = Vec::new();
    let mut reasons = Vec::new();
    for (scheme, service) in [("https", "etcd-server-ssl"), ("http", "etcd-server")] {
        match dns::services(&format!("{service}{suffix}"), domain).await {
            Ok(found) => {
                for record in found {
                    let url = format!("{scheme}://{}:{}", record.host, record.port);
                    urls.push(Url::parse(&url).map_err(anyhow::Error::msg)?);
                }
            }
            Err(reason) => reasons.push(reason),
        }
    }
    if urls.is_empty() {
        anyhow::bail!("--discovery-srv: {}", reasons.join("; "));
    }
    Ok(urls)
}

/// Builds the initial members from the SRV records, which carry no member names. This member finds its own
/// record by address; the others get placeholder names until they publish their real ones.
///
/// # Errors
/// If there are no records, or none matches this member.
pub async fn initial_members(
    domain: &str,
    name: &str,
    config: &Config,
) -> anyhow::Result<Vec<InitialMember>> {
    let urls = urls(domain, name).await?;
    let mut own = HashSet::new();
    for url in &config.urls.advertise_peer {
        own.extend(addresses(url).await);
    }
    let mut found = Vec::new();
    for url in urls {
        let is_own = config.urls.advertise_peer.contains(&url)
            || addresses(&url).await.iter().any(|address| own.contains(address));
        let place = || format!("{}:{}", url.host(), url.port());
        let name = if is_own { config.name.clone() } else { place() };
        found.push(InitialMember { name, peer_urls: vec![url] });
    }
    check(&found, config, domain)?;
    Ok(found)
}

/// Resolves a URL. Empty if the name does not resolve, as may happen for a member that has not started yet.
async fn addresses(url: &Url) -> Vec<SocketAddr> {
    let found = tokio::net::lookup_host((url.host(), url.port())).await;
    found.map(Iterator::collect).unwrap_or_default()
}

fn check(found: &[InitialMember], config: &Config, domain: &str) -> anyhow::Result<()> {
    match found.iter().filter(|member| member.name == config.name).count() {
        1 => Ok(()),
        0 => anyhow::bail!(
            "--discovery-srv: no SRV record of {domain} matches this member's \
             --initial-advertise-peer-urls={}",
            super::join(&config.urls.advertise_peer)
        ),
        _ => anyhow::bail!(
            "--discovery-srv: {domain} has several records for this member's address: keep only one"
        ),
    }
}
