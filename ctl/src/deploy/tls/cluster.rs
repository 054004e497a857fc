//! `tls cluster`: the certificates and settings of a whole cluster, as one directory per host.
//!
//! A host's directory is the content of its `/etc/quorate`. Its `quorate.yaml` and `backup.env` belong to the operator
//! once they exist: a later run changes only the lines that follow from the list of members.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use serde_yaml::Value;

use super::ca_directory::Files;
use super::files::{self, PRIVATE, PUBLIC};
use super::host_certificates::{HostRequest, Renewal};
use super::host_files::{self, LOCAL_STORE, yaml};
use super::member::{self, Member};
use super::pki::{Pki, ROOT};
use crate::model::failure::Failure;

const SETTINGS_FILE: &str = "quorate.yaml";
const BACKUP_FILE: &str = "backup.env";

const SETTINGS_HEADER: &str =
    "# Written by quoratectl tls cluster, which keeps your edits. quorate(1) lists all settings.\n";

const BACKUP_HEADER: &str = "\
# Written by quoratectl tls cluster, which keeps your edits. Each host backs up the cluster to its own disk. For a shared
# bucket, set STORE=s3://bucket/prefix and BACKUP_FLAGS=--only-leader, and add AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
";

/// The settings that a new host does not take over from another host.
const ADDRESS_KEYS: [&str; 2] = ["advertise-client-urls", "initial-advertise-peer-urls"];

/// Issues all certificates, and writes `hosts/HOST/` and `root.env` in `directory`. Returns the lines to print.
///
/// # Errors
/// When a member is invalid or repeated, the directory has no peer CA, or a file cannot be written.
pub fn write(directory: &Path, words: &[String], days: u32) -> Result<Vec<String>, Failure> {
    let members: Vec<Member> =
        words.iter().map(|word| Member::parse(word)).collect::<Result<_, _>>()?;
    member::check_list(&members)?;
    let pki = Pki::open_or_make(directory, false)?;
    pki.peers()?;
    let root = pki.issue_client(ROOT, days)?;
    let place = |member: &Member| directory.join("hosts").join(&member.address);
    let template = members.iter().map(place).find(|place| place.join(SETTINGS_FILE).exists());
    let mut lines = Vec::new();
    for member in &members {
        let host = HostDirectory { place: place(member), template: template.as_deref() };
        pki.issue_host(&HostRequest::new(member, days, Renewal::Always))?;
        for (name, content) in pki.host_files(member)? {
            let mode = if name.ends_with(".key") { PRIVATE } else { PUBLIC };
            files::replace(&host.place.join(name), &content, mode)?;
        }
        files::replace(&host.place.join("seeds"), &host_files::seeds(member, &members), PUBLIC)?;
        lines.push(format!(
            "{}: copy its content to /etc/quorate on that host",
            host.place.display()
        ));
        let notes = [host.write_settings(member, &members)?, host.write_backup_settings(&root)?];
        lines.extend(notes.concat().iter().map(|note| format!("  {note}")));
    }
    let environment = directory.join("root.env");
    host_files::write_root_environment(&environment, &members, &root)?;
    lines.push(format!("{}: source it to connect as root", environment.display()));
    Ok(lines)
}

struct HostDirectory<'a> {
    place: PathBuf,
    /// The directory of the first host that existed before this run. A new host starts with its edits.
    template: Option<&'a Path>,
}

