//! The member's TLS settings and password hashes, with which the bridge admits the same clients as the member.

use std::path::{Path, PathBuf};

use api::authpb::User;
use backup::{BackupFile, ReadError};
use tls::make::{Usage, Validity};
use tls::{Alpn, ClientAuth, Policy, Server, ServerFiles};
use tokio::sync::Semaphore;

use crate::model::failure::Failure;

/// A snapshot in the working directory, which `in_pod.sh` saves if authentication is enabled. No call returns the hashes.
const USERS_FILE: &str = "users.db";
/// Passwords that are hashed at the same time.
const HASHES_MAX: usize = 2;
const AUTO_TLS_DAYS: u32 = 365;

pub struct Credentials {
    /// `None` if clients use no TLS.
    pub tls: Option<Server>,
    /// `None` if authentication is disabled.
    users: Option<Vec<User>>,
    hashing: Semaphore,
}

pub enum LoginVerdict {
    AuthDisabled,
    Verified,
    /// The password is wrong, or newer than the snapshot. Only the member can tell.
    Unverified,
}

impl Credentials {
    /// Reads the member's `ETCD_*` variables and the working directory.
    pub fn read() -> Result<Self, Failure> {
        Ok(Self {
            tls: tls_server().map_err(|error| Failure::Other(error.to_string()))?,
            users: users().map_err(|error| Failure::Other(error.to_string()))?,
            hashing: Semaphore::new(HASHES_MAX),
        })
    }

    pub async fn verify(&self, name: &str, password: String) -> LoginVerdict {
        let Some(users) = &self.users else { return LoginVerdict::AuthDisabled };
        let Some(user) = users.iter().find(|user| user.name == name) else {
            return LoginVerdict::Unverified;
        };
        let hash = String::from_utf8_lossy(&user.password).into_owned();
        let _permit = self.hashing.acquire().await;
        match tokio::task::spawn_blocking(move || bcrypt::verify(password, &hash)).await {
            Ok(Ok(true)) => LoginVerdict::Verified,
            _ => LoginVerdict::Unverified,
        }
    }
}

fn users() -> Result<Option<Vec<User>>, ReadError> {
    if !Path::new(USERS_FILE).exists() {
        return Ok(None);
    }
    let snapshot = BackupFile::open(Path::new(USERS_FILE))?;
    if !snapshot.auth()?.is_enabled {
        return Ok(None);
    }
    Ok(Some(snapshot.users()?.iter().map(|user| user.to_message()).collect()))
}

fn tls_server() -> Result<Option<Server>, tls::Error> {
    if !variable("ETCD_LISTEN_CLIENT_URLS").is_some_and(|urls| urls.starts_with("https:")) {
        return Ok(None);
    }
    let path = |name: &str| variable(name).map(PathBuf::from);
    let (cert, key) = match path("ETCD_CERT_FILE").zip(path("ETCD_KEY_FILE")) {
        Some(pair) => pair,
        None => self_signed()?,
    };
    let client_ca = path("ETCD_TRUSTED_CA_FILE");
    let demands_certificate = variable("ETCD_CLIENT_CERT_AUTH").is_some_and(|word| word == "true");
    let client_auth = ClientAuth::from_options(demands_certificate, client_ca.is_some());
    let files =
        ServerFiles { cert, key, client_ca, crl: path("ETCD_CLIENT_CRL_FILE"), client_auth };
    let hosts = variable("ETCD_CLIENT_CERT_ALLOWED_HOSTNAME").unwrap_or_default();
    let allowed_hostnames = hosts.split_terminator(',').map(str::to_owned).collect();
    let policy = Policy { alpn: vec![Alpn::H2], allowed_hostnames, ..Policy::default() };
    Server::open(files, policy).map(Some)
}

/// For `useAutoTLS`, whose clients verify no certificate.
fn self_signed() -> Result<(PathBuf, PathBuf), tls::Error> {
    let now = chrono::DateTime::<chrono::Utc>::from(std::time::SystemTime::now()).timestamp();
    let (hosts, validity) = (["localhost".to_owned()], Validity::days(now, AUTO_TLS_DAYS));
    let pair = tls::make::auto(Path::new("auto-tls"), &hosts, Usage::Server, validity, now)?;
    Ok((pair.cert, pair.key))
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
