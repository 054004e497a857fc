//! A unit's account and directories, as systemd-sysusers and systemd-tmpfiles configuration.

use std::path::{Path, PathBuf};

use crate::model::paths::Paths;

/// The account that all members of a machine run under.
pub const ACCOUNT: &str = "quorate";

/// The account, for `systemd-sysusers`.
pub fn account() -> &'static str {
    "# Written by the charm.\nu quorate - \"Quorate key-value store\" /var/lib/quorate\n"
}

/// `systemd-tmpfiles` entries for a unit's directories other than data. Also applied at every boot.
pub fn settings(paths: &Paths) -> String {
    text([
        ("d", paths.settings(), "0750 root quorate"),
        ("d", paths.certificates(), "0750 root quorate"),
        ("z", paths.member_pem(), "0640 root quorate"),
        ("z", paths.server_pem(), "0640 root quorate"),
        ("z", paths.trust_pem(), "0640 root quorate"),
        ("z", paths.client_trust_pem(), "0640 root quorate"),
        ("z", paths.client_crl(), "0640 root quorate"),
        ("z", paths.member_env(), "0640 root quorate"),
        ("z", paths.bootstrap_env(), "0640 root quorate"),
        ("z", paths.join_password(), "0640 root quorate"),
        ("z", paths.seeds(), "0640 root quorate"),
    ])
}

/// `systemd-tmpfiles` entries for the data directory. Never applied at boot, because storage may be mounted later and
/// an empty directory would be mistaken for it.
pub fn data(data_dir: &Path) -> String {
    text([
        ("d", data_dir.to_owned(), "0700 quorate quorate"),
        ("Z", data_dir.to_owned(), "- quorate quorate"),
    ])
}

/// Formats one line per entry: type, path, and mode with user and group.
fn text<const N: usize>(lines: [(&str, PathBuf, &str); N]) -> String {
    let line = |(kind, path, owner): (&str, PathBuf, &str)| {
        format!("{kind} {} {owner} -\n", path.display())
    };
    let head = "# Written by the charm. Folders of one unit.\n".to_owned();
    lines.into_iter().fold(head, |text, one| text + &line(one))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Storage may be mounted there later.
    #[test]
    fn data_directory_is_not_created_at_boot() {
        let paths = Paths::new("/", "/charm", "etcd-0");
        assert!(!settings(&paths).contains("/var/lib"));
        let data = data(Path::new("/data/0/quorate"));
        assert!(data.contains("\nd /data/0/quorate 0700 quorate quorate -\n"), "{data}");
    }
}