impl HostDirectory<'_> {
    /// Returns notes for the operator.
    fn write_settings(&self, member: &Member, all: &[Member]) -> Result<Vec<String>, Failure> {
        let mut wanted = host_files::settings(member, all.len());
        wanted.insert("initial-cluster".into(), host_files::initial_cluster(all).into());
        // Members that have lost all data directories then wait instead of bootstrapping an empty cluster.
        wanted.insert("restore-from".into(), LOCAL_STORE.into());
        wanted.insert("restore-from-optional".into(), true.into());
        let is_at = |is_family: fn(&IpAddr) -> bool| {
            all.iter().all(|member| member.address.parse::<IpAddr>().is_ok_and(|ip| is_family(&ip)))
        };
        if is_at(IpAddr::is_ipv4) || is_at(IpAddr::is_ipv6) {
            // Peers accept only the address in the certificate, which may be a secondary address of the host.
            wanted.insert("experimental-set-member-localaddr".into(), true.into());
        }
        let path = self.place.join(SETTINGS_FILE);
        let Some(source) = self.source(SETTINGS_FILE) else {
            let text = SETTINGS_HEADER.to_owned() + &yaml(&wanted);
            return files::replace(&path, &text, PUBLIC).map(|()| Vec::new());
        };
        let mut text = files::read(&source)?;
        let present = host_files::parse_settings(&text)
            .map_err(|error| Failure::Other(format!("{}: {error}", source.display())))?;
        let listed = present.get("initial-cluster").and_then(Value::as_str);
        let listed = listed.map(|list| Value::from(list.split(',').count()));
        let mut keys = vec!["name", "initial-cluster"];
        if present.get("cluster-size") == listed.as_ref() {
            keys.push("cluster-size");
        }
        if source != path {
            keys.extend(ADDRESS_KEYS);
        }
        keys.retain(|key| present.get(key).is_some_and(|value| *value != wanted[key]));
        for key in &keys {
            text = with_setting(&text, key, &wanted[key]).ok_or_else(|| {
                let file = source.display();
                Failure::Other(format!(
                    "cannot update {key} in {file}; start its line with \"{key}:\""
                ))
            })?;
        }
        files::replace(&path, &text, PUBLIC)?;

        let mut notes = Vec::new();
        if source != path {
            notes.push(format!("its settings are those of {}, with your edits", source.display()));
        } else if !keys.is_empty() {
            notes.push(format!("{} changed: restart that member", keys.join(" and ")));
        }
        let lacking: Vec<&str> = wanted.keys().filter_map(Value::as_str).collect();
        let lacking: Vec<&str> =
            lacking.into_iter().filter(|key| !text.contains(&format!("{key}:"))).collect();
        if !lacking.is_empty() {
            notes.push(format!("{SETTINGS_FILE} lacks the recommended {}", lacking.join(", ")));
        }
        Ok(notes)
    }

    /// Returns notes for the operator.
    fn write_backup_settings(&self, root: &Files) -> Result<Vec<String>, Failure> {
        let variables = host_files::backup_variables(LOCAL_STORE, &[]);
        let text = match self.source(BACKUP_FILE) {
            Some(source) => files::read(&source)?,
            None => BACKUP_HEADER.to_owned() + &host_files::environment_file(&variables),
        };
        files::replace(&self.place.join(BACKUP_FILE), &text, PRIVATE)?;
        let (cert, key) = (self.place.join("tls/root.pem"), self.place.join("tls/root.key"));
        if !text.contains("tls/root.key") {
            return files::remove(&key).and(files::remove(&cert)).map(|()| Vec::new());
        }
        files::replace(&cert, &files::read(Path::new(&root.cert))?, PUBLIC)?;
        files::replace(&key, &files::read(Path::new(&root.key))?, PRIVATE)?;
        Ok(vec![format!(
            "it holds root's key, because {BACKUP_FILE} uses it; set backup-cert-cn: quorate-backup, and use \
             backup.pem and backup.key instead"
        )])
    }

    /// This host's file, or else the template's.
    fn source(&self, name: &str) -> Option<PathBuf> {
        let places = std::iter::once(self.place.as_path()).chain(self.template);
        places.map(|place| place.join(name)).find(|path| path.exists())
    }
}

