//! The self-signed certificate and key for `--auto-tls` and `--peer-auto-tls`.

use std::fs::DirBuilder;
use std::net::IpAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use rcgen::IsCa;

use super::pair::generate;
use super::{Pair, Usage, Validity, inspect, matches, subject};
use crate::Error;
use crate::file::{FILE_BYTES_MAX, at, read};

/// Names of etcd's files below `fixtures/client` and `fixtures/peer`.
const CERT_FILE: &str = "cert.pem";
const KEY_FILE: &str = "key.pem";

/// The paths of a self-signed certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AutoPair {
    /// The certificate.
    pub cert: PathBuf,
    /// The private key, readable only by the owner.
    pub key: PathBuf,
    /// Whether the files were just created rather than reused.
    pub is_new: bool,
}

/// Returns a self-signed certificate and key in `directory` (`cert.pem`, `key.pem`), for `--auto-tls` and
/// `--peer-auto-tls`. Existing files are reused if the key matches and the certificate covers all `hosts` and is valid
/// at `now`; etcd reuses them unconditionally. As in etcd, a wildcard address in `hosts` is treated like any other.
///
/// # Errors
///
/// [`Error::File`] if the directory cannot be written, [`Error::Material`] for a host that is not a valid SAN.
pub fn auto(
    directory: &Path,
    hosts: &[String],
    usage: Usage,
    validity: Validity,
    now: i64,
) -> Result<AutoPair, Error> {
    let (cert, key) = (directory.join(CERT_FILE), directory.join(KEY_FILE));
    if is_usable(&cert, &key, hosts, now) {
        return Ok(AutoPair { cert, key, is_new: false });
    }
    let pair = self_signed(hosts, usage, validity)?;
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|error| at(directory, format!("cannot create the directory: {error}")))?;
    pair.write(&cert, &key)?;
    Ok(AutoPair { cert, key, is_new: true })
}

fn self_signed(hosts: &[String], usage: Usage, validity: Validity) -> Result<Pair, Error> {
    let mut params = subject::params("quorate", hosts)?;
    subject::valid(&mut params, validity)?;
    subject::used_for(&mut params, usage);
    // Explicitly not a CA, so that trusting this certificate trusts only this server.
    params.is_ca = IsCa::ExplicitNoCa;
    let key = generate()?;
    let certificate =
        params.self_signed(&key).map_err(subject::cannot("a self-signed certificate"))?;
    Ok(Pair { cert_pem: certificate.pem(), key_pem: key.serialize_pem() })
}

fn is_usable(cert: &Path, key: &Path, hosts: &[String], now: i64) -> bool {
    let text =
        |path| read(path, FILE_BYTES_MAX).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    let (Some(cert_pem), Some(key_pem)) = (text(cert), text(key)) else { return false };
    let Ok(found) = inspect(&cert_pem) else { return false };
    let names = |host: &String| {
        let bare = host.trim_start_matches('[').trim_end_matches(']');
        let address = bare.parse::<IpAddr>().map(|address| address.to_string());
        found.sans.contains(&address.unwrap_or_else(|_| bare.to_owned()))
    };
    let is_valid = (found.not_before..=found.not_after).contains(&now);
    is_valid && hosts.iter().all(names) && matches(&cert_pem, &key_pem)
}
