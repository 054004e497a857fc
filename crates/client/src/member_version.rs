//! The Quorate versions of members, as every status output shows them.

use crate::printable::escape;

/// A longer version is cut off before it is escaped.
const REPORTED_BYTES_MAX: usize = 32;

/// The text to show for the version that a member reported; bounded, and safe in logs and terminals.
pub fn shown(reported: &str) -> String {
    escape(&reported.as_bytes()[..reported.len().min(REPORTED_BYTES_MAX)]).into_owned()
}

/// One line if the [`shown`] versions of the members differ.
///
/// The line must change no health verdict or exit code: a rolling upgrade waits for a healthy cluster after each member.
pub fn notice(versions: impl IntoIterator<Item = String>) -> Option<String> {
    let mut versions: Vec<String> = versions.into_iter().collect();
    versions.sort_unstable();
    versions.dedup();
    (versions.len() > 1).then(|| {
        format!(
            "members run different Quorate versions ({}): finish the upgrade",
            versions.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notice_names_each_version_once() {
        let expected = "members run different Quorate versions (0.6.0, 0.7.0): finish the upgrade";
        assert_eq!(notice(["0.7.0", "0.6.0", "0.7.0"].map(shown)).as_deref(), Some(expected));
        assert_eq!(notice(["0.7.0", "0.7.0"].map(shown)), None);
    }

    #[test]
    fn reported_version_is_bounded_and_escaped() {
        assert_eq!(shown("1\n\u{1b}[2J"), r"1\x0a\x1b[2J");
        let start = "9".repeat(REPORTED_BYTES_MAX - 1);
        assert_eq!(shown(&format!("{start}éé")), format!(r"{start}\xc3"));
    }
}
