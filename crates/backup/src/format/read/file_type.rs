//! Recognizes the files of a member that can be mistaken for a backup.

/// Bytes that are looked at.
pub(super) const START_BYTES: usize = 64;

/// File signatures and their descriptions.
const STARTS: [(&[u8], &str); 2] = [
    (
        b"SQLite format 3\0",
        "the database of a Quorate member; only snapshot restore --skip-hash-check reads it",
    ),
    (
        storage::MARKER_TITLE.as_bytes(),
        "the marker of a Quorate member, which holds no data; use a file from snapshot save, or restore the \
         member's member/snap/state-*.db, with its history-* directory beside it, and --skip-hash-check",
    ),
];

/// The description of a member's file with this beginning; `None` for any other file.
pub(super) fn detect(start: &[u8]) -> Option<&'static str> {
    STARTS.iter().find(|(begins, _)| start.starts_with(begins)).map(|(_, file_type)| *file_type)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_types_are_recognized_by_their_first_bytes() {
        for (start, expected) in [
            (&b"SQLite format 3\0\x10"[..], "--skip-hash-check"),
            (b"quorate marker 1\nThis file", "holds no data"),
        ] {
            let file_type = detect(start).expect("no sample is a database");
            assert!(file_type.contains(expected), "{start:?}: {file_type}");
        }
        // A database begins with the number of its first page and its flags.
        assert_eq!(detect(b"\0\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\xed\xda\x0c\xed"), None);
    }
}
