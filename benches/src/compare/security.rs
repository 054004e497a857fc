//! A cluster's mTLS and authentication. The load logs in as a user with one prefix, and the benchmark's own requests
//! are root's by the common name of their certificate.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use api::authpb::{Permission, permission};
use api::etcdserverpb::{
    AuthEnableRequest, AuthRoleAddRequest, AuthRoleGrantPermissionRequest, AuthUserAddRequest,
    AuthUserGrantRoleRequest,
};
use client::{Credentials, Method, block_on, encode};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};

use crate::compare::client::call;

/// The keys that [`USER`] and [`MODEST_USER`] may read and write.
pub const PREFIX: &str = "/registry/";
const PREFIX_END: &str = "/registry0";

/// Common names and file names of the certificates. The first three are also users and roles.
const ROOT: &str = "root";
pub const USER: &str = "load";
pub const MODEST_USER: &str = "modest";
const MEMBER: &str = "member";

const CA_FILE: &str = "ca.pem";

/// The certificates and the password of one cluster.
pub struct Security {
    directory: PathBuf,
    password: String,
}

impl Security {
    /// Writes a CA certificate, and certificates and keys for loopback, to `directory`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create(directory: &Path) -> Result<Self> {
        let password = format!("{:x}", rand::random::<u64>());
        let security = Self { directory: directory.to_owned(), password };
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, "benchmark CA");
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let ca = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        fs::write(directory.join(CA_FILE), ca.pem())?;
        for name in [ROOT, USER, MODEST_USER, MEMBER] {
            let mut params = CertificateParams::new(vec!["127.0.0.1".to_owned()])?;
            params.distinguished_name.push(DnType::CommonName, name);
            params.extended_key_usages =
                vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
            let key = KeyPair::generate()?;
            let (cert_path, key_path) = security.cert_and_key(name);
            fs::write(cert_path, params.signed_by(&key, &ca)?.pem())?;
            fs::write(key_path, key.serialize_pem())?;
        }
        Ok(security)
    }

    /// The flags with which a member requires certificates from clients and peers.
    pub fn member_flags(&self) -> Vec<String> {
        let (cert, key) = self.cert_and_key(MEMBER);
        let ca = self.directory.join(CA_FILE);
        let flags = |side| {
            [
                format!("--{side}cert-file={}", cert.display()),
                format!("--{side}key-file={}", key.display()),
                format!("--{side}trusted-ca-file={}", ca.display()),
                format!("--{side}client-cert-auth"),
            ]
        };
        ["", "peer-"].into_iter().flat_map(flags).collect()
    }

    /// The flags with which curl verifies a member and presents root's certificate.
    pub fn curl_flags(&self) -> Vec<PathBuf> {
        let (cert, key) = self.cert_and_key(ROOT);
        let ca = self.directory.join(CA_FILE);
        vec!["--cacert".into(), ca, "--cert".into(), cert, "--key".into(), key]
    }

    /// Root's credentials. They have no token that could expire.
    ///
    /// # Errors
    /// When a certificate cannot be read.
    pub fn root(&self) -> Result<Credentials> {
        self.credentials(ROOT)
    }

    /// Creates the users and their roles, and enables authentication.
    ///
    /// # Errors
    /// When the server rejects a request.
    pub fn enable_authentication(&self, endpoint: &str) -> Result<()> {
        let root = self.root()?;
        let send = |method: Method, frame| {
            call(endpoint, &root, method, frame).context(method.name()).map(drop)
        };
        for name in [ROOT, USER, MODEST_USER] {
            let password = self.password.clone();
            let user = AuthUserAddRequest { name: name.into(), password, ..Default::default() };
            send(Method::UserAdd, encode(&user))?;
            send(Method::RoleAdd, encode(&AuthRoleAddRequest { name: name.into() }))?;
            let grant = AuthUserGrantRoleRequest { user: name.into(), role: name.into() };
            send(Method::UserGrantRole, encode(&grant))?;
        }
        for name in [USER, MODEST_USER] {
            let prefix = Permission {
                perm_type: permission::Type::Readwrite.into(),
                key: PREFIX.into(),
                range_end: PREFIX_END.into(),
            };
            let grant = AuthRoleGrantPermissionRequest { name: name.into(), perm: Some(prefix) };
            send(Method::RoleGrantPermission, encode(&grant))?;
        }
        send(Method::AuthEnable, encode(&AuthEnableRequest {}))
    }

    /// The credentials of the user `name`, with a new token.
    ///
    /// # Errors
    /// When the server issues no token.
    pub fn log_in(&self, name: &str, endpoint: &str) -> Result<Credentials> {
        let user = format!("{name}:{}", self.password);
        block_on(self.credentials(name)?.authenticated(endpoint, &user))?
            .with_context(|| format!("cannot log in to {endpoint}"))
    }

    fn credentials(&self, name: &str) -> Result<Credentials> {
        Ok(Credentials::with_tls(self.directory.join(CA_FILE), Some(self.cert_and_key(name)))?)
    }

    fn cert_and_key(&self, name: &str) -> (PathBuf, PathBuf) {
        let path = self.directory.join(name);
        (path.with_extension("pem"), path.with_extension("key"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_has_a_usable_certificate_and_no_token() {
        let directory = tempfile::tempdir().unwrap();
        let root = Security::create(directory.path()).unwrap().root().unwrap();
        assert!(root.tls.is_some() && root.token.is_none());
    }
}
