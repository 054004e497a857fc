//! The TLS settings for an HTTP library that connects to an object store.

use std::path::Path;
use std::sync::Arc;

use rustls::ClientConfig;

use crate::contents::Contents;
use crate::crl::Revoked;
use crate::file::at;
use crate::trust::Trust;
use crate::verifier::Verifier;
use crate::{Error, Policy, material};

/// The CA bundles of distributions have about 200 KiB.
const BUNDLE_BYTES_MAX: u64 = 16 << 20;

/// Trusts the system's CAs, if there are any, and the certificates in `bundle`, which may include a server's own
/// self-signed certificate. Blocks.
///
/// # Errors
///
/// When `bundle` cannot be read or contains no usable certificate.
pub fn https_config(bundle: Option<&Path>, skip_verify: bool) -> Result<ClientConfig, Error> {
    // Large bundles contain some old, non-conforming certificates.
    let is_usable = |der: &_| Trust::from_der(vec![Clone::clone(der)]).is_ok();
    let mut trusted = Vec::new();
    if let Some(file) = bundle {
        let text = Contents::default().read(file, BUNDLE_BYTES_MAX)?;
        trusted = material::certificates(&text).map_err(|why| at(file, why))?;
        trusted.retain(is_usable);
        if trusted.is_empty() {
            return Err(at(file, "it contains no usable certificate"));
        }
    }
    crate::check_system_ca_file()?;
    trusted.extend(rustls_native_certs::load_native_certs().certs.into_iter().filter(is_usable));
    let trust = Trust::from_der(trusted).map_err(|error| Error::Options(error.to_string()))?;
    let trust = if skip_verify { None } else { Some(trust) };
    let policy = Policy::default();
    let verifier = Verifier::new(trust, Revoked::default(), &policy, true)?;
    let builder = ClientConfig::builder_with_provider(policy.provider())
        .with_protocol_versions(&policy.versions())
        .map_err(|error| Error::Options(error.to_string()))?;
    Ok(builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth())
}
