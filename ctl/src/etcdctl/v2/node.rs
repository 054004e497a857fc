//! The response to a request for keys, and its three output formats.

use client::v2::Node;
use serde::Deserialize;

use super::error::Error;
use super::say;
use crate::output::{complain, json_text};
use crate::session::v2::{Reply, RequestError};

/// The result of a v2 key request, or a watch event.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Event {
    pub action: String,
    pub node: Node,
    prev_node: Option<Node>,
    /// The store's index, from the response's header.
    #[serde(skip)]
    index: u64,
}

impl Event {
    /// Decodes a successful response.
    pub fn of(reply: &Reply) -> Result<Self, RequestError> {
        Ok(Self { index: reply.index, ..reply.json()? })
    }

    /// Prints the event. As in etcdctl, an unknown format is only a warning, because the request has been executed.
    pub fn print(&self, format: &str) -> Result<(), Error> {
        match format {
            "simple" if self.action == "delete" => say(self.previous_line().unwrap_or_default()),
            "simple" => say(&self.node.value),
            "extended" => say(self.extended()),
            "json" => say(self.json()),
            _ => Ok(complain(&format!("Unsupported output format: {format}"))?),
        }
    }

    fn previous_line(&self) -> Option<String> {
        self.prev_node.as_ref().map(|node| format!("PrevNode.Value: {}", node.value))
    }

    fn extended(&self) -> String {
        let Node { key, value, created_index, modified_index, ttl, .. } = &self.node;
        let mut lines = vec![
            format!("Key: {key}"),
            format!("Created-Index: {created_index}"),
            format!("Modified-Index: {modified_index}"),
        ];
        lines.extend(self.previous_line());
        lines.extend([format!("TTL: {ttl}"), format!("Index: {}", self.index)]);
        if self.action != "delete" {
            lines.push(format!("\n{value}"));
        }
        lines.join("\n")
    }

    /// As etcdctl encodes it, which differs from the server's response in the fields that are left out.
    fn json(&self) -> String {
        let previous = self.prev_node.as_ref().map_or("null".to_owned(), node_json);
        let (action, node) = (json_text(&self.action), node_json(&self.node));
        format!(r#"{{"action":{action},"node":{node},"prevNode":{previous}}}"#)
    }
}

fn node_json(node: &Node) -> String {
    let nodes = node.nodes.as_ref().map_or("null".to_owned(), |nodes| {
        format!("[{}]", nodes.iter().map(node_json).collect::<Vec<_>>().join(","))
    });
    let fields = [
        Some(format!(r#""key":{}"#, json_text(&node.key))),
        node.dir.then(|| r#""dir":true"#.to_owned()),
        Some(format!(r#""value":{},"nodes":{nodes}"#, json_text(&node.value))),
        Some(format!(r#""createdIndex":{}"#, node.created_index)),
        Some(format!(r#""modifiedIndex":{}"#, node.modified_index)),
        node.expiration.as_ref().map(|time| format!(r#""expiration":{}"#, json_text(time))),
        (node.ttl != 0).then(|| format!(r#""ttl":{}"#, node.ttl)),
    ];
    format!("{{{}}}", fields.into_iter().flatten().collect::<Vec<_>>().join(","))
}
