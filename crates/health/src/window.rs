//! The window of support: the tools of this release manage members of the previous release and later ones.

/// The major and minor version of the previous release.
const PREVIOUS: (u32, u32) = (0, 6);

/// The previous release as messages name it. Older clusters upgrade through it.
pub const PREVIOUS_RELEASE: &str = "0.6";

/// Whether a Quorate `version` such as `0.5.0` is older than [`PREVIOUS_RELEASE`]. False for a text that does not start
/// with a version, which proves nothing.
pub fn is_outdated(version: &str) -> bool {
    let mut numbers = version.split(|character: char| !character.is_ascii_digit()).map(str::parse);
    match (numbers.next(), numbers.next()) {
        (Some(Ok(major)), Some(Ok(minor))) => (major, minor) < PREVIOUS,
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
    fn messages_name_the_release_that_is_compared() {
        assert_eq!(PREVIOUS_RELEASE, format!("{}.{}", PREVIOUS.0, PREVIOUS.1));
    }
}
