//! Asking client URLs whether a majority of the cluster lives.

use http::Method;
use tls::ClientFiles;

use crate::config::{Config, Shown};
use crate::roles::web_client::WebClient;

/// The header that has a cluster's id.
const CLUSTER_ID: &str = "x-etcd-cluster-id";

/// The first of the endpoints that answers for a majority of the cluster, if one does; why the others do
/// not is told to `note`.
pub async fn living(
    config: &Config,
    endpoints: &[String],
    cluster: u64,
    mut note: impl FnMut(String),
) -> anyhow::Result<Option<String>> {
    if endpoints.is_empty() {
        return Ok(None);
    }
    let client = WebClient::new(files(config), None)?;
    for endpoint in endpoints {
        let scheme = if endpoint.contains("://") { "" } else { "http://" };
        let url = format!("{scheme}{}", endpoint.trim_end_matches('/'));
        match look(&client, &url, cluster).await {
            Ok(()) => return Ok(Some(url)),
            Err(reason) => note(format!("{url} {reason}")),
        }
    }
    Ok(None)
}

async fn look(client: &WebClient, url: &str, cluster: u64) -> Result<(), String> {
    let members = client.ask(&Method::GET, &format!("{url}/members"), None).await;
    let members = members.map_err(|error| format!("does not answer: {error}"))?;
    let id = members.headers.get(CLUSTER_ID).and_then(|id| id.to_str().ok());
    match id.map(|id| u64::from_str_radix(id, 16)) {
        Some(Ok(id)) if id != cluster => return Err(format!("belongs to another cluster, {id:x}")),
        _ => {}
    }
    // It is healthy when a read that everybody agrees on succeeds.
    let health = client.ask(&Method::GET, &format!("{url}/health"), None).await?;
    let health: serde_json::Value = serde_json::from_slice(&health.body).unwrap_or_default();
    match health["health"].as_str() {
        Some("true") => Ok(()),
        _ => Err("answers for no majority".to_owned()),
    }
}

/// What the member shows to clients is good for a client as well, as a rule.
pub fn files(config: &Config) -> ClientFiles {
    let Some(side) = &config.certificates.client else { return ClientFiles::default() };
    let pair = match &side.shown {
        Some(Shown::Files(pair)) => Some((pair.cert.clone(), pair.key.clone())),
        _ => None,
    };
    ClientFiles { ca: side.trusted_ca.clone(), cert_and_key: pair, ..ClientFiles::default() }
}
