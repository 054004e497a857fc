//! Identifies a file that was mistaken for a backup from its first bytes.

/// Bytes that are looked at.
pub(super) const START_BYTES: usize = 64;

/// File signatures and their descriptions, most specific first.
const STARTS: [(&[u8], &str); 11] = [
    (b"\x1f\x8b", "a gzip archive; unpack it first (gunzip)"),
    (b"\x28\xb5\x2f\xfd", "a zstd archive; unpack it first (unzstd)"),
    (b"\xfd7zXZ", "an xz archive; unpack it first (unxz)"),
    (b"BZh", "a bzip2 archive; unpack it first (bunzip2)"),
    (b"PK\x03\x04", "a zip archive; unpack it first"),
    (
        b"SQLite format 3\0",
        "the database of a Quorate member; only snapshot restore --skip-hash-check reads it",
    ),
    (
        storage::MARKER_TITLE.as_bytes(),
        "the marker of a Quorate member, which holds no data; use a file from snapshot save, or restore the \
         member's member/snap/state-*.db with --skip-hash-check",
    ),
    (b"\x7fELF", "an executable"),
    (b"{", "JSON; decode and concatenate the blobs in the responses of /v3/maintenance/snapshot"),
    (b"<", "a web page; check how it was downloaded"),
    (b"-----BEGIN", "a certificate or a key"),
];

/// What a file with this beginning looks like; `None` when it may be a database.
pub(super) fn detect(start: &[u8]) -> Option<&'static str> {
    if start.is_empty() {
        return Some("an empty file");
    }
    let known = STARTS.iter().find(|(begins, _)| start.starts_with(begins));
    if let Some((_, file_type)) = known {
        return Some(file_type);
    }
    if start.iter().all(|byte| *byte == 0) {
        return Some("a file of zeros; use another copy");
    }
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    start.iter().all(is_text).then_some("a text file")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_types_are_recognized_by_their_first_bytes() {
        for (start, expected) in [
            (&b""[..], "an empty file"),
            (b"\x1f\x8b\x08\0\0", "gzip"),
            (b"{\"result\":{", "JSON"),
            (b"name: m1\ndata-dir: x\n", "a text file"),
            (b"quorate marker 1\nThis file", "holds no data"),
            (&[0; START_BYTES], "zeros"),
        ] {
            let file_type = detect(start).expect("no sample is a database");
            assert!(file_type.contains(expected), "{start:?}: {file_type}");
        }
        // A database begins with the number of its first page and its flags.
        assert_eq!(detect(b"\0\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\xed\xda\x0c\xed"), None);
    }
}
