//! `tls cluster`: the certificates and settings of a whole cluster, as one directory per host.
//!
//! A host's directory is the content of its `/etc/quorate`. It never holds a CA key or another member's key.

use std::fs::{self, DirBuilder};
use std::net::{IpAddr, Ipv6Addr};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use super::ca_directory::Files;
use super::pki::Pki;
use super::with_loopback;
use crate::commands::wrong;
use crate::model::failure::{Failure, without_errno};

/// The user that operators and the backup service authenticate as.
const ROOT: &str = "root";

/// The largest cluster that a member's `--cluster-size` accepts.
const MEMBERS_MAX: usize = 7;

/// The longest common name that X.509 allows.
const NAME_BYTES_MAX: usize = 64;

const CLIENT_PORT: u16 = 2379;
const PEER_PORT: u16 = 2380;

const PUBLIC: u32 = 0o644;
const PRIVATE: u32 = 0o600;

/// One `[NAME=]HOST` argument. Both parts are safe in file names, YAML, URLs and shell words.
#[derive(Debug)]
struct Member {
    name: String,
    host: String,
}

/// Issues all certificates, and writes `hosts/HOST/` and `root.env` in `directory`. Returns the lines to print.
///
/// # Errors
/// When a member is invalid or repeated, the directory has no peer CA, or a file cannot be written.
pub fn write(directory: &Path, words: &[String], days: u32) -> Result<Vec<String>, Failure> {
    let members = members(words)?;
    let pki = Pki::open_or_make(directory, false)?;
    if !pki.has_peer_ca() {
        return Err(Failure::Other(format!(
            "{} has one CA for clients and peers; choose a new --dir, or add a peer CA with tls \
             member --separate-peer-ca",
            directory.display()
        )));
    }
    let root = pki.issue_client(ROOT, days)?;
    let mut lines = Vec::new();
    for member in &members {
        let issued = pki.issue_member(&member.name, &with_loopback(&[&member.host]), days)?;
        let peer = issued.peer.expect("the directory has a peer CA");
        let place = directory.join("hosts").join(&member.host);
        copy_certificates(&place.join("tls"), &issued.server, &peer, &root)?;
        replace(&place.join("quorate.yaml"), member.settings(&members).as_bytes(), PUBLIC)?;
        replace(&place.join("backup.env"), backup_settings().as_bytes(), PRIVATE)?;
        lines.push(format!("{}: copy its content to /etc/quorate on that host", place.display()));
    }
    let environment = directory.join("root.env");
    replace(&environment, client_settings(&members, &root).as_bytes(), PRIVATE)?;
    lines.push(format!("{}: source it to connect as root", environment.display()));
    Ok(lines)
}

fn members(words: &[String]) -> Result<Vec<Member>, Failure> {
    if !(1..=MEMBERS_MAX).contains(&words.len()) {
        return Err(wrong(format!(
            "tls cluster requires 1 to {MEMBERS_MAX} members, each as HOST or NAME=HOST"
        )));
    }
    let mut members: Vec<Member> = Vec::new();
    for word in words {
        let member = Member::parse(word)?;
        let repeats = |other: &Member| {
            other.name.eq_ignore_ascii_case(&member.name) || other.url(0) == member.url(0)
        };
        if members.iter().any(repeats) {
            return Err(wrong(format!("{word:?} repeats the name or host of another member")));
        }
        members.push(member);
    }
    Ok(members)
}

