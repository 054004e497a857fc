//! A client of the JSON gateway that uses what the charm publishes at `db`. It starts no process, so it is cheap enough
//! to run between hooks.

use crate::common::Etcd;

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::Bag;
use reqwest::{Certificate, Client, Identity};
use serde_json::{Value, json};

/// Timeout of one request.
const REQUEST_MAX: Duration = Duration::from_secs(3);

/// One member's URL, with the TLS settings for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Gateway {
    /// The client URL.
    pub url: String,
    /// The CA certificates.
    pub trust: String,
    /// The certificate and its key; empty for an anonymous client.
    pub identity: String,
}

impl Gateway {
    /// A client for each URL in a unit's databag.
    pub fn all_of(bag: &Bag) -> Vec<Self> {
        let text = |key: &str| bag.get(key).cloned().unwrap_or_default();
        let identity = format!("{}\n{}", text("client_cert"), text("client_key")).trim().to_owned();
        let one = |url: &str| Self {
            url: url.into(),
            trust: text("client_ca"),
            identity: identity.clone(),
        };
        text("connection_string").split(',').filter(|url| !url.is_empty()).map(one).collect()
    }

    /// A client without a certificate. It accepts any server, so that only the server can refuse the connection.
    pub fn anonymous(url: String) -> Self {
        Self { url, ..Self::default() }
    }

    /// Writes a key with an empty value.
    pub fn put(&self, etcd: &Etcd, key: &str) -> Result<(), String> {
        match &etcd.fake {
            Some(fake) => {
                fake.world().put(&self.url, &self.trust, &self.identity, key, "").map(drop)
            }
            None => self.call("/v3/kv/put", &json!({ "key": STANDARD.encode(key) })).map(drop),
        }
    }

    /// The keys that start with `folder/`, by a linearizable read.
    pub fn keys(&self, etcd: &Etcd, folder: &str) -> Result<BTreeSet<String>, String> {
        if let Some(fake) = &etcd.fake {
            return fake
                .world()
                .range(&self.url, &self.trust, &self.identity)
                .map(|keys| keys.into_keys().collect());
        }
        let [key, end] = ['/', '0'].map(|last| STANDARD.encode(format!("{folder}{last}")));
        let answer = self.call("/v3/kv/range", &json!({ "key": key, "range_end": end }))?;
        let key = |kv: &Value| {
            String::from_utf8(STANDARD.decode(kv["key"].as_str().unwrap()).unwrap()).unwrap()
        };
        Ok(answer["kvs"].as_array().into_iter().flatten().map(key).collect())
    }

    /// Whether the member answers a request that needs neither a quorum nor a user.
    pub fn answers(&self, etcd: &Etcd) -> bool {
        match &etcd.fake {
            Some(fake) => fake.world().answers_anonymous(&self.url),
            None => self.version().is_ok(),
        }
    }

    /// The versions of a real member, which both of its ports serve.
    pub fn version(&self) -> Result<Value, String> {
        self.send(|client| client.get(format!("{}/version", self.url)))
    }

    /// Posts a request to a real member.
    pub fn call(&self, path: &str, body: &Value) -> Result<Value, String> {
        self.send(|client| client.post(format!("{}{path}", self.url)).body(body.to_string()))
    }

    fn send(&self, request: impl Fn(&Client) -> reqwest::RequestBuilder) -> Result<Value, String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let sent = runtime.block_on(async {
            let response = request(&self.client()?).send().await?;
            reqwest::Result::Ok((response.status(), response.text().await?))
        });
        match sent {
            Ok((status, text)) if status.is_success() => {
                Ok(serde_json::from_str(&text).unwrap_or_default())
            }
            Ok((status, text)) => Err(format!("{}: {status} {text}", self.url)),
            Err(error) => Err(format!("{}: {:?}", self.url, std::error::Error::source(&error))),
        }
    }

    fn client(&self) -> reqwest::Result<Client> {
        tls::install_provider();
        let builder = Client::builder().no_proxy().timeout(REQUEST_MAX);
        let builder = builder.tls_certs_only(Certificate::from_pem_bundle(self.trust.as_bytes())?);
        if self.identity.is_empty() {
            builder.tls_danger_accept_invalid_certs(self.trust.is_empty()).build()
        } else {
            builder.identity(Identity::from_pem(self.identity.as_bytes())?).build()
        }
    }
}
