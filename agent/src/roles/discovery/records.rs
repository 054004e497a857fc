//! SRV records of a domain: `_etcd-server-ssl._tcp` for members with TLS, `_etcd-server._tcp` for others.

use std::time::Duration;

use client::dns;
use raft::{UrlMismatch, match_urls};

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
            Err(reason) => reasons.push(reason.to_string()),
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
    let candidates: Vec<Vec<String>> = urls.iter().map(without_scheme).collect();
    let mut own = Vec::new();
    for url in &config.urls.advertise_peer {
        // Names that do not resolve are not awaited: they may be those of members that have not started yet.
        match match_urls(&without_scheme(url), &candidates, Duration::ZERO).await {
            Ok(record) => own.push(record),
            Err(UrlMismatch::Ambiguous(_)) => return Err(several_records(domain)),
            Err(_) => {}
        }
    }
    let mut found = Vec::new();
    for url in urls {
        let is_own = own.contains(&without_scheme(&url));
        let place = || format!("{}:{}", url.host(), url.port());
        let name = if is_own { config.name.clone() } else { place() };
        found.push(InitialMember { name, peer_urls: vec![url] });
    }
    check(&found, config, domain)?;
    Ok(found)
}

/// The URL as [`match_urls`] takes it, with a fixed scheme: the record alone decides whether TLS is used.
fn without_scheme(url: &Url) -> Vec<String> {
    vec![format!("http://{}", url.authority())]
}

fn check(found: &[InitialMember], config: &Config, domain: &str) -> anyhow::Result<()> {
    match found.iter().filter(|member| member.name == config.name).count() {
        1 => Ok(()),
        0 => anyhow::bail!(
            "--discovery-srv: no SRV record of {domain} matches this member's \
             --initial-advertise-peer-urls={}",
            super::join(&config.urls.advertise_peer)
        ),
        _ => Err(several_records(domain)),
    }
}

fn several_records(domain: &str) -> anyhow::Error {
    anyhow::anyhow!(
        "--discovery-srv: {domain} has several records for this member's address: keep only one"
    )
}
