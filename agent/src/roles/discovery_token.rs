//! A client for one discovery token: a directory of v2 keys at any path of a discovery service.

use std::time::Duration;

use client::v2::{COMPARE_FAILED, KEY_EXISTS, KEY_NOT_FOUND, Node, etcd_index};
use http::{Method, StatusCode};
use serde::Deserialize;
use thiserror::Error;
use tls::ClientFiles;
use tokio::time::timeout;

use super::web_client::{WebClient, WebError, encoded};

/// The key that holds the number of initial members.
pub const SIZE: &str = "/_config/size";

/// The only entry of the token's directory that is not a member registration.
const CONFIG: &str = "_config";

/// The request timeout, as in etcd.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The timeout of a watch, which would otherwise not notice a dead server.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// A discovery token, identified by its URL.
#[derive(Clone, Debug)]
pub struct Token {
    client: WebClient,
    url: String,
}

/// Why a request has no reply. A retry may succeed, except after `OtherService`.
#[derive(Debug, Error)]
pub enum NoReply {
    #[error("the discovery service at {url} answers {status}")]
    ServerFailure { url: String, status: StatusCode },
    #[error("the discovery service at {url} is unreachable ({cause})")]
    Unreachable { url: String, cause: WebError },
    #[error("the discovery service at {url} timed out")]
    TimedOut { url: String },
    /// The server does not speak the v2 API.
    #[error("{url} is not a discovery service: it returned {status} without JSON")]
    OtherService { url: String, status: StatusCode },
}

/// Why a token's key cannot be read or written. `message` is the service's own text.
#[derive(Debug, Error)]
pub enum TokenError {
    #[error(transparent)]
    NoReply(#[from] NoReply),
    #[error("cannot read {url}{key}: {message}")]
    Read { url: String, key: String, message: String },
    #[error("cannot write {url}{key}: {message}")]
    Write { url: String, key: String, message: String },
    #[error(
        "unknown discovery token {url}: create one with the service's /new?size=N, or write the \
         cluster size to {url}{SIZE}"
    )]
    Unknown { url: String },
    #[error("{url}{SIZE} is {value:?}, not a number of members")]
    InvalidSize { url: String, value: String },
}

/// An answer of the v2 API, as far as it matters here.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Reply {
    /// Zero for a success.
    pub error_code: u32,
    /// The description of the error code.
    pub message: String,
    /// The requested node.
    pub node: Node,
    /// The index of the service's tree.
    #[serde(skip)]
    pub index: u64,
}

impl Token {
    /// The token at `url`, reached straight or by an HTTP proxy. Blocks.
    ///
    /// # Errors
    /// Those of [`WebClient::new`].
    pub fn new(url: &str, proxy: Option<&str>) -> anyhow::Result<Self> {
        let client = WebClient::new(ClientFiles::default(), proxy)?;
        Ok(Self { client, url: url.trim_end_matches('/').to_owned() })
    }

    /// Another directory of the same service.
    pub fn at(&self, url: String) -> Self {
        Self { client: self.client.clone(), url }
    }

    /// The token's URL.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Reads a key or directory below the token, through a quorum of the service.
    ///
    /// # Errors
    /// One line, for any result other than the key or "key not found".
    pub async fn get(&self, key: &str) -> Result<Option<Node>, TokenError> {
        let reply = self.ask(&Method::GET, &format!("{key}?quorum=true"), None).await?;
        match reply.error_code {
            0 if !reply.node.key.is_empty() => Ok(Some(reply.node)),
            KEY_NOT_FOUND => Ok(None),
            _ => Err(TokenError::Read {
                url: self.url.clone(),
                key: key.to_owned(),
                message: reply.message,
            }),
        }
    }

