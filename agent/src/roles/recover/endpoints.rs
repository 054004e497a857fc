//! Checks through client URLs whether the cluster still has a quorum.

use std::time::{Duration, Instant};

use http::Method;
use tls::ClientFiles;

use crate::config::{CertificateSource, Config};
use crate::roles::web_client::{WebClient, WebError};

/// The header that has a cluster's id.
const CLUSTER_ID: &str = "x-etcd-cluster-id";

/// How many election timeouts a quorum gets to elect a new leader, and the polling interval meanwhile.
const ELECTIONS_MAX: u32 = 5;
const ASK_EVERY: Duration = Duration::from_millis(100);

/// How long the last answer may take: a frozen process accepts connections.
const ANSWER_MAX: Duration = Duration::from_secs(10);

/// Why an endpoint does not prove that the cluster has a quorum. Displayed after the endpoint's URL.
#[derive(Debug, thiserror::Error)]
enum ProbeError {
    #[error("timed out")]
    TimedOut,
    #[error("is unreachable: {0}")]
    Unreachable(WebError),
    #[error("belongs to another cluster, {id:x}")]
    OtherCluster { id: u64 },
    #[error("{0}")]
    HealthRequest(WebError),
    #[error("has no quorum")]
    NoQuorum,
}

/// Returns the first endpoint that belongs to `cluster` and has a quorum, if any. The reason for rejecting
/// each other endpoint is passed to `note`.
pub async fn find_quorum(
    config: &Config,
    endpoints: &[String],
    cluster: u64,
    mut note: impl FnMut(String),
) -> anyhow::Result<Option<String>> {
    if endpoints.is_empty() {
        return Ok(None);
    }
    let client = WebClient::new(files(config), None)?;
    let patience = ELECTIONS_MAX * Duration::from_millis(config.timing.election_ms);
    for endpoint in endpoints {
        let scheme = if endpoint.contains("://") { "" } else { "http://" };
        let url = format!("{scheme}{}", endpoint.trim_end_matches('/'));
        let looking = look(&client, &url, cluster, Instant::now() + patience);
        let found = tokio::time::timeout(patience + ANSWER_MAX, looking).await;
        match found.unwrap_or(Err(ProbeError::TimedOut)) {
            Ok(()) => return Ok(Some(url)),
            Err(reason) => note(format!("{url} {reason}")),
        }
    }
    Ok(None)
}

async fn look(
    client: &WebClient,
    url: &str,
    cluster: u64,
    deadline: Instant,
) -> Result<(), ProbeError> {
    let members = client.ask(&Method::GET, &format!("{url}/members"), None).await;
    let members = members.map_err(ProbeError::Unreachable)?;
    let id = members.headers.get(CLUSTER_ID).and_then(|id| id.to_str().ok());
    match id.map(|id| u64::from_str_radix(id, 16)) {
        Some(Ok(id)) if id != cluster => return Err(ProbeError::OtherCluster { id }),
        _ => {}
    }
    // With alarms excluded, `/health` succeeds exactly when a linearizable read does.
    let url = format!("{url}/health?exclude=NOSPACE&exclude=CORRUPT");
    loop {
        let health =
            client.ask(&Method::GET, &url, None).await.map_err(ProbeError::HealthRequest)?;
        let health: serde_json::Value = serde_json::from_slice(&health.body).unwrap_or_default();
        if health["health"] == "true" {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(ProbeError::NoQuorum);
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// Uses the member's server certificate as a client certificate, which usually works.
pub fn files(config: &Config) -> ClientFiles {
    let Some(side) = &config.certificates.client else { return ClientFiles::default() };
    let pair = match &side.shown {
        Some(CertificateSource::Files(pair)) => Some((pair.cert.clone(), pair.key.clone())),
        _ => None,
    };
    ClientFiles { ca: side.trusted_ca.clone(), cert_and_key: pair, ..ClientFiles::default() }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;

    /// Looks at a member that is healthy from the fourth request on.
    async fn look_for(patience: Duration) -> Result<(), ProbeError> {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        std::thread::spawn(move || {
            for is_healthy in [false, false, false, true] {
                let (mut stream, _) = listener.accept().expect("a client");
                BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
                write!(stream, "HTTP/1.0 200 OK\r\n\r\n{{\"health\":\"{is_healthy}\"}}")
                    .expect("sent");
            }
        });
        let client = WebClient::new(ClientFiles::default(), None).expect("no files");
        look(&client, &url, 1, Instant::now() + patience).await
    }

    /// Regression: a quorum in the middle of an election was taken as lost, which created a second cluster.
    #[tokio::test]
    async fn quorum_that_is_electing_a_leader_is_detected() {
        look_for(Duration::from_secs(60)).await.expect("a quorum");
        assert_eq!(look_for(Duration::ZERO).await.unwrap_err().to_string(), "has no quorum");
    }
}
