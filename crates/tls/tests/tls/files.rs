//! Each unusable file produces a one-line error with the path and the remedy.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::process::Command;

use tls::{Client, ClientFiles, Policy, Server, ServerFiles};

use crate::site::{Site, authority};

/// The error from opening a server with these files, without the directory prefix.
fn why(site: &Site, files: ServerFiles) -> String {
    let text = Server::open(files, Policy::default()).unwrap_err().to_string();
    assert!(!text.contains('\n'), "{text}");
    let directory = format!("{}/", site.directory().display());
    text.strip_prefix(&directory).unwrap_or_else(|| panic!("no path: {text}")).to_owned()
}

#[test]
fn missing_file_error_names_the_file() {
    let site = Site::new();
    let files = ServerFiles { cert: site.path("none.pem"), ..site.server_files() };
    assert_eq!(why(&site, files), "none.pem: no such file: check the path");
    let files = ServerFiles { crl: Some(site.path("none.crl")), ..site.server_files() };
    assert_eq!(why(&site, files), "none.crl: no such file: check the path");
}

#[test]
fn invalid_certificate_file_is_explained() {
    let site = Site::new();
    for (content, expected) in [
        ("", "the file is empty"),
        (" \n", "the file is empty"),
        ("hello", "not PEM"),
        (&*fs::read_to_string(site.path("server.key")).unwrap(), "no certificate found"),
        ("-----BEGIN CERTIFICATE-----\nMIIB", "line 1: damaged PEM"),
        ("-----BEGIN CERTIFICATE-----\nM*IB\n-----END CERTIFICATE-----\n", "line 1: damaged PEM"),
        (
            "-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n",
            "line 1: cannot parse the certificate",
        ),
    ] {
        let files = ServerFiles { cert: site.write("bad.pem", content), ..site.server_files() };
        let text = why(&site, files);
        assert!(text.starts_with(&format!("bad.pem: {expected}")), "{text}");
    }
}

#[test]
fn invalid_key_file_is_explained() {
    let site = Site::new();
    for (content, expected) in [
        ("", "the file is empty"),
        (&*fs::read_to_string(site.path("server.pem")).unwrap(), "no private key found"),
        (
            "-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAA=\n-----END ENCRYPTED PRIVATE KEY-----\n",
            "the key is encrypted",
        ),
        (
            "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n\
             MAA=\n-----END RSA PRIVATE KEY-----\n",
            "the key is encrypted",
        ),
        (
            "-----BEGIN PRIVATE KEY-----\nMAA=\n-----END PRIVATE KEY-----\n",
            "the key cannot be used",
        ),
        (
            &*fs::read_to_string(site.path("client.key")).unwrap(),
            "the key does not match the certificate ",
        ),
    ] {
        let files = ServerFiles { key: site.write("bad.key", content), ..site.server_files() };
        let text = why(&site, files);
        assert!(text.starts_with(&format!("bad.key: {expected}")), "{text}");
        assert!(!text.contains("MAA="), "a key is never shown: {text}");
    }
}

#[test]
fn ca_before_the_leaf_is_rejected_with_the_correct_order() {
    let site = Site::new();
    let leaf = fs::read_to_string(site.path("server.pem")).unwrap();
    let cert = site.write("chain.pem", site.authority.cert_pem().to_owned() + &leaf);
    let text = why(&site, ServerFiles { cert, ..site.server_files() });
    assert!(text.starts_with("chain.pem: certificate 2 in the file matches the key "), "{text}");
    assert!(text.contains("put that certificate first, followed by its issuers"), "{text}");
}

#[test]
fn damaged_ca_bundle_is_not_partly_used() {
    let site = Site::new();
    let whole = authority("second");
    let half = &site.authority.cert_pem()[..200];
    let ca = Some(site.write("bundle.pem", format!("{}{half}", whole.cert_pem())));
    let files = ServerFiles { client_ca: ca.clone(), ..site.server_files() };
    let line = whole.cert_pem().lines().count() + 1;
    assert!(why(&site, files).starts_with(&format!("bundle.pem: line {line}: damaged PEM")));
    let files = ClientFiles { ca, ..site.client_files() };
    let text = Client::open(files, Policy::default()).unwrap_err().to_string();
    assert!(text.contains("damaged PEM"), "{text}");
}

#[test]
fn invalid_crl_file_is_explained() {
    let site = Site::new();
    for (content, expected) in [
        ("", "the file is empty"),
        ("hello", "not PEM"),
        ("0hello", "cannot parse the CRL"),
        (site.authority.cert_pem(), "no CRL found"),
    ] {
        let crl = Some(site.write("bad.crl", content));
        let text = why(&site, ServerFiles { crl, ..site.server_files() });
        assert!(text.starts_with(&format!("bad.crl: {expected}")), "{text}");
    }
}

#[test]
fn unreadable_file_error_names_the_file() {
    const NOBODY: u32 = 65_534;
    let site = Site::new();
    let key = site.path("server.key");
    fs::set_permissions(&key, fs::Permissions::from_mode(0o000)).unwrap();
    if fs::metadata(&key).unwrap().uid() != 0 {
        assert!(why(&site, site.server_files()).starts_with("server.key: permission denied"));
        return;
    }
    // Root can read any file, so the test runs itself again as another user. That user may have no
    // access to the build directory or to root's TMPDIR.
    let mut again = Command::new("/proc/self/exe");
    again.args(["--exact", "files::unreadable_file_error_names_the_file"]).env_remove("TMPDIR");
    let output = again.uid(NOBODY).gid(NOBODY).output().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && report.contains(" 1 passed"), "{output:?}");
}

#[test]
fn oversized_file_is_not_read() {
    let site = Site::new();
    let files = ServerFiles { cert: site.path("huge"), ..site.server_files() };
    fs::File::create(&files.cert).unwrap().set_len(1 << 40).unwrap();
    assert!(why(&site, files).starts_with("huge: larger than 4194304 bytes"));
}

#[test]
fn options_that_cannot_be_used_are_refused_at_the_start() {
    let site = Site::new();
    let allowed_hostnames = vec!["not a host".to_owned()];
    let policy = Policy { allowed_hostnames, ..Policy::default() };
    let text = Server::open(site.server_files(), policy).unwrap_err().to_string();
    assert!(text.contains("\"not a host\" is neither"), "{text}");
    let files = ClientFiles { server_name: Some(String::new()), ..site.client_files() };
    Client::open(files, Policy::default()).unwrap_err();
}

#[test]
fn unsupported_key_type_is_rejected_with_alternatives() {
    let site = Site::new();
    let made = |name: &str| {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        fs::read(folder.join("tests/tls/made_by_openssl").join(name)).unwrap()
    };
    let files = ServerFiles {
        cert: site.write("p224.pem", made("p224.pem")),
        key: site.write("p224.key", made("p224.key")),
        ..site.server_files()
    };
    let text = why(&site, files);
    assert!(text.starts_with("p224.key: the key cannot be used: use ECDSA P-256"), "{text}");
}