    /// Writes a key below the token; `false` when a condition among the `fields` does not hold.
    ///
    /// # Errors
    /// One line; the key may have been written.
    pub async fn put(&self, key: &str, fields: &[(&str, &str)]) -> Result<bool, TokenError> {
        let fields = fields.iter().map(|(name, value)| format!("{name}={}", encoded(value)));
        let form = fields.collect::<Vec<_>>().join("&");
        let reply = self.ask(&Method::PUT, key, Some(&form)).await?;
        match reply.error_code {
            0 if !reply.node.key.is_empty() => Ok(true),
            KEY_NOT_FOUND | COMPARE_FAILED | KEY_EXISTS => Ok(false),
            _ => Err(TokenError::Write {
                url: self.url.clone(),
                key: key.to_owned(),
                message: reply.message,
            }),
        }
    }

    /// Waits for a change in the directory, for a bounded time; says whether there was one.
    pub async fn wait(&self, since: u64) -> bool {
        let url = format!("{}?wait=true&recursive=true&waitIndex={since}", self.url);
        let waited = timeout(WAIT_MAX, self.client.ask(&Method::GET, &url, None)).await;
        matches!(waited, Ok(Ok(page)) if page.status.is_success())
    }

    /// Sends one request; `rest` is path and query below the token.
    ///
    /// # Errors
    /// When no answer of the v2 API comes in time.
    pub async fn ask(
        &self,
        method: &Method,
        rest: &str,
        form: Option<&str>,
    ) -> Result<Reply, NoReply> {
        let url = self.url.clone();
        let target = format!("{url}{rest}");
        let page = match timeout(ANSWER_MAX, self.client.ask(method, &target, form)).await {
            Ok(Ok(page)) => page,
            Ok(Err(cause)) => return Err(NoReply::Unreachable { url, cause }),
            Err(_) => return Err(NoReply::TimedOut { url }),
        };
        if page.status.is_server_error() {
            return Err(NoReply::ServerFailure { url, status: page.status });
        }
        let reply = serde_json::from_slice::<Reply>(&page.body)
            .map_err(|_| NoReply::OtherService { url, status: page.status })?;
        Ok(Reply { index: etcd_index(&page.headers), ..reply })
    }

    /// Writes a key unless it is there.
    ///
    /// # Errors
    /// As [`Token::put`].
    pub async fn create(&self, key: &str, value: &str) -> Result<bool, TokenError> {
        self.put(key, &[("value", value), ("prevExist", "false")]).await
    }

    /// Reads the number of initial members.
    ///
    /// # Errors
    /// Those of [`Token::get`] and [`Token::size_in`].
    pub async fn size(&self) -> Result<usize, TokenError> {
        self.size_in(self.get(SIZE).await?.as_ref())
    }

    /// Parses the number of initial members from the node at [`SIZE`].
    ///
    /// # Errors
    /// One line, if the node is missing or not a positive number.
    pub fn size_in(&self, found: Option<&Node>) -> Result<usize, TokenError> {
        let url = &self.url;
        let Some(Node { value, .. }) = found else {
            return Err(TokenError::Unknown { url: url.clone() });
        };
        match value.trim().parse() {
            Ok(size @ 1..) => Ok(size),
            _ => Err(TokenError::InvalidSize { url: url.clone(), value: value.clone() }),
        }
    }
}

/// The members that have registered in a token's directory. Only names count: the path differs between services.
pub fn registrations(directory: Node) -> impl Iterator<Item = Node> {
    directory.nodes.into_iter().flatten().filter(|node| node.name() != CONFIG)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_parsed_for_any_token_path() {
        let json = r#"{"action":"get","node":{"key":"/_etcd/registry/t","dir":true,"nodes":[
            {"key":"/_etcd/registry/t/ab","value":"m=http://a:1","modifiedIndex":5,"createdIndex":4}]}}"#;
        let reply: Reply = serde_json::from_str(json).expect("an answer");
        let node = registrations(reply.node).next().expect("a registration");
        assert_eq!(
            (node.name(), node.value.as_str(), node.created_index),
            ("ab", "m=http://a:1", 4)
        );
        let json = r#"{"errorCode":100,"message":"Key not found","cause":"/t","index":3}"#;
        let reply: Reply = serde_json::from_str(json).expect("an answer");
        assert_eq!((reply.error_code, reply.message.as_str()), (KEY_NOT_FOUND, "Key not found"));
    }
}
