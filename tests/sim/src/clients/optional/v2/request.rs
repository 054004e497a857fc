//! One request to the v2 keys API, on an HTTP/1 connection of its own.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::clients::{MACHINE, Shared};
use crate::cluster::CLIENT_PORT;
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

/// `target` is a key with a query. HTTP/1.0 ends the body by closing the connection, so there are no chunks to decode.
pub async fn send(
    shared: &Shared,
    server: MachineId,
    method: &str,
    target: &str,
) -> Result<Response> {
    let address = SocketAddr::new(shared.network.lock().interface(server).ip, CLIENT_PORT);
    let request = format!(
        "{method} /v2/keys{target} HTTP/1.0\r\nhost: {address}\r\ncontent-length: 0\r\n\r\n"
    );
    let exchange = async {
        let mut stream = shared.network.clone().connect(MACHINE, address).await?;
        ensure!(shared.address_of(server) == address, "the address has moved");
        stream.write_all(request.as_bytes()).await?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await?;
        anyhow::Ok(text)
    };
    let text = timeout(RESPONSE_TIMEOUT, exchange).await??;
    let (head, body) = text.split_once("\r\n\r\n").context("the response is truncated")?;
    let cluster = header(head, "x-etcd-cluster-id").context("the response has no cluster ID")?;
    let cluster_id = u64::from_str_radix(cluster, 16)?;
    let raft_term = header(head, "x-raft-term").map(str::parse::<u64>).transpose()?;
    let index = header(head, "x-etcd-index");
    let etcd_index: u64 = index.context("the response has no index")?.parse()?;
    Ok(Response { etcd_index, cluster_id, raft_term, ..serde_json::from_str::<Response>(body)? })
}

fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}
