//! Polls the cluster's member list, so that the proxy keeps working after all original members are
//! replaced.

use std::time::Duration;

use http::Method;
use serde::Deserialize;
use tls::ClientFiles;
use tokio::time::{sleep, timeout};

use super::Proxy;
use crate::roles::web_client::WebClient;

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
                        error,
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
    async fn ask(&mut self) -> Result<Vec<String>, String> {
        let mut last = "no member URL is known".to_owned();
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
                Err(_) => last = format!("{url} timed out"),
            }
        }
        Err(last)
    }

    async fn ask_one(&self, url: &str) -> Result<Vec<Member>, String> {
        let page = format!("{}{PAGE}", url.trim_end_matches('/'));
        let mut errors = Vec::new();
        let mut clients = self.clients.iter();
        let page = loop {
            let Some(client) = clients.next() else { return Err(errors.join("; ")) };
            match client.ask(&Method::GET, &page, None).await {
                Ok(page) => break page,
                Err(error) => errors.push(error),
            }
        };
        if !page.status.is_success() {
            return Err(format!("{url} returned {}", page.status));
        }
        let members: Vec<Member> =
            serde_json::from_slice(&page.body).map_err(|error| format!("{url}: {error}"))?;
        if members.iter().any(|member| !member.client_urls.is_empty()) {
            Ok(members)
        } else {
            Err(format!("{url} lists no member with a client URL"))
        }
    }
}