impl Member {
    fn parse(word: &str) -> Result<Self, Failure> {
        let (name, host) = word.split_once('=').unwrap_or((word, word));
        let is_host = match host.parse::<IpAddr>() {
            Ok(address) => !address.is_unspecified(),
            Err(_) => is_dns_name(host),
        };
        if !is_host {
            return Err(wrong(format!(
                "{host:?} is not a host's DNS name or IP address; give it without a user, scheme or port"
            )));
        }
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.:".contains(letter);
        // The name is the CN of a certificate that the client port accepts, so `root` would be that user.
        let is_reserved = [ROOT, "ca"].iter().any(|taken| name.eq_ignore_ascii_case(taken));
        let fits = (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.starts_with('.');
        if is_reserved || !fits || !name.chars().all(is_plain) {
            return Err(wrong(format!(
                "{name:?} cannot be a member's name; use NAME={host}, with up to {NAME_BYTES_MAX} \
                 letters, digits and dashes, other than root and ca"
            )));
        }
        Ok(Self { name: name.to_owned(), host: host.to_owned() })
    }

    fn url(&self, port: u16) -> String {
        match self.host.parse::<Ipv6Addr>() {
            Ok(address) => format!("https://[{address}]:{port}"),
            Err(_) => format!("https://{}:{port}", self.host.to_ascii_lowercase()),
        }
    }

    /// The member's `quorate.yaml`.
    fn settings(&self, all: &[Self]) -> String {
        let listed = all.iter().map(|member| format!("{}={}", member.name, member.url(PEER_PORT)));
        format!(
            "\
# Written by quoratectl tls cluster. quorate(1) lists all settings.
name: \"{name}\"
data-dir: /var/lib/quorate
admin-socket: /var/lib/quorate/admin.sock
self-healing: true
initial-cluster: \"{cluster}\"
listen-client-urls: https://0.0.0.0:{CLIENT_PORT}
advertise-client-urls: \"{client}\"
listen-peer-urls: https://0.0.0.0:{PEER_PORT}
initial-advertise-peer-urls: \"{peer}\"
client-transport-security:
  cert-file: /etc/quorate/tls/server.pem
  key-file: /etc/quorate/tls/server.key
  trusted-ca-file: /etc/quorate/tls/ca.pem
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/quorate/tls/peer.pem
  key-file: /etc/quorate/tls/peer.key
  trusted-ca-file: /etc/quorate/tls/peer-ca.pem
  client-cert-auth: true
",
            name = self.name,
            cluster = listed.collect::<Vec<_>>().join(","),
            client = self.url(CLIENT_PORT),
            peer = self.url(PEER_PORT),
        )
    }
}

/// The environment file of `quorate-backup.service`.
fn backup_settings() -> String {
    format!(
            "\
# Written by quoratectl tls cluster. Each host backs up the cluster to its own disk. For a shared bucket, set
# STORE=s3://bucket/prefix and BACKUP_FLAGS=--only-leader, and add AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
STORE=/var/backups/quorate
BACKUP_FLAGS=
ETCDCTL_ENDPOINTS=https://127.0.0.1:{CLIENT_PORT}
ETCDCTL_CACERT=/etc/quorate/tls/ca.pem
ETCDCTL_CERT=/etc/quorate/tls/root.pem
ETCDCTL_KEY=/etc/quorate/tls/root.key
"
        )
}

/// Whether the text is a DNS name. A numeric last label is a mistyped IP address.
fn is_dns_name(text: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
    let is_label = |label: &str| {
        (1..=63).contains(&label.len()) && !label.starts_with('-') && label.chars().all(is_plain)
    };
    let last = text.rsplit('.').next().unwrap_or(text);
    text.len() <= 253 && text.split('.').all(is_label) && last.parse::<u64>().is_err()
}

/// Shell commands that point etcdctl and quoratectl to the cluster, as root.
fn client_settings(members: &[Member], root: &Files) -> String {
    let endpoints: Vec<String> = members.iter().map(|member| member.url(CLIENT_PORT)).collect();
    let settings = [
        ("ENDPOINTS", &endpoints.join(",")),
        ("CACERT", &root.ca),
        ("CERT", &root.cert),
        ("KEY", &root.key),
    ];
    let export = |(name, value): (&str, &String)| {
        format!("export ETCDCTL_{name}='{}'\n", value.replace('\'', r"'\''"))
    };
    settings.map(export).concat()
}

fn copy_certificates(to: &Path, server: &Files, peer: &Files, root: &Files) -> Result<(), Failure> {
    for (from, name, mode) in [
        (&server.ca, "ca.pem", PUBLIC),
        (&server.cert, "server.pem", PUBLIC),
        (&server.key, "server.key", PRIVATE),
        (&peer.ca, "peer-ca.pem", PUBLIC),
        (&peer.cert, "peer.pem", PUBLIC),
        (&peer.key, "peer.key", PRIVATE),
        (&root.cert, "root.pem", PUBLIC),
        (&root.key, "root.key", PRIVATE),
    ] {
        let content = fs::read(from).map_err(|error| failed("read", Path::new(from), &error))?;
        replace(&to.join(name), &content, mode)?;
    }
    Ok(())
}

/// Writes a file atomically and durably, and creates its directory with mode 0700.
fn replace(path: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    let write = || {
        DirBuilder::new().recursive(true).mode(0o700).create(linux::files::directory_of(path))?;
        linux::files::replace(path, content, linux::files::Access::Exact { mode, group: None })
    };
    write().map_err(|error| failed("write", path, &error))
}

fn failed(verb: &str, path: &Path, error: &std::io::Error) -> Failure {
    let cause = without_errno(&error.to_string());
    Failure::Other(format!("cannot {verb} {}: {cause}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::commands::tls::ca_directory::CaDirectory;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn a_host_gets_no_ca_key_and_a_second_run_keeps_the_cas() {
        let directory = tempfile::tempdir().unwrap();
        let read = |path: &str| fs::read_to_string(directory.path().join(path)).unwrap();
        let members = words("m1=a.example.com fd00::2");
        write(directory.path(), &members, 10).unwrap();
        let (ca, server) = (read("ca.pem"), read("hosts/fd00::2/tls/server.pem"));
        write(directory.path(), &members, 10).unwrap();
        assert_eq!(read("hosts/fd00::2/tls/ca.pem"), ca);
        assert_ne!(read("hosts/fd00::2/tls/server.pem"), server);
        let cluster = "m1=https://a.example.com:2380,fd00::2=https://[fd00::2]:2380";
        assert!(read("hosts/a.example.com/quorate.yaml").contains(cluster));

        let foreign = ["ca.key", "peer/ca.key", "m1.key", "peer/m1.key"].map(read);
        for entry in fs::read_dir(directory.path().join("hosts/fd00::2/tls")).unwrap() {
            let path = entry.unwrap().path();
            let content = fs::read_to_string(&path).unwrap();
            assert!(!foreign.contains(&content), "{path:?}");
            let is_private = fs::metadata(&path).unwrap().permissions().mode() & 0o077 == 0;
            assert_eq!(is_private, content.contains("PRIVATE KEY"), "{path:?}");
        }
    }

    #[test]
    fn invalid_members_are_refused_before_anything_is_written() {
        let directory = tempfile::tempdir().unwrap();
        let place = directory.path().join("tls");
        for line in [
            "",
            "a b c d e f g h",
            "a A",
            "m=a m=b",
            "m1=fd00::1 m2=fd00:0::1",
            "root=a",
            "ca",
            "=a",
            "m1=",
            "../x=a",
            "m\"1=a",
            "a,b,c",
            "root@a",
            "https://a",
            "10.0.0.1:2379",
            "10.0.0.256",
            "0.0.0.0",
        ] {
            let outcome = write(&place, &words(line), 10);
            assert!(matches!(outcome, Err(Failure::Arguments(_))), "{line}");
            assert!(!place.exists(), "{line}");
        }
    }

    #[test]
    fn a_directory_with_one_ca_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        CaDirectory::open_or_make(directory.path(), "single", crate::commands::status::now_s())
            .unwrap();
        assert!(write(directory.path(), &words("a"), 10).is_err());
        assert!(!directory.path().join("root.pem").exists());
    }
}
