//! Requests to the v2 API for tests that move v2 data between clusters.

use http::Method;
use serde_json::Value;

use crate::{Member, Page, WebRequest, eventually, fetch};

/// `Authorization` for the user `root` with the password `pw`.
const ROOT: &str = "Basic cm9vdDpwdw==";

/// Sends a line such as `PUT keys/a?value=1` or `PUT auth/users/ann {…}` as the v2 root user that [`protect`] creates.
pub async fn as_root(member: &Member, line: &str) -> Page {
    send(member, line, Some(ROOT)).await
}

/// As [`as_root`], with any `Authorization` header or none. Retries while the member cannot answer.
pub async fn send(member: &Member, line: &str, authorization: Option<&str>) -> Page {
    let mut words = line.splitn(3, ' ');
    let method = Method::from_bytes(words.next().expect("a method").as_bytes()).expect("a method");
    let path = format!("/v2/{}", words.next().expect("a path"));
    let body = words.next().unwrap_or_default();
    eventually(line, async || {
        let mut request = WebRequest::get(&member.client_address(), &path).method(method.clone());
        request.headers.extend(authorization.map(|value| ("authorization", value.to_owned())));
        request.body = body.to_owned().into();
        fetch(request).await.ok().filter(|page| !page.status.is_server_error())
    })
    .await
}

/// Sends lines, separated by semicolons, that must succeed.
pub async fn write(member: &Member, lines: &str) {
    for line in lines.split(';').map(str::trim) {
        let page = as_root(member, line).await;
        assert!(page.status.is_success(), "{line}: {}", page.body);
    }
}

/// Enables v2 authentication, with the users `root` and `ann` and no access for guests.
pub async fn protect(member: &Member) {
    let lines = r#"PUT auth/users/root {"user":"root","password":"pw"};
        PUT auth/roles/app {"role":"app","permissions":{"kv":{"read":["/app/*"],"write":[]}}};
        PUT auth/users/ann {"user":"ann","password":"x","roles":["app"]};
        PUT auth/enable;
        PUT auth/roles/guest {"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}"#;
    write(member, lines).await;
}

/// Whether an anonymous client is refused.
pub async fn is_protected(member: &Member) -> bool {
    send(member, "GET keys/?quorum=true", None).await.status == 401
}

/// One line for each key below `directory`, with the given JSON fields of its node.
pub async fn keys(member: &Member, directory: &str, fields: &[&str]) -> Vec<String> {
    let page = as_root(member, &format!("GET keys{directory}?recursive=true&quorum=true")).await;
    assert!(page.status.is_success(), "{}", page.body);
    let listing: Value = serde_json::from_str(&page.body).expect("JSON");
    let (mut nodes, mut lines) = (vec![&listing["node"]], Vec::new());
    while let Some(node) = nodes.pop() {
        nodes.extend(node["nodes"].as_array().into_iter().flatten());
        let values = fields.iter().map(|field| format!(" {}", node[field]));
        lines.push(node["key"].to_string() + &values.collect::<String>());
    }
    lines.sort();
    lines
}

/// The fields of a node that a backup or an import keeps exactly.
pub const ALL_FIELDS: &[&str] = &["value", "dir", "createdIndex", "modifiedIndex", "expiration"];
