//! Seeds: the peer URLs to which a joining member sends its join request. The seeds file may also list the names
//! that must not join.

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use raft::{RemovedNames, SeedSource};

use crate::config::{JoinSeeds, Url, read_text};

/// Maximum size of the seeds file.
const FILE_BYTES_MAX: u64 = 64 << 10;

/// Maximum number of seeds per round; the rest are ignored.
const SEEDS_MAX: usize = 64;

/// The word after `#!` that the names of removed members follow.
const REMOVED: &str = "removed";

/// Returns a source of the seeds from the flag and from the file, which is reread on every call.
///
/// A missing file or a bad line does not prevent joining, since the file may be written at any time. Each
/// distinct problem is logged once.
pub fn source(seeds: &JoinSeeds) -> SeedSource {
    let urls: Vec<String> = seeds.urls.iter().map(|url| url.as_str().to_owned()).collect();
    let file = seeds.file.clone().map(SeedsFile::new);
    Arc::new(move || {
        let mut all = urls.clone();
        all.extend(file.iter().flat_map(|file| file.read().urls));
        let mut seen = std::collections::HashSet::new();
        all.retain(|url| seen.insert(url.clone()));
        all.truncate(SEEDS_MAX);
        all
    })
}

/// Returns the removed names of the seeds file, which is reread for every join request.
pub fn removed_names(seeds: &JoinSeeds) -> Option<Arc<dyn RemovedNames>> {
    Some(Arc::new(SeedsFile::new(seeds.file.clone()?)))
}

/// What is wrong with the file of seeds now, if there is one.
pub fn complaint(seeds: &JoinSeeds) -> Option<String> {
    let path = seeds.file.as_ref()?;
    let complaint = match read_text(path, FILE_BYTES_MAX) {
        Ok(text) => parse(&text).complaint,
        Err(error) => Some(error.to_string()),
    };
    complaint.map(|reason| format!("seeds file {}: {reason}", path.display()))
}

#[derive(Debug)]
struct SeedsFile {
    path: PathBuf,
    /// The last problem logged.
    complaint: Mutex<Option<String>>,
}

impl SeedsFile {
    fn new(path: PathBuf) -> Self {
        Self { path, complaint: Mutex::new(None) }
    }

    fn read(&self) -> Content {
        let content = match read_text(&self.path, FILE_BYTES_MAX) {
            Ok(text) => parse(&text),
            Err(error) => Content { complaint: Some(error.to_string()), ..Content::default() },
        };
        let (mut known, complaint) = (self.complaint.lock(), content.complaint.clone());
        if let Some(reason) = complaint.as_ref().filter(|reason| known.as_ref() != Some(reason)) {
            tracing::warn!(path = %self.path.display(), reason, "the seeds file is unreadable or has an invalid line");
        }
        *known = complaint;
        content
    }
}

impl RemovedNames for SeedsFile {
    /// An unreadable file refuses no name: it must not keep a member with a lost disk out.
    fn contains(&self, name: &str) -> bool {
        self.read().removed.iter().any(|removed| removed == name)
    }
}

/// What a seeds file says.
#[derive(Debug, Default, PartialEq, Eq)]
struct Content {
    urls: Vec<String>,
    /// The names that must not join.
    removed: Vec<String>,
    /// The error for the first invalid line.
    complaint: Option<String>,
}

/// Parses peer URLs and `#!removed` with names. Any other `#` starts a comment.
fn parse(text: &str) -> Content {
    let mut content = Content::default();
    // Old editors end lines with a carriage return alone.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    for (number, line) in (1..).zip(text.lines()) {
        let mut complain = |reason: String| {
            content.complaint.get_or_insert_with(|| format!("line {number}: {reason}"));
        };
        let mut parts = line.split('#');
        for word in words(parts.next().unwrap_or_default()) {
            match Url::parse(word) {
                Ok(url) => content.urls.push(url.as_str().to_owned()),
                Err(reason) => complain(reason.to_string()),
            }
        }
        let comment = parts.next().unwrap_or_default();
        let Some(directive) = comment.trim_start().strip_prefix('!') else { continue };
        let names = names_after_removed(directive);
        if names.is_empty() {
            complain(format!("expected #!{REMOVED} NAME"));
        }
        content.removed.extend(names);
    }
    content
}

/// The names in what follows `#!`; none unless its first word is [`REMOVED`].
fn names_after_removed(directive: &str) -> Vec<String> {
    let split = directive.trim_start().split_once([':', '=', ' ', '\t']);
    match split {
        Some((word, names)) if word.eq_ignore_ascii_case(REMOVED) => {
            words(names).map(str::to_owned).collect()
        }
        _ => Vec::new(),
    }
}

