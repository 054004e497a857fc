//! The versions that a member reports over gRPC and at `/version`, and version comparison.

use std::fmt;

/// The etcd server version this member reports on the wire: clients and Kubernetes gate features
/// on it, so it is plain semver without a suffix.
pub const ETCD_VERSION: &str = "3.7.1";

/// The cluster version that goes with [`ETCD_VERSION`]: minor level, patch 0.
pub const ETCD_CLUSTER_VERSION: &str = "3.7.0";

/// Before the leader has decided the cluster version.
const NOT_DECIDED: &str = "not_decided";

/// The page `/version`, the same on every port: the release this member behaves like, and the one the
/// whole cluster has agreed on.
pub fn version_page(cluster: Option<&str>) -> String {
    let cluster = cluster.unwrap_or(NOT_DECIDED);
    format!(r#"{{"etcdserver":"{ETCD_VERSION}","etcdcluster":"{cluster}","storage":"{cluster}"}}"#)
}

/// A version, as far as members have to agree on it: major and minor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    major: u64,
    minor: u64,
}

impl Version {
    /// The etcd version that this release reports.
    pub fn own() -> Self {
        Self::parse(ETCD_VERSION).expect("ETCD_VERSION is a valid version")
    }

    /// Parses `3.6.1`, optionally with a semver pre-release or build suffix, or the short form `3.6`.
    pub fn parse(text: &str) -> Option<Self> {
        let bare = text.split(['+', '-']).next()?;
        let numbers: Option<Vec<u64>> = bare.split('.').map(number).collect();
        match numbers?[..] {
            [major, minor, _] => Some(Self { major, minor }),
            [major, minor] if bare == text => Some(Self { major, minor }),
            _ => None,
        }
    }

    /// The only valid downgrade target: the previous minor version. `None` if the minor version is 0.
    pub fn below(self) -> Option<Self> {
        Some(Self { minor: self.minor.checked_sub(1)?, ..self })
    }

    /// The form `3.6`, used in Downgrade responses.
    pub fn short(self) -> String {
        format!("{}.{}", self.major, self.minor)
    }
}

impl fmt::Display for Version {
    /// `3.6.0`, as it is stored.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.0", self.major, self.minor)
    }
}

fn number(text: &str) -> Option<u64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_page_matches_etcd() {
        let expected = r#"{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}"#;
        assert_eq!(version_page(Some(ETCD_CLUSTER_VERSION)), expected);
        assert!(version_page(None).contains(r#""etcdcluster":"not_decided""#));
    }

    #[test]
    fn versions_are_read_with_or_without_a_patch_level() {
        let shown = |text| Version::parse(text).map(|version| version.to_string());
        for text in ["3.6", "3.6.0", "3.6.9", "3.6.0-rc.1", "3.6.0+build"] {
            assert_eq!(shown(text).as_deref(), Some("3.6.0"), "{text}");
        }
        for text in ["", "3", "3.6.0.0", "v3.6.0", "3.x", "3.6-rc", "-3.6", "3..6", "3.6.", "3,6"] {
            assert_eq!(shown(text), None, "{text}");
        }
    }

    #[test]
    fn previous_version_is_one_minor_version_lower() {
        let version = Version::parse("3.7.1").expect("a version");
        assert_eq!(version.below().map(Version::short).as_deref(), Some("3.6"));
        assert_eq!(Version::parse("4.0.0").and_then(Version::below), None);
        assert!(
            Version::parse("3.10.0") > Version::parse("3.9.0"),
            "versions compare numerically, not as text"
        );
    }
}
