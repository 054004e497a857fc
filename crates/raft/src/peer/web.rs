//! The HTTP endpoints of the peer port, `GET /members` and `GET /version`, as in etcd.
//!
//! Proxies are configured with peer addresses (`name=peer-url,...`) and learn the client URLs from `/members`. Both
//! endpoints are read-only and expose only what any client may know.

use std::io;

use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::socket::Stream;
use crate::model::member_info::MemberInfo;

/// Longest request that is read, in bytes; a proxy's has some two hundred.
const REQUEST_BYTES_MAX: usize = 8 * 1024;

/// Whether the first bytes of a connection start an HTTP GET request.
pub(crate) fn is_request(first: &[u8]) -> bool {
    first.starts_with(b"GET ")
}

/// The data that the HTTP endpoints report.
pub(crate) struct HttpInfo {
    /// The cluster's id.
    pub cluster: u64,
    /// The cluster version.
    pub version: Option<String>,
    pub members: Vec<MemberInfo>,
}

/// Answers the request that begins with `first`.
pub(crate) async fn answer(stream: &mut Stream, first: &[u8], facts: &HttpInfo) -> io::Result<()> {
    let mut request = first.to_vec();
    let mut chunk = [0; 512];
    // Read all headers: closing a connection with unread bytes resets it, which could discard the response.
    while !request.windows(4).any(|end| end == b"\r\n\r\n") {
        let count = stream.read(&mut chunk).await?;
        if count == 0 || request.len() + count > REQUEST_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not a valid HTTP request"));
        }
        request.extend_from_slice(&chunk[..count]);
    }
    stream.write_all(page(&request, facts).as_bytes()).await?;
    stream.shutdown().await
}

fn page(request: &[u8], facts: &HttpInfo) -> String {
    let line = request.split(|byte| *byte == b'\r').next().unwrap_or_default();
    let path = line.split(|byte| *byte == b' ').nth(1).unwrap_or_default();
    let (status, kind, body) = match path {
        b"/members" => ("200 OK", "application/json", list(&facts.members)),
        b"/version" => {
            let page = api::version_page(facts.version.as_deref());
            ("200 OK", "application/json", page)
        }
        _ => ("404 Not Found", "text/plain; charset=utf-8", "404 page not found\n".to_owned()),
    };
    format!(
        "HTTP/1.1 {status}\r\ncontent-type: {kind}\r\ncontent-length: {}\r\n\
         x-etcd-cluster-id: {:016x}\r\nconnection: close\r\n\r\n{body}",
        body.len(),
        facts.cluster
    )
}

/// A member in etcd's JSON: the ID is a number, and empty fields are left out.
#[derive(Serialize)]
struct ListedMember<'a> {
    id: u64,
    #[serde(rename = "peerURLs")]
    peer_urls: &'a [String],
    #[serde(rename = "isLearner", skip_serializing_if = "std::ops::Not::not")]
    is_learner: bool,
    #[serde(skip_serializing_if = "str::is_empty")]
    name: &'a str,
    #[serde(rename = "clientURLs", skip_serializing_if = "<[_]>::is_empty")]
    client_urls: &'a [String],
}

fn list(members: &[MemberInfo]) -> String {
    let listed = members.iter().map(|member| ListedMember {
        id: member.id.0,
        peer_urls: &member.peer_urls,
        is_learner: member.is_learner,
        name: &member.name,
        client_urls: &member.client_urls,
    });
    serde_json::to_string(&Vec::from_iter(listed)).expect("strings and numbers are JSON") + "\n"
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::*;

    fn member(id: u64, name: &str) -> MemberInfo {
        let urls = |port: u16| vec![format!("http://10.0.0.{id}:{port}")];
        let is_started = !name.is_empty();
        MemberInfo {
            id: MemberId(id),
            name: name.to_owned(),
            peer_urls: urls(2380),
            client_urls: if is_started { urls(2379) } else { Vec::new() },
            is_learner: !is_started,
            ..MemberInfo::default()
        }
    }

    #[test]
    fn members_are_listed_as_etcd_lists_them() {
        let members = vec![member(1, "a\"\u{7}"), member(2, "")];
        let facts = HttpInfo { cluster: 0xab, version: None, members };
        let page = page(b"GET /members HTTP/1.1\r\nhost: x\r\n\r\n", &facts);
        let body = "[{\"id\":1,\"peerURLs\":[\"http://10.0.0.1:2380\"],\"name\":\"a\\\"\\u0007\",\
                    \"clientURLs\":[\"http://10.0.0.1:2379\"]},{\"id\":2,\"peerURLs\":\
                    [\"http://10.0.0.2:2380\"],\"isLearner\":true}]\n";
        assert!(page.starts_with("HTTP/1.1 200 OK\r\n"), "{page}");
        assert!(page.contains("x-etcd-cluster-id: 00000000000000ab\r\n"), "{page}");
        assert_eq!(page.split_once("\r\n\r\n").unwrap().1, body);
    }

    #[test]
    fn versions_are_those_of_the_client_port() {
        let version = Some("3.7.0".to_owned());
        let facts = HttpInfo { cluster: 1, version, members: Vec::new() };
        let page = page(b"GET /version HTTP/1.1\r\n\r\n", &facts);
        assert!(page.starts_with("HTTP/1.1 200 OK\r\n"), "{page}");
        assert_eq!(page.split_once("\r\n\r\n").unwrap().1, api::version_page(Some("3.7.0")));
    }

    #[test]
    fn other_paths_return_404() {
        let facts = HttpInfo { cluster: 1, version: None, members: Vec::new() };
        for path in ["/", "/members/", "/versions", "/raft", ""] {
            let request = format!("GET {path} HTTP/1.1\r\n\r\n");
            assert!(page(request.as_bytes(), &facts).starts_with("HTTP/1.1 404 "), "{path}");
        }
    }
}
