//! Detects traces of v2 keys in etcd's data, as `etcdutl check v2store` does.

use std::fs;
use std::io;
use std::path::Path;

use prost::Message;

/// The prefix of user keys in etcd's v2 store, which also holds the membership.
const KEYS: &str = "/1/";
/// The same prefix as it appears in a snapshot's JSON.
const KEYS_IN_JSON: &[u8] = br#""/1/"#;

/// The suffix of snapshot files. Only the newest file is checked.
const SUFFIX: &str = ".snap";

/// A command of the v2 API.
#[derive(Clone, PartialEq, Message)]
struct Request {
    #[prost(string, tag = "2")]
    method: String,
    #[prost(string, tag = "3")]
    path: String,
}

/// Whether an entry's data writes a v2 user key.
pub(super) fn is_write(data: &[u8]) -> bool {
    // v3 requests have nested messages in these string fields, so most of them fail to decode.
    let Ok(request) = Request::decode(data) else { return false };
    ["PUT", "POST"].contains(&&*request.method) && request.path.starts_with(KEYS)
}

/// Whether the newest snapshot contains v2 user keys.
pub(super) fn snapshot_has_keys(snapshots: &Path) -> io::Result<bool> {
    let mut names = Vec::new();
    for entry in fs::read_dir(snapshots)? {
        let path = entry?.path();
        if path.to_string_lossy().ends_with(SUFFIX) {
            names.push(path);
        }
    }
    let Some(newest) = names.into_iter().max() else { return Ok(false) };
    let bytes = read_snapshot(&newest)?;
    Ok(bytes.windows(KEYS_IN_JSON.len()).any(|window| window == KEYS_IN_JSON))
}

/// Reads a `.snap` file of etcd.
pub(super) fn read_snapshot(path: &Path) -> io::Result<Vec<u8>> {
    /// The file is one protobuf message, which holds the whole v2 store.
    const BYTES_MAX: u64 = 4 << 30;
    bounded::check_regular_file(path, BYTES_MAX)?;
    bounded::read_file(path, BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_writes_to_v2_user_keys_are_detected() {
        let request = |method: &str, path: &str| {
            Request { method: method.to_owned(), path: path.to_owned() }.encode_to_vec()
        };
        assert!(is_write(&request("PUT", "/1/greeting")));
        for other in [request("PUT", "/0/members/7/attributes"), request("GET", "/1/greeting")] {
            assert!(!is_write(&other));
        }
        assert!(!is_write(b"\x22\x05\x0a\x03/1/"), "a put of the v3 API");
    }

    #[test]
    fn v2_keys_are_detected_in_the_newest_snapshot() {
        let place = tempfile::tempdir().expect("a directory");
        assert!(!snapshot_has_keys(place.path()).expect("readable"));
        fs::write(place.path().join("1-1.snap"), r#"{"Path":"/1/a"}"#).expect("written");
        assert!(snapshot_has_keys(place.path()).expect("readable"));
        fs::write(place.path().join("1-2.snap"), r#"{"Path":"/1","Children":{}}"#)
            .expect("written");
        assert!(!snapshot_has_keys(place.path()).expect("readable"));
    }
}
