//! Encodes audit events as lines of JSON.

use std::borrow::Cow;

use client::audit::{AuditKey, AuditLine, DROPPED_MESSAGE, MESSAGE};
use client::printable::escape;

use crate::logging::timestamp_now;
use crate::member::model::audit_event::KEY_BYTES_MAX;
use crate::member::model::audit_event::{AuditEvent, KeyOperation, TARGET_BYTES_MAX};
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::request::mask_discovery_tokens;

/// A line takes no further key once its keys have this size, so that it fits a datagram to the journal.
const KEYS_BYTES_PER_LINE: usize = 6 << 10;

/// What the JSON around one key counts towards [`KEYS_BYTES_PER_LINE`].
const KEY_OVERHEAD_BYTES: usize = 48;

/// Enough for a line with one key.
const USUAL_LINE_BYTES: usize = 512;

/// Passes the event's lines to `push`. A refused request gets only its first line, so that a caller without rights
/// cannot fill the log much faster than by sending small requests.
pub(super) fn encode(
    member: &str,
    client: &ClientIdentity,
    operation: &str,
    event: &AuditEvent,
    result: RequestResult<'_>,
    push: impl Fn(&[u8]),
) {
    let mut line = AuditLine {
        ts: timestamp_now().into(),
        msg: MESSAGE.into(),
        member: member.into(),
        api: client.api.as_str().into(),
        user: escape(client.user_name()),
        certificate: escape(client.certificate()),
        address: client.address,
        user_agent: escape(client.user_agent()),
        operation: operation.into(),
        target: cut(event.target.as_bytes(), TARGET_BYTES_MAX),
        revision: event.revision,
        result: result.name(),
        error: result.fixed_text().into(),
        is_refused: result.is_refused(),
        ..AuditLine::default()
    };
    let mut keys = event.keys.iter().map(audit_key).peekable();
    loop {
        let mut bytes = 0;
        line.keys.clear();
        while let Some(key) = keys.next_if(|_| bytes < KEYS_BYTES_PER_LINE) {
            bytes += KEY_OVERHEAD_BYTES + key.key.len() + key.range_end.len();
            line.keys.push(key);
        }
        line.has_more_keys = keys.peek().is_some();
        push(&json(&line));
        if !line.has_more_keys || line.is_refused {
            return;
        }
    }
}

/// The line that reports lost lines.
pub(super) fn dropped(member: &str, dropped: u64) -> Vec<u8> {
    json(&AuditLine {
        ts: timestamp_now().into(),
        msg: DROPPED_MESSAGE.into(),
        member: member.into(),
        api: Api::Cluster.as_str().into(),
        operation: "AuditLinesDropped".into(),
        result: "DataLoss".into(),
        dropped: Some(dropped),
        ..AuditLine::default()
    })
}

fn audit_key(operation: &KeyOperation) -> AuditKey<'_> {
    let KeyOperation { action, key, range_end, deleted } = operation;
    AuditKey {
        action: *action,
        key: cut(key, KEY_BYTES_MAX),
        range_end: cut(range_end, KEY_BYTES_MAX),
        deleted: *deleted,
        is_truncated: key.len().max(range_end.len()) > KEY_BYTES_MAX,
    }
}

/// Every key and target passes through here.
fn cut(bytes: &[u8], bytes_max: usize) -> Cow<'_, str> {
    mask_discovery_tokens(escape(&bytes[..bytes.len().min(bytes_max)]))
}

fn json(line: &AuditLine<'_>) -> Vec<u8> {
    let mut text = Vec::with_capacity(USUAL_LINE_BYTES);
    serde_json::to_writer(&mut text, line).expect("strings and numbers always serialize to JSON");
    text.push(b'\n');
    text
}
