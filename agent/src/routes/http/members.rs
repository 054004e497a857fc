//! `/members`: where etcd's HTTP proxy (`etcd --proxy on`) finds the members.
//!
//! etcd serves this page on its peer port, and so does Quorate. With TLS that port accepts only members, so
//! a proxy is configured with client URLs and finds the page here. The proxy sends its next query to the
//! `peerURLs` of the response and keeps them across restarts, so this page puts the client URLs in that
//! field.

use http::header::HeaderName;
use http::{HeaderValue, Response, StatusCode};
use raft::MemberInfo;
use serde::Serialize;

use super::reply;
use crate::member::Member;
use transport::rpc::response_body::Answer;

/// The path.
pub const PATH: &str = "/members";

const CLUSTER_ID: HeaderName = HeaderName::from_static("x-etcd-cluster-id");

/// The header with the real peer URLs, for a joining member that knows only client URLs.
pub const PEER_URLS: HeaderName = HeaderName::from_static("x-quorate-peer-urls");

/// A member with etcd's names.
#[derive(Serialize)]
struct ListedMember<'a> {
    id: u64,
    #[serde(rename = "peerURLs")]
    asked_next: &'a [String],
    name: &'a str,
    #[serde(rename = "clientURLs")]
    client_urls: &'a [String],
}

/// The members that clients can reach.
pub fn answer(member: &Member) -> Response<Answer> {
    let members = member.node.members();
    let body = list(&members);
    let mut response = reply::with(StatusCode::OK, "application/json", body);
    let cluster = format!("{:016x}", member.node.cluster_id());
    let cluster = HeaderValue::try_from(cluster).expect("digits are a valid header value");
    response.headers_mut().insert(CLUSTER_ID, cluster);
    let mut peer_urls = member.node.announced_peer_urls();
    peer_urls.extend(members.into_iter().flat_map(|it| it.peer_urls));
    if let Ok(peer_urls) = HeaderValue::from_bytes(peer_urls.join(",").as_bytes()) {
        response.headers_mut().insert(PEER_URLS, peer_urls);
    }
    response
}

/// Omits members that have not started yet and so have no client URLs.
fn list(members: &[MemberInfo]) -> String {
    let reached = members.iter().filter(|member| !member.client_urls.is_empty());
    let listed = reached.map(|member| ListedMember {
        id: member.id.0,
        asked_next: &member.client_urls,
        name: &member.name,
        client_urls: &member.client_urls,
    });
    let listed: Vec<ListedMember<'_>> = listed.collect();
    serde_json::to_string(&listed).expect("numbers and text are JSON") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_list_gives_proxies_a_port_that_accepts_them() {
        let member = |id: u64, client_urls: &[&str]| MemberInfo {
            id: store::MemberId(id),
            name: format!("m{id}"),
            peer_urls: vec![format!("https://10.0.0.{id}:2380")],
            client_urls: client_urls.iter().map(|url| (*url).to_owned()).collect(),
            ..MemberInfo::default()
        };
        let text = list(&[member(1, &["https://10.0.0.1:2379"]), member(2, &[])]);
        let expected = "[{\"id\":1,\"peerURLs\":[\"https://10.0.0.1:2379\"],\"name\":\"m1\",\
                        \"clientURLs\":[\"https://10.0.0.1:2379\"]}]\n";
        assert_eq!(text, expected);
        assert_eq!(list(&[]), "[]\n");
    }
}
