//! `package-client-credentials`: an archive with the TLS files that an operator needs to connect from another machine.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use hooks::Unit;
use hooks::model::credentials::{ActiveCertificate, CredentialStore, OPERATOR};
use hooks::model::paths::CLIENT_ARCHIVE;
use hooks::model::pem::fingerprint;
use juju::Parameters;
use tar::{Builder, Header};

use crate::outcome::{Failure, Outcome, results, status};

/// Name of the directory inside the archive.
const FOLDER: &str = "etcd_credentials";

const READ_ME: &str = "Credentials for a client of the store. client.key is private.\n\n\
                       source client.env\n\
                       etcdctl endpoint health\n";

/// Mode of the archive and its files, which include a private key.
const MODE: u32 = 0o600;

/// Writes an archive with `ca.crt`, `client.crt`, `client.key`, `client.env` and a `README.txt` on this unit.
///
/// # Errors
///
/// When TLS is off, or the archive cannot be written.
pub(crate) fn package_client_credentials(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let stored =
        CredentialStore::read(&unit.paths.credential_store()).map_err(hooks::Error::from)?;
    let store = stored.for_clients();
    let Some(active) = store.active(OPERATOR) else {
        return Err(Failure::new(
            "this unit has no client certificate: set option tls or relate endpoint certificates, and wait \
             until the unit is active",
        ));
    };
    let endpoints = hooks::model::databag::connection_string(&status(unit)?.members);
    let path = archive_path(unit);
    let written = archive(store, active, &endpoints).and_then(|bytes| write(&path, &bytes));
    written.map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))?;
    record_authority(unit, &stored, active)?;
    let path = path.display().to_string();
    let copy = format!("juju scp {}:{path} .", unit.environment.unit);
    Ok(results([
        ("output", format!("credentials are in {path}; fetch them with: {copy}")),
        ("path", path),
        ("copy.cmd", copy),
        ("endpoints", endpoints),
    ]))
}

/// Records the CA of the `packaged` certificate, so that the status can say when that CA is retired.
fn record_authority(
    unit: &Unit,
    stored: &CredentialStore,
    packaged: &ActiveCertificate,
) -> Result<(), hooks::Error> {
    let packaged_authority = Some(fingerprint(&packaged.authority));
    CredentialStore { packaged_authority, ..stored.clone() }
        .write(&unit.paths.credential_store())?;
    if stored.is_packaged_ca_retired() {
        hooks::reconcile(unit)?;
    }
    Ok(())
}

/// The archive goes into the home directory of the user that `juju scp` logs in as, or else into a directory owned by
/// root.
fn archive_path(unit: &Unit) -> PathBuf {
    if unit.paths.operator_home().is_dir() {
        unit.paths.client_archive()
    } else {
        unit.paths.charm_state().join(CLIENT_ARCHIVE)
    }
}

fn archive(
    store: &CredentialStore,
    active: &ActiveCertificate,
    endpoints: &str,
) -> io::Result<Vec<u8>> {
    let mut archive = Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (name, text) in [
        ("ca.crt", store.trust.concat()),
        ("client.crt", active.chain()),
        ("client.key", active.key.0.clone()),
        ("client.env", environment(endpoints)),
        ("README.txt", READ_ME.to_owned()),
    ] {
        let mut header = Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(MODE);
        header.set_mtime(0);
        archive.append_data(&mut header, format!("{FOLDER}/{name}"), text.as_bytes())?;
    }
    archive.into_inner()?.finish()
}

/// The variables of etcdctl and quoratectl, for bash or zsh to source from any directory.
fn environment(endpoints: &str) -> String {
    format!(
        r#"etcd_credentials=$(CDPATH= cd -- "$(dirname -- "${{BASH_SOURCE:-$0}}")" && pwd)
export ETCDCTL_ENDPOINTS='{endpoints}'
export ETCDCTL_CACERT="$etcd_credentials/ca.crt"
export ETCDCTL_CERT="$etcd_credentials/client.crt"
export ETCDCTL_KEY="$etcd_credentials/client.key"
unset etcd_credentials
"#
    )
}

/// Writes a temporary file owned by the directory's owner and renames it, so the archive is never incomplete or
/// readable by other users.
fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("/"));
    let beside = folder.join(format!(".{CLIENT_ARCHIVE}.new"));
    match fs::remove_file(&beside) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = OpenOptions::new().write(true).create_new(true).mode(MODE).open(&beside)?;
    file.write_all(bytes)?;
    let owner = fs::metadata(folder)?;
    chown(&beside, Some(owner.uid()), Some(owner.gid()))?;
    fs::rename(&beside, path)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io::Read;
    use std::os::unix::fs::PermissionsExt;

    use hooks::model::credentials::{Issuer, RedactedString, SubjectNames};

    use super::*;

    fn active() -> ActiveCertificate {
        ActiveCertificate {
            issuer: Issuer::Own,
            names: SubjectNames { common_name: "operator".into(), sans: vec![] },
            certificate: "certificate\n".into(),
            intermediates: vec!["between\n".into()],
            authority: "authority\n".into(),
            key: RedactedString("key\n".into()),
            has_asked_name: true,
            not_before_s: 0,
            not_after_s: 1,
        }
    }

    #[test]
    fn archive_has_client_files_and_is_readable_only_by_its_owner() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(CLIENT_ARCHIVE);
        let store = CredentialStore {
            trust: vec!["old\n".into(), "new\n".into()],
            ..CredentialStore::default()
        };
        for _ in 0..2 {
            write(&path, &archive(&store, &active(), "https://h:2379").unwrap()).unwrap();
        }
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let unpacked = flate2::read::GzDecoder::new(fs::File::open(&path).unwrap());
        let mut entries = BTreeMap::new();
        for entry in tar::Archive::new(unpacked).entries().unwrap() {
            let mut entry = entry.unwrap();
            let name = entry.path().unwrap().display().to_string();
            assert_eq!(entry.header().mode().unwrap(), 0o600);
            let mut text = String::new();
            entry.read_to_string(&mut text).unwrap();
            entries.insert(name, text);
        }
        assert_eq!(entries["etcd_credentials/ca.crt"], "old\nnew\n");
        assert_eq!(entries["etcd_credentials/client.crt"], "certificate\nbetween\n");
        assert_eq!(entries["etcd_credentials/client.key"], "key\n");
        assert!(
            entries["etcd_credentials/client.env"].contains("ETCDCTL_ENDPOINTS='https://h:2379'")
        );
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "no temporary file remains");
    }
}