/// Replaces the value of a top-level key, which may span lines, and keeps all other text.
fn with_setting(text: &str, key: &str, value: &Value) -> Option<String> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let has_key =
        |line: &&str| line.strip_prefix(key).is_some_and(|rest| rest.trim_start().starts_with(':'));
    let first = lines.iter().rposition(has_key)?;
    let continued = lines[first + 1..].iter().take_while(|line| line.starts_with([' ', '-']));
    let end = first + 1 + continued.count();
    Some(format!("{}{key}: {}{}", lines[..first].concat(), yaml(value), lines[end..].concat()))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::deploy::tls::ca_directory::CaDirectory;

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

        let foreign =
            ["ca.key", "peer/ca.key", "root.key", "m1.key", "peer/m1.key", "m1.backup.key"]
                .map(read);
        for entry in fs::read_dir(directory.path().join("hosts/fd00::2/tls")).unwrap() {
            let path = entry.unwrap().path();
            let content = fs::read_to_string(&path).unwrap();
            assert!(!foreign.contains(&content), "{path:?}");
            let is_private = fs::metadata(&path).unwrap().permissions().mode() & 0o077 == 0;
            assert_eq!(is_private, content.contains("PRIVATE KEY"), "{path:?}");
        }
    }

    #[test]
    fn edits_stay_and_reach_a_new_host() {
        let directory = tempfile::tempdir().unwrap();
        let path = |host: &str, file: &str| directory.path().join("hosts").join(host).join(file);
        let read = |host, file| fs::read_to_string(path(host, file)).unwrap();
        write(directory.path(), &words("a b c"), 10).unwrap();
        let edited = read("a", "quorate.yaml").replace("audit-log:", "#audit-log:");
        fs::write(path("a", "quorate.yaml"), edited + "log-level: info\n# Why.\nlog-level: warn\n")
            .unwrap();
        let backups = read("a", "backup.env").replace("FLAGS=", "FLAGS=--encrypt-to key");
        fs::write(path("a", "backup.env"), &backups).unwrap();

        write(directory.path(), &words("a b c m4=d"), 10).unwrap();
        for (host, name) in [("a", "a"), ("d", "m4")] {
            let text = read(host, "quorate.yaml");
            assert!(text.contains("#audit-log") && text.ends_with("# Why.\nlog-level: warn\n"));
            let settings = host_files::parse_settings(&text).unwrap();
            assert_eq!(settings["name"], name);
            assert_eq!(settings["advertise-client-urls"], format!("https://{host}:2379"));
            assert_eq!(settings["cluster-size"], 4);
            assert!(settings["initial-cluster"].as_str().unwrap().ends_with("m4=https://d:2380"));
            assert_eq!(read(host, "backup.env"), backups);
        }
        assert!(!read("b", "quorate.yaml").contains("log-level"));
    }

    /// Earlier releases wrote a `backup.env` that uses root's certificate.
    #[test]
    fn backups_that_run_as_root_still_get_a_renewed_certificate() {
        let directory = tempfile::tempdir().unwrap();
        let host = directory.path().join("hosts/a");
        files::replace(&host.join("backup.env"), "ETCDCTL_KEY=/etc/quorate/tls/root.key", PRIVATE)
            .unwrap();
        let lines = write(directory.path(), &words("a"), 10).unwrap().join("\n");
        let key = |path: &Path| fs::read(path.join("root.key")).unwrap();
        assert_eq!(key(&host.join("tls")), key(directory.path()));
        assert!(lines.contains("holds root's key"), "{lines}");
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
        CaDirectory::open_or_make(directory.path(), "single", crate::process::now_s()).unwrap();
        assert!(write(directory.path(), &words("a"), 10).is_err());
        assert!(!directory.path().join("root.pem").exists());
    }

    #[test]
    fn root_environment_follows_its_directory() {
        let directory = tempfile::tempdir().unwrap();
        let top = directory.path().canonicalize().unwrap();
        write(&top.join("old/tls"), &words("a"), 10).unwrap();
        let new = top.join("it's new");
        fs::rename(top.join("old"), &new).unwrap();
        for (shell, place, file) in
            [("bash", &top, "./it's new/tls/root.env"), ("sh", &new, "./tls/root.env")]
        {
            let mut command = std::process::Command::new(shell);
            command.args(["-euc", r#". "$1"; printenv ETCDCTL_KEY"#, shell, file]);
            let key = String::from_utf8(command.current_dir(place).output().unwrap().stdout);
            assert_eq!(Path::new(key.unwrap().trim_end()), new.join("tls/root.key"), "{shell}");
        }
    }
}
