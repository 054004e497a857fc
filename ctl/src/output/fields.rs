//! Every field on a line of its own: `"Name" : value`.

use std::fmt::Display;
use std::io::{self, Write};

use api::etcdserverpb::ResponseHeader;
use api::mvccpb::event::EventType;
use api::mvccpb::{Event, KeyValue};
use client::Fields;
use prost::Message;

use crate::model::quote::quoted;

/// One field.
///
/// # Errors
/// When stdout is closed.
pub fn field(out: &mut dyn Write, name: &str, value: impl Display) -> io::Result<()> {
    writeln!(out, "\"{name}\" : {value}")
}

/// Prints a response header; a missing header is printed as zeros.
///
/// # Errors
/// When stdout is closed.
pub fn header(out: &mut dyn Write, header: Option<&ResponseHeader>) -> io::Result<()> {
    let header = header.copied().unwrap_or_default();
    field(out, "ClusterID", header.cluster_id)?;
    field(out, "MemberID", header.member_id)?;
    field(out, "Revision", header.revision)?;
    field(out, "RaftTerm", header.raft_term)
}

/// Prints the header of an encoded response, which is its field 1.
pub fn header_of(out: &mut dyn Write, answer: &[u8]) -> io::Result<()> {
    let found = Fields::bytes(answer, 1).and_then(|bytes| ResponseHeader::decode(bytes).ok());
    header(out, found.as_ref())
}

/// Prints all fields of a key-value pair, with `prefix` before each field name.
///
/// # Errors
/// When stdout is closed.
pub fn pair(out: &mut dyn Write, prefix: &str, pair: &KeyValue) -> io::Result<()> {
    let name = |name| format!("{prefix}{name}");
    field(out, &name("Key"), quoted(&pair.key))?;
    field(out, &name("CreateRevision"), pair.create_revision)?;
    field(out, &name("ModRevision"), pair.mod_revision)?;
    field(out, &name("Version"), pair.version)?;
    field(out, &name("Value"), quoted(&pair.value))?;
    field(out, &name("Lease"), pair.lease)
}

/// Prints watch events.
///
/// # Errors
/// When stdout is closed.
pub fn events(out: &mut dyn Write, events: &[Event]) -> io::Result<()> {
    for event in events {
        field(out, "Type", event_type(event))?;
        if let Some(before) = &event.prev_kv {
            pair(out, "Prev", before)?;
        }
        pair(out, "", &event.kv.clone().unwrap_or_default())?;
    }
    Ok(())
}

/// `PUT` or `DELETE`.
pub fn event_type(event: &Event) -> &'static str {
    EventType::try_from(event.r#type).unwrap_or_default().as_str_name()
}
