//! `--other-peers-client-urls`: discovers peer URLs by querying other members' client ports.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use http::Method;
use parking_lot::Mutex;

use crate::config::{Config, Url};
use crate::member::lifecycle::Lifecycle;
use crate::roles::recover::endpoints;
use crate::roles::web_client::WebClient;
use crate::routes::http::members::{PATH, PEER_URLS};

/// Request timeout. A member that is not serving yet accepts connections but does not respond.
const ANSWER_MAX: Duration = Duration::from_secs(2);

const POLL_EVERY: Duration = Duration::from_secs(2);

pub struct ClientSeeds {
    client: WebClient,
    /// Each client URL, with the peer URLs that it last returned.
    asked: Vec<(Url, Mutex<Vec<String>>)>,
}

impl ClientSeeds {
    /// Returns `None` if the flag is not set.
    pub fn open(config: &Config) -> anyhow::Result<Option<Self>> {
        let urls = &config.boot.other_peers_client_urls;
        if urls.is_empty() {
            return Ok(None);
        }
        let client = WebClient::new(endpoints::files(config), None)?;
        Ok(Some(Self {
            client,
            asked: urls.iter().map(|url| (url.clone(), Mutex::default())).collect(),
        }))
    }

    /// Refreshes the seeds while the running member has no leader: the other members may all have new
    /// addresses.
    pub async fn follow(&self, lifecycle: &Lifecycle) {
        loop {
            tokio::time::sleep(POLL_EVERY).await;
            if lifecycle.member().is_some_and(|member| !member.has_leader()) {
                self.refresh().await;
            }
        }
    }

    /// Queries every client URL once.
    pub async fn refresh(&self) {
        let asking = self.asked.iter().map(|(url, told)| self.ask(url, told));
        join_all(asking).await;
    }

    async fn ask(&self, url: &Url, told: &Mutex<Vec<String>>) {
        let urls = raft::each_address(url.as_str()).await;
        let answers = join_all(urls.iter().map(|url| self.ask_at(url))).await;
        let all: BTreeSet<String> = answers.into_iter().flatten().collect();
        if !all.is_empty() {
            *told.lock() = all.into_iter().collect();
        }
    }

    async fn ask_at(&self, url: &str) -> Vec<String> {
        let url = format!("{}{PATH}", url.trim_end_matches('/'));
        let page =
            tokio::time::timeout(ANSWER_MAX, self.client.ask(&Method::GET, &url, None)).await;
        let error = match page {
            Ok(Ok(page)) => {
                let list = page.headers.get(PEER_URLS).and_then(|list| list.to_str().ok());
                return list.iter().flat_map(|it| it.split(',')).map(str::to_owned).collect();
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => "timed out".to_owned(),
        };
        tracing::debug!(url, error, "cannot get the member list from a seed's client URL");
        Vec::new()
    }

    pub fn peer_urls(&self) -> Vec<String> {
        self.asked.iter().flat_map(|(_, told)| told.lock().clone()).collect()
    }
}
