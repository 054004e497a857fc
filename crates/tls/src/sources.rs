//! Authorities and revocations from the files that name them.

use std::path::Path;

use crate::Error;
use crate::contents::Contents;
use crate::crl::{CRL_BYTES_MAX, Revoked};
use crate::file::{FILE_BYTES_MAX, at};
use crate::trust::Trust;

/// The bundle in the file, or the system's when there is none: Go's rule.
pub(crate) fn trust(file: Option<&Path>, contents: &mut Contents) -> Result<Trust, Error> {
    match file {
        Some(file) => {
            Trust::from_pem(&contents.read(file, FILE_BYTES_MAX)?).map_err(|why| at(file, why))
        }
        None => system(contents),
    }
}

/// Nobody revoked without a file.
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
    // Some of what a system carries is older than the rules: what cannot be used is left out here,
    // unlike in a file that somebody wrote for us.
    let found = rustls_native_certs::load_native_certs().certs;
    let usable: Vec<_> =
        found.into_iter().filter(|der| Trust::from_der(vec![der.clone()]).is_ok()).collect();
    if usable.is_empty() {
        let why = "the system has no trusted authorities: name a file of them";
        return Err(Error::Options(why.to_owned()));
    }
    usable.iter().for_each(|der| contents.add(der));
    Trust::from_der(usable).map_err(Error::Options)
}
