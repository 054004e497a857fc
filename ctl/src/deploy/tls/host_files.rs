//! The content of a host's `/etc/quorate`, for `tls cluster` and `cluster up`.
//!
//! A host never holds a CA key, root's key or another member's key.

use std::collections::BTreeMap;
use std::path::Path;

use serde_yaml::{Mapping, Value};

use super::ca_directory::Files;
use super::files::{self, PRIVATE};
use super::member::{CLIENT_PORT, Member, PEER_PORT};
use super::pki::BACKUP_COMMON_NAME;
use crate::model::failure::Failure;

/// The backup store on each host's own disk.
pub const LOCAL_STORE: &str = "/var/backups/quorate";

/// Precedes [`RELOCATION`]. fish can read the exports, and only in fish are the two strings equal.
const UNLESS_FISH: &str = r#"
# If this directory has been moved or copied, use the files beside this one. The test skips that in fish.
test '\\' = "\\" || eval "#;

/// bash and zsh know which file they read. Other shells try the original place, then `./tls`.
const RELOCATION: &str = r#"
for quorate_env in "${BASH_SOURCE:-$0}" "${ETCDCTL_CACERT%/*}/root.env" tls/root.env; do
    quorate_env=$(realpath -e -- "$quorate_env" 2>/dev/null) || continue
    if [ "${quorate_env##*/}" = root.env ] && [ -f "${quorate_env%/*}/root.key" ]; then
        ETCDCTL_CACERT=${quorate_env%/*}/ca.pem
        ETCDCTL_CERT=${quorate_env%/*}/root.pem
        ETCDCTL_KEY=${quorate_env%/*}/root.key
        break
    fi
done
unset quorate_env
"#;

/// Contents by path below `/etc/quorate`.
pub type HostFiles = BTreeMap<&'static str, String>;

/// Variables of an environment file.
pub type Variables = BTreeMap<String, String>;

/// The settings of a member in a cluster of `size` members. They do not say how the cluster begins.
pub fn settings(member: &Member, size: usize) -> Mapping {
    let tls = |name: &str, ca: &str| {
        Value::Mapping(mapping([
            ("cert-file", format!("/etc/quorate/tls/{name}.pem").into()),
            ("key-file", format!("/etc/quorate/tls/{name}.key").into()),
            ("trusted-ca-file", format!("/etc/quorate/tls/{ca}.pem").into()),
            ("client-cert-auth", true.into()),
        ]))
    };
    mapping([
        ("name", member.name.as_str().into()),
        ("data-dir", "/var/lib/quorate".into()),
        ("admin-socket", "/var/lib/quorate/admin.sock".into()),
        ("self-healing", true.into()),
        ("cluster-size", size.into()),
        ("join-seeds-file", "/etc/quorate/seeds".into()),
        ("listen-client-urls", format!("https://0.0.0.0:{CLIENT_PORT}").into()),
        ("advertise-client-urls", member.url(CLIENT_PORT).into()),
        ("listen-peer-urls", format!("https://0.0.0.0:{PEER_PORT}").into()),
        ("initial-advertise-peer-urls", member.url(PEER_PORT).into()),
        ("client-transport-security", tls("server", "ca")),
        ("peer-transport-security", tls("peer", "peer-ca")),
        ("client-crl-file", "/etc/quorate/tls/crl.pem".into()),
        ("peer-crl-file", "/etc/quorate/tls/peer-crl.pem".into()),
        ("backup-cert-cn", BACKUP_COMMON_NAME.into()),
        ("auto-compaction-retention", "1h".into()),
        ("audit-log", "/var/log/quorate/audit.log".into()),
    ])
}

fn mapping<const N: usize>(entries: [(&str, Value); N]) -> Mapping {
    entries.into_iter().map(|(key, value)| (key.into(), value)).collect()
}

/// Parses a settings file as a member does: keys in any letter case, and the last of repeated keys.
///
/// # Errors
/// When the text is not a YAML mapping.
pub fn parse_settings(text: &str) -> Result<Mapping, serde_yaml::Error> {
    let settings: BTreeMap<String, Value> = serde_yaml::from_str(text)?;
    Ok(settings.into_iter().map(|(key, value)| (key.to_lowercase().into(), value)).collect())
}

/// The text of a settings file.
pub fn yaml(value: &impl serde::Serialize) -> String {
    serde_yaml::to_string(value).expect("settings are plain YAML")
}

/// The value of `initial-cluster`.
pub fn initial_cluster(members: &[Member]) -> String {
    let listed = members.iter().map(|member| format!("{}={}", member.name, member.url(PEER_PORT)));
    listed.collect::<Vec<_>>().join(",")
}

/// The file `seeds`, which a member rereads whenever it has to join.
pub fn seeds(own: &Member, all: &[Member]) -> String {
    let others = all.iter().filter(|other| !other.has_address_of(own));
    others.map(|other| other.url(PEER_PORT) + "\n").collect()
}

/// The variables of `quorate-backup.service`.
pub fn backup_variables(store: &str, flags: &[String]) -> Variables {
    let variables = [
        ("STORE", store.to_owned()),
        ("BACKUP_FLAGS", flags.join(" ")),
        ("ETCDCTL_ENDPOINTS", format!("https://127.0.0.1:{CLIENT_PORT}")),
        ("ETCDCTL_CACERT", "/etc/quorate/tls/ca.pem".to_owned()),
        ("ETCDCTL_CERT", "/etc/quorate/tls/backup.pem".to_owned()),
        ("ETCDCTL_KEY", "/etc/quorate/tls/backup.key".to_owned()),
    ];
    variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// The text of an environment file for systemd.
pub fn environment_file(variables: &Variables) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:+=@,".contains(letter);
    let line = |(name, value): (&String, &String)| {
        if value.chars().all(is_plain) {
            format!("{name}={value}\n")
        } else {
            format!("{name}=\"{}\"\n", value.replace('\\', r"\\").replace('"', "\\\""))
        }
    };
    variables.iter().map(line).collect()
}

/// Writes `root.env`: shell commands that point etcdctl and quoratectl to the cluster, as root.
///
/// # Errors
/// When the file cannot be written.
pub fn write_root_environment(
    path: &Path,
    members: &[Member],
    root: &Files,
) -> Result<(), Failure> {
    let endpoints: Vec<String> = members.iter().map(|member| member.url(CLIENT_PORT)).collect();
    let settings = [
        ("ENDPOINTS", &endpoints.join(",")),
        ("CACERT", &root.ca),
        ("CERT", &root.cert),
        ("KEY", &root.key),
    ];
    let export =
        |(name, value): (&str, &String)| format!("export ETCDCTL_{name}={}\n", shell_word(value));
    let text =
        format!("{}{UNLESS_FISH}{}\n", settings.map(export).concat(), shell_word(RELOCATION));
    if files::read_if_present(path)?.is_some_and(|present| present == text) {
        Ok(())
    } else {
        files::replace(path, &text, PRIVATE)
    }
}

/// Quotes any text as one word for a POSIX shell.
pub fn shell_word(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
