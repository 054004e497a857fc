//! Sends the same requests to two servers and compares the normalised responses.

use http::Method;
use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, eventually, fetch, readable_diff};
use serde_json::{Value, json};

use super::ask::{Stream, post};
use super::requests::{ErrorMatch, Step};

/// Runs the steps on both servers. Panics with a diff if the transcripts differ.
pub async fn play(ours: &Server, reference: &Server, steps: &[Step]) {
    let steps = steps.iter().filter(|step| reference.at_least(3, 5) || !step.since_3_5);
    let steps: Vec<Step> = steps.copied().collect();
    let expected = transcript(reference, &steps).await;
    let actual = transcript(ours, &steps).await;
    if expected != actual {
        panic!(
            "{} and ours differ:\n{}",
            reference.label(),
            readable_diff(&expected.join("\n"), &actual.join("\n"))
        );
    }
}

async fn transcript(server: &Server, steps: &[Step]) -> Vec<String> {
    let cluster = Cluster::start(server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    // A member serves clients before it has published its name.
    eventually("the member has its name", async || {
        let list = post(&address, "cluster/member/list", "{}").await;
        list.body.contains(r#""name":"m1""#).then_some(())
    })
    .await;
    let mut lines = Vec::new();
    for step in steps {
        lines.push(format!("{} {}", step.path, shown(step.body)));
        lines.extend(match step.lines {
            0 => vec![whole(server, &address, step).await],
            lines => streamed(&address, step, lines).await,
        });
    }
    lines
}

fn shown(body: &str) -> String {
    body.chars().take(200).collect()
}

async fn whole(server: &Server, address: &str, step: &Step) -> String {
    let path = format!("/v3/{}", step.path);
    let mut request = WebRequest::get(address, &path).method(Method::POST);
    request.body = step.body.into();
    let page = fetch(request).await;
    let page = page.unwrap_or_else(|error| panic!("{}: {step:?}: {error}", server.label()));
    let status = page.status.as_u16();
    match serde_json::from_str(&page.body) {
        Ok(answer) if page.status.is_success() => format!("{status} {}", common(answer)),
        Ok(error) => refusal(status, &error, step.same),
        // Before 3.6 the router of the gateway answers in plain text.
        Err(_) => status.to_string(),
    }
}

async fn streamed(address: &str, step: &Step, count: usize) -> Vec<String> {
    let mut stream = Stream::open(address, step.path, step.body).await;
    let mut lines = vec![format!("{} stream", stream.status.as_u16())];
    for _ in 0..count {
        let line = stream.line().await;
        lines.push(line.map_or("end".to_owned(), |line| common(line).to_string()));
    }
    lines
}

/// An error's code and message in a version-independent form. The message is kept only if etcd itself produces it.
fn refusal(status: u16, error: &Value, same: ErrorMatch) -> String {
    let code = error["code"].as_i64();
    // Routing errors are JSON in 3.6 and plain text before.
    let routed = status == 404 && code == Some(5);
    if routed && error["message"].as_str().is_some_and(|text| !text.starts_with("etcdserver")) {
        return status.to_string();
    }
    // The only code that etcd 3.4 maps to a different HTTP status.
    let status = if code == Some(9) { 400 } else { status };
    let message = match same {
        ErrorMatch::Text => error["message"].clone(),
        ErrorMatch::Code => json!("..."),
    };
    format!("{status} {}", json!({ "code": code, "message": message }))
}

/// Masks the fields that differ between any two clusters.
pub fn common(mut answer: Value) -> Value {
    strip(&mut answer);
    answer
}

/// Fields whose values depend on the member or on timing.
const VARIABLE_FIELDS: &[&str] = &[
    "cluster_id",
    "member_id",
    "raft_term",
    "memberID",
    "peerURLs",
    "clientURLs",
    "hash",
    "compact_revision",
    "hash_revision",
    "version",
    "dbSize",
    "dbSizeInUse",
    "dbSizeQuota",
    "storageVersion",
    "downgradeInfo",
    "raftIndex",
    "raftAppliedIndex",
    "raftTerm",
];

fn strip(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            // Key-value pairs also have a `version` field, which must be compared.
            let is_pair = fields.contains_key("mod_revision");
            // `leader` is a member ID here, unless it is an election's leader key.
            if fields.get("leader").is_some_and(Value::is_string) {
                fields.remove("leader");
            }
            fields.retain(|name, _| is_pair || !VARIABLE_FIELDS.contains(&name.as_str()));
            if fields.contains_key("name") {
                fields.remove("ID");
            }
            fields.values_mut().for_each(strip);
        }
        Value::Array(items) => items.iter_mut().for_each(strip),
        _ => {}
    }
}
