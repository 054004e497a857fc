//! Polls the cluster's member list, so that the proxy keeps working after all original members are
//! replaced.

use std::time::Duration;

use http::{Method, StatusCode};
use serde::Deserialize;
use tls::ClientFiles;
use tokio::time::{sleep, timeout};

use super::Proxy;
use crate::roles::web_client::{WebClient, WebError};

/// The path of the member list on a member's peer port.
const PAGE: &str = "/members";

const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The polling interval until the first successful response.
const FIRST_PAUSE: Duration = Duration::from_millis(500);

/// Fetches the member list.
pub struct MemberListFetcher {
    /// One per set of certificates, tried in order.
    clients: Vec<WebClient>,
    asked: Vec<String>,
}

#[derive(Deserialize)]
struct Member {
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    client_urls: Vec<String>,
}

/// Why no member list was obtained. `Unreachable` has one error per set of certificates.
#[derive(Debug, thiserror::Error)]
enum ListError {
    #[error("no member URL is known")]
    NoUrl,
    #[error("{url} timed out")]
    TimedOut { url: String },
    #[error("{}", joined(.errors))]
    Unreachable { errors: Vec<WebError> },
    #[error("{url} returned {status}")]
    Rejected { url: String, status: StatusCode },
    #[error("{url}: {cause}")]
    InvalidResponse { url: String, cause: serde_json::Error },
    #[error("{url} lists no member with a client URL")]
    NoClientUrl { url: String },
}

impl MemberListFetcher {
    /// `asked` holds the URLs to query first.
    ///
    /// # Errors
    /// When a certificate cannot be used.
    pub fn new(files: Vec<ClientFiles>, asked: Vec<String>) -> anyhow::Result<Self> {
        let clients = files.into_iter().map(|files| WebClient::new(files, None));
        Ok(Self { clients: clients.collect::<anyhow::Result<_>>()?, asked })
    }

    /// Keeps the proxy's list up to date, for as long as it runs.
    pub async fn follow(mut self, proxy: &Proxy) {
        let mut is_known = false;
        let mut has_complained = false;
        loop {
            match self.ask().await {
                Ok(urls) => {
                    proxy.replace(urls);
                    (is_known, has_complained) = (true, false);
                }
                Err(error) if !has_complained => {
                    let asked = self.asked.join(",");
                    tracing::warn!(
                        asked,
                        error = error.to_string(),
                        "cannot get the member list from any member; retrying"
                    );
                    has_complained = true;
                }
                Err(_) => {}
            }
            sleep(if is_known { proxy.settings.refresh } else { FIRST_PAUSE }).await;
        }
    }

    /// Returns the client URLs of all members from the first URL that responds, and keeps their peer URLs
    /// for the next query.
    async fn ask(&mut self) -> Result<Vec<String>, ListError> {
        let mut last = ListError::NoUrl;
        for url in &self.asked {
            match timeout(ANSWER_MAX, self.ask_one(url)).await {
                Ok(Ok(members)) => {
                    let clients = members.iter().flat_map(|member| &member.client_urls);
                    let mut clients: Vec<String> = clients.cloned().collect();
                    clients.sort();
                    clients.dedup();
                    self.asked = members.into_iter().flat_map(|member| member.peer_urls).collect();
                    return Ok(clients);
                }
                Ok(Err(error)) => last = error,
                Err(_) => last = ListError::TimedOut { url: url.clone() },
            }
        }
        Err(last)
    }

    async fn ask_one(&self, url: &str) -> Result<Vec<Member>, ListError> {
        let page = format!("{}{PAGE}", url.trim_end_matches('/'));
        let mut errors = Vec::new();
        let mut clients = self.clients.iter();
        let page = loop {
            let Some(client) = clients.next() else {
                return Err(ListError::Unreachable { errors });
            };
            match client.ask(&Method::GET, &page, None).await {
                Ok(page) => break page,
                Err(error) => errors.push(error),
            }
        };
        if !page.status.is_success() {
            return Err(ListError::Rejected { url: url.to_owned(), status: page.status });
        }
        let members: Vec<Member> = serde_json::from_slice(&page.body)
            .map_err(|cause| ListError::InvalidResponse { url: url.to_owned(), cause })?;
        if members.iter().any(|member| !member.client_urls.is_empty()) {
            Ok(members)
        } else {
            Err(ListError::NoClientUrl { url: url.to_owned() })
        }
    }
}

fn joined(errors: &[WebError]) -> String {
    errors.iter().map(WebError::to_string).collect::<Vec<_>>().join("; ")
}
