//! Loads trusted CAs and CRLs.

use std::path::Path;

use crate::Error;
use crate::contents::Contents;
use crate::crl::{CRL_BYTES_MAX, Revoked};
use crate::file::{FILE_BYTES_MAX, at};
use crate::trust::Trust;

/// Loads the CA bundle in `file`, or the system's CAs if there is no file, as Go does.
pub(crate) fn trust(file: Option<&Path>, contents: &mut Contents) -> Result<Trust, Error> {
    match file {
        Some(file) => {
            Trust::from_pem(&contents.read(file, FILE_BYTES_MAX)?).map_err(|why| at(file, why))
        }
        None => system(contents),
    }
}

/// Loads the CRLs in `file`. Without a file, no certificate is revoked.
pub(crate) fn revoked(file: Option<&Path>, contents: &mut Contents) -> Result<Revoked, Error> {
    match file {
        Some(file) => {
            Revoked::read(&contents.read(file, CRL_BYTES_MAX)?).map_err(|why| at(file, why))
        }
        None => Ok(Revoked::default()),
    }
}

fn system(contents: &mut Contents) -> Result<Trust, Error> {
    crate::check_system_ca_file()?;
    // System stores contain some old, non-conforming certificates. Skip those here; in a configured CA file they are an
    // error.
    let found = rustls_native_certs::load_native_certs().certs;
    let usable: Vec<_> =
        found.into_iter().filter(|der| Trust::from_der(vec![der.clone()]).is_ok()).collect();
    if usable.is_empty() {
        let why = "no system CA certificates found: specify a CA file";
        return Err(Error::Options(why.to_owned()));
    }
    usable.iter().for_each(|der| contents.add(der));
    Trust::from_der(usable).map_err(|error| Error::Options(error.to_string()))
}
