//! One request to the v2 API, on an HTTP/1 connection of its own.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use http::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::clients::{MACHINE, Shared};
use crate::machine::network::MachineId;

/// Longer than a member's request timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Response {
    /// The header `X-Etcd-Index`.
    #[serde(skip)]
    pub etcd_index: u64,
    /// The header `X-Etcd-Cluster-Id`.
    #[serde(skip)]
    pub cluster_id: u64,
    /// The header `X-Raft-Term`, which an error response lacks.
    #[serde(skip)]
    pub raft_term: Option<u64>,
    pub error_code: Option<u16>,
    pub node: Option<Node>,
    pub prev_node: Option<Node>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    pub key: String,
    /// `None` for a deletion.
    pub value: Option<String>,
    pub modified_index: u64,
}

/// A request to any path of the v2 API.
pub struct HttpRequest<'a> {
    pub method: &'a str,
    /// What follows `/v2/`, with the query.
    pub path: &'a str,
    pub login: Option<Login<'a>>,
    pub body: Option<Value>,
}

#[derive(Clone, Copy, Debug)]
pub struct Login<'a> {
    pub name: &'a str,
    pub password: &'a str,
}

impl Login<'_> {
    /// The value of the header `authorization`.
    pub fn authorization(self) -> String {
        format!("Basic {}", BASE64_STANDARD.encode(format!("{}:{}", self.name, self.password)))
    }
}

pub struct HttpResponse {
    pub status: StatusCode,
    head: String,
    pub body: String,
}

/// Sends a request without credentials. `target` is a key with a query.
pub async fn send(
    shared: &Shared,
    server: MachineId,
    method: &str,
    target: &str,
) -> Result<Response> {
    let request = HttpRequest { method, path: &format!("keys{target}"), login: None, body: None };
    let response = request.send(shared, server).await?;
    let cluster_id = response.cluster_id()?;
    let raft_term = response.header("x-raft-term").map(str::parse::<u64>).transpose()?;
    let index = response.header("x-etcd-index");
    let etcd_index: u64 = index.context("the response has no index")?.parse()?;
    let body: Response = serde_json::from_str(&response.body)?;
    Ok(Response { etcd_index, cluster_id, raft_term, ..body })
}

impl HttpRequest<'_> {
    /// HTTP/1.0 ends the body by closing the connection, so there are no chunks to decode.
    pub async fn send(self, shared: &Shared, server: MachineId) -> Result<HttpResponse> {
        let address = shared.address_of(server);
        let exchange = async {
            let mut stream = shared.network.clone().connect(MACHINE, address).await?;
            ensure!(shared.address_of(server) == address, "the address has moved");
            stream.write_all(self.encode(address).as_bytes()).await?;
            let mut text = String::new();
            stream.read_to_string(&mut text).await?;
            anyhow::Ok(text)
        };
        let text = timeout(RESPONSE_TIMEOUT, exchange).await??;
        let (head, body) = text.split_once("\r\n\r\n").context("the response is truncated")?;
        let status = head.split(' ').nth(1).context("the response has no status")?.parse()?;
        Ok(HttpResponse { status, head: head.to_owned(), body: body.to_owned() })
    }

    fn encode(&self, address: SocketAddr) -> String {
        let mut head = format!("{} /v2/{} HTTP/1.0\r\nhost: {address}\r\n", self.method, self.path);
        if let Some(login) = self.login {
            head.push_str(&format!("authorization: {}\r\n", login.authorization()));
        }
        let body = self.body.as_ref().map(Value::to_string).unwrap_or_default();
        format!("{head}content-length: {}\r\n\r\n{body}", body.len())
    }
}

impl HttpResponse {
    pub fn cluster_id(&self) -> Result<u64> {
        let cluster = self.header("x-etcd-cluster-id").context("the response has no cluster ID")?;
        Ok(u64::from_str_radix(cluster, 16)?)
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}
