//! An application that requires `etcd_client`: `requirer.py`, with a certificate of a CA that the members do not know.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;

use model::Bag;
use serde_json::json;
use tempfile::TempDir;
use tls::make::{Authority, Pair, Request, Usage, Validity};

use crate::common::{Etcd, Etcdctl, with_files};

const METADATA: &str = "name: requirer\nrequires: {etcd: {interface: etcd_client}}\n";
const CONFIG: &str =
    "options: {version: {type: int}, prefix: {type: string}, cert: {type: string}}\n";

/// Where `cargo xtask test --all` installs the requirer's library.
pub fn library() -> Result<PathBuf, String> {
    quorate_tests::provided("dpcharmlibs")
        .ok_or_else(|| "no dpcharmlibs-interfaces: run cargo xtask test --all".to_owned())
}

/// The unpacked charm. It starts Python only for the hooks that matter, because that takes most of a second.
pub fn charm() -> TempDir {
    let found =
        Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output().unwrap();
    let dispatch = format!(
        "#!/bin/sh\n[ -n \"$JUJU_REMOTE_UNIT\" ] && exit\n\
         [ \"$(relation-ids etcd --format=json)\" = [] ] && exit\n\
         case $JUJU_DISPATCH_PATH in */etcd-relation-c*|*/config-changed|*/secret-changed|actions/*)\n  \
         PYTHONPATH='{}' exec '{}' requirer.py ;;\nesac\n",
        library().unwrap().display(),
        String::from_utf8(found.stdout).unwrap().trim()
    );
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("metadata.yaml", METADATA),
        ("config.yaml", CONFIG),
        ("actions.yaml", "show: {description: Shows the response.}\n"),
        ("requirer.py", include_str!("requirer.py")),
        ("dispatch", &dispatch),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    fs::set_permissions(dir.path().join("dispatch"), fs::Permissions::from_mode(0o755)).unwrap();
    dir
}

/// A CA of the requirer's own.
pub fn authority() -> Authority {
    Authority::new("requirers", validity()).unwrap()
}

/// A certificate that would also be valid on the peer port.
pub fn pair(authority: &Authority, name: &str) -> Pair {
    let request = Request {
        common_name: name.to_owned(),
        sans: Vec::new(),
        usage: Usage::Both,
        validity: validity(),
    };
    authority.issue(&request).unwrap()
}

fn validity() -> Validity {
    Validity::days(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs().try_into().unwrap(), 30)
}

/// Writes a request of version 0 for the consumer `app`, in place of the library.
pub fn request(etcd: &Etcd, app: &str, relation: u32) {
    let certificate = pair(&authority(), app).cert_pem;
    let secret = etcd.model.share_secret(app, relation, &[("mtls-cert", &certificate)]).unwrap();
    etcd.model
        .write_databag(relation, app, &[("prefix", &format!("/{app}/")), ("secret-mtls", &secret)])
        .unwrap();
}

/// The response as the application reads it.
pub fn response(etcd: &Etcd, app: &str) -> Bag {
    let outcome = etcd.model.run_action(&format!("{app}/0"), "show", &json!({})).unwrap();
    assert_eq!(
        outcome.status,
        "completed",
        "{app}: {}",
        etcd.model.journal().last().unwrap().output
    );
    serde_json::from_str(&outcome.results["response"]).unwrap()
}

/// A client that follows `response` and presents `pair`.
pub fn client(response: &Bag, pair: &Pair) -> Etcdctl {
    Etcdctl::new(
        &response["uris"],
        Some(with_files(&response["tls-ca"], &pair.cert_pem, &pair.key_pem)),
    )
}
