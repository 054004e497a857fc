//! The lines of `iterate-bucket`, as etcdutl prints them.

use api::authpb::{Permission, Role, User};
use api::mvccpb::KeyValue;
use client::Fields;
use prost::Message;

use crate::model::quote::quoted;

/// Formats a key and value as quoted bytes.
pub fn plain(key: &[u8], value: &[u8]) -> String {
    format!("key={}, value={}", quoted(key), quoted(value))
}

/// Decodes a key and value according to their bucket; `None` if the encoding is unknown.
pub fn fields(bucket: &str, key: &[u8], value: &[u8]) -> Option<String> {
    let shown = match (bucket, key) {
        ("key", _) => return version(key, value),
        ("lease", _) => return lease(key, value),
        ("authUsers", _) => return User::decode(value).ok().map(user),
        ("authRoles", _) => return Role::decode(value).ok().map(role),
        ("auth", b"authRevision") | ("meta", b"consistent_index" | b"term") => {
            number(value, 0)?.to_string()
        }
        ("auth", _) => list(value.iter().map(u8::to_string)),
        ("meta", b"scheduledCompactRev" | b"finishedCompactRev") => {
            let (main, sub) = revision(value)?;
            format!("{{{main} {sub}}}")
        }
        _ => return None,
    };
    Some(format!("key={}, value={shown}", quoted(key)))
}

fn version(name: &[u8], record: &[u8]) -> Option<String> {
    let ((main, sub), is_deletion) = (revision(name)?, name.get(17) == Some(&b't'));
    let KeyValue { key, value, create_revision, mod_revision, version, .. } =
        KeyValue::decode(record).ok()?;
    let (key, value) = (quoted(&key), quoted(&value));
    Some(format!(
        "rev={{Revision:{{Main:{main} Sub:{sub}}} tombstone:{is_deletion}}}, \
         value=[key {key} | val {value} | created {create_revision} | mod {mod_revision} | ver {version}]"
    ))
}

fn lease(id: &[u8], record: &[u8]) -> Option<String> {
    let [ttl_s, left_s] = [2, 3].map(|field| Fields::number(record, field).unwrap_or(0));
    Some(format!("lease ID={:016x}, TTL={ttl_s}s, remaining TTL={left_s}s", number(id, 0)?))
}

fn user(user: User) -> String {
    let options = match user.options {
        Some(options) if options.no_password => "no_password:true ",
        Some(_) => "",
        None => "<nil>",
    };
    let roles = list(user.roles.iter().map(quoted));
    format!("user={}, roles={roles}, option={options}", quoted(&user.name))
}

fn role(role: Role) -> String {
    let permissions = list(role.key_permission.iter().map(permission));
    format!("role={}, keyPermission={permissions}", quoted(&role.name))
}

/// Protobuf's text format, which leaves out what is zero.
fn permission(permission: &Permission) -> String {
    let kind = permission.perm_type().as_str_name();
    let kind = (permission.perm_type != 0).then(|| format!("permType:{kind} "));
    let ends = [("key", &permission.key), ("range_end", &permission.range_end)];
    let ends = ends.into_iter().filter(|(_, bytes)| !bytes.is_empty());
    kind.into_iter().chain(ends.map(|(name, bytes)| format!("{name}:{} ", quoted(bytes)))).collect()
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.collect::<Vec<_>>().join(" "))
}

/// Parses a revision key: the main and the sub revision, 8 bytes each, with a separator byte between them.
fn revision(bytes: &[u8]) -> Option<(u64, u64)> {
    number(bytes, 0).zip(number(bytes, 9))
}

fn number(bytes: &[u8], at: usize) -> Option<u64> {
    bytes.get(at..)?.first_chunk().copied().map(u64::from_be_bytes)
}