/// The words between commas, semicolons and whitespace, without quotes.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split([',', ';']).flat_map(str::split_whitespace);
    words.map(|word| word.trim_matches(['"', '\''])).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_line_does_not_hide_the_good_ones() {
        let Content { urls, complaint, .. } =
            parse("# seeds\nhttp://a:1\n\n  http://b:2  \nb:3\nhttps://c:4\nunix://d\n");
        assert_eq!(urls, ["http://a:1", "http://b:2", "https://c:4", "unix://d"]);
        let reason = "a URL starts with http://, https://, unix:// or unixs://: b:3";
        assert_eq!(complaint, Some(format!("line 5: {reason}")));
    }

    #[test]
    fn seeds_are_parsed_regardless_of_file_formatting() {
        for text in [
            "http://a:1\r\nhttp://b:2",
            "http://a:1\rhttp://b:2\r",
            "http://a:1,http://b:2",
            "\"http://a:1\";\"http://b:2\"\r\n",
            "\tHTTP://a:1  # the first\nhttp://b:2;\n",
        ] {
            let expected = ["http://a:1", "http://b:2"].map(str::to_owned).to_vec();
            assert_eq!(parse(text), Content { urls: expected, ..Content::default() }, "{text:?}");
        }
    }

    #[test]
    fn a_file_with_a_byte_order_mark_or_in_utf_16_is_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("seeds");
        let marked = "\u{feff}http://a:1\n";
        let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [marked.as_bytes(), &wide] {
            std::fs::write(&path, bytes).unwrap();
            let seeds = source(&JoinSeeds { urls: Vec::new(), file: Some(path.clone()) });
            assert_eq!(seeds(), ["http://a:1"]);
        }
    }

    #[test]
    fn the_file_is_read_again_for_every_attempt() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("seeds");
        let urls = Url::parse_list("http://flag:1").unwrap();
        let seeds = source(&JoinSeeds { urls, file: Some(path.clone()) });
        assert_eq!(seeds(), ["http://flag:1"], "no file yet");
        std::fs::write(&path, "http://a:1\nhttp://flag:1\n").unwrap();
        assert_eq!(seeds(), ["http://flag:1", "http://a:1"]);
        std::fs::write(&path, "http://b:1\n").unwrap();
        assert_eq!(seeds(), ["http://flag:1", "http://b:1"]);
        std::fs::write(&path, "x".repeat(FILE_BYTES_MAX as usize + 1)).unwrap();
        assert_eq!(seeds(), ["http://flag:1"]);
    }

    #[test]
    fn removed_names_are_reread_and_are_no_seeds() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("seeds");
        let names =
            removed_names(&JoinSeeds { urls: Vec::new(), file: Some(path.clone()) }).unwrap();
        assert!(!names.contains("etcd-1"), "no file yet");
        let text = "http://a:1\n#!removed etcd-1\r\n# removed etcd-2\n#!removed etcd-30\n";
        std::fs::write(&path, text).unwrap();
        assert!(names.contains("etcd-1") && !names.contains("etcd-2") && !names.contains("etcd-3"));
        let Content { urls, complaint, .. } = parse(text);
        assert_eq!((urls, complaint), (vec!["http://a:1".to_owned()], None));
    }

    #[test]
    fn removed_line_is_read_as_people_type_it_or_is_reported() {
        for line in [
            "#!removed m2  # sold in March",
            "#!removed m3, m2",
            "#!removed \"m2\"",
            "#!removed: m2",
            "#! removed m2",
            "# !removed\tm2",
            "#!REMOVED m2",
            "http://a:1 #!removed m2",
        ] {
            let Content { removed, complaint, .. } = parse(line);
            assert_eq!(
                (removed.last().map(String::as_str), complaint),
                (Some("m2"), None),
                "{line}"
            );
        }
        for line in ["#!removed", "#!remove m2", "#!removedm2"] {
            assert_eq!(parse(line).complaint.as_deref(), Some("line 1: expected #!removed NAME"));
        }
    }

    #[test]
    fn one_round_contacts_a_bounded_number_of_seeds() {
        let urls = (1..=200).map(|port| Url::parse(&format!("http://a:{port}")).unwrap()).collect();
        assert_eq!(source(&JoinSeeds { urls, file: None })().len(), SEEDS_MAX);
    }
}
