//! The window of support: the tools of this release manage members of the previous release and later ones.

/// The major and minor version of the previous release.
const PREVIOUS: (u32, u32) = (0, 6);

/// The first release that reads database format 5, which keeps the key versions in `history-<n>` beside `state-<n>.db`.
const HISTORY_FILES_SINCE: (u32, u32) = (0, 7);

/// The previous release as messages name it. Older clusters upgrade through it.
pub const PREVIOUS_RELEASE: &str = "0.6";

/// Whether a Quorate `version` such as `0.5.0` is older than [`PREVIOUS_RELEASE`]. False for a text that does not start
/// with a version, which proves nothing.
pub fn is_outdated(version: &str) -> bool {
    is_before(version, PREVIOUS)
}

/// Whether Quorate `version` refuses a database that [has history files](has_history_files). The deployers decide this
/// from the version, because `quorate check` of those releases does not read the database's format.
pub fn predates_history_files(version: &str) -> bool {
    is_before(version, HISTORY_FILES_SINCE)
}

/// Whether the newest database among these entries of `member/snap` has history files. False after a conversion until
/// the member's first write, because the old database is still there under a higher number.
pub fn has_history_files(names: &[&str]) -> bool {
    let numbers = names.iter().filter_map(|name| name.strip_prefix("state-")?.strip_suffix(".db"));
    // The numbers are padded with zeros, so they sort as text.
    let Some(newest) = numbers.max() else { return false };
    names.iter().any(|name| name.strip_prefix("history-") == Some(newest))
}

fn is_before(version: &str, release: (u32, u32)) -> bool {
    let mut numbers = version.split(|character: char| !character.is_ascii_digit()).map(str::parse);
    match (numbers.next(), numbers.next()) {
        (Some(Ok(major)), Some(Ok(minor))) => (major, minor) < release,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_versions_before_the_previous_release_are_outdated() {
        for version in ["0.1.0", "0.3 or older", "0.5.9-1"] {
            assert!(is_outdated(version), "{version}");
        }
        for version in ["0.6.0", "0.10.0", "1.0.0", "", "unknown", env!("CARGO_PKG_VERSION")] {
            assert!(!is_outdated(version), "{version}");
        }
    }

    #[test]
    fn previous_release_reads_a_converted_directory_only_while_the_old_database_is_there() {
        assert!(predates_history_files("0.6.0-1"));
        assert!(!predates_history_files(env!("CARGO_PKG_VERSION")));
        let converted = ["db", "history-00000000", "state-00000000.db", "state-00000003.db"];
        assert!(!has_history_files(&converted));
        assert!(has_history_files(&converted[..3]));
        assert!(has_history_files(&["history-00000002", "state-00000002.db"]));
        assert!(!has_history_files(&["history-00000000", "state-00000003.db"]), "rolled back");
        assert!(!has_history_files(&[]));
    }

    #[test]
    fn messages_name_the_release_that_is_compared() {
        assert_eq!(PREVIOUS_RELEASE, format!("{}.{}", PREVIOUS.0, PREVIOUS.1));
    }
}
