//! Revoked certificates.

use std::collections::HashSet;

use x509_parser::prelude::FromDer;
use x509_parser::revocation_list::CertificateRevocationList;

use crate::facts::{CertificateFields, ParseError, number};
use crate::material::revocation_lists;
use crate::material_error::MaterialError;

/// Size limit of a CRL file: about 400,000 revoked certificates.
pub(crate) const CRL_BYTES_MAX: u64 = 16 << 20;

/// Why a certificate chain fails the CRL check.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RevocationError {
    #[error(transparent)]
    Unreadable(#[from] ParseError),
    #[error("serial number {} is revoked", base16ct::lower::encode_string(.serial))]
    Revoked { serial: Vec<u8> },
}

/// The revoked serial numbers of all CRLs in a file.
///
/// As in etcd, a listed serial number is revoked whichever CA issued the CRL, and the CRL's expiry and signature are
/// not checked. This can only reject more certificates. A CA without a CRL has no revoked certificates.
#[derive(Debug, Default)]
pub(crate) struct Revoked(HashSet<Vec<u8>>);

impl Revoked {
    /// Parses any number of CRLs in PEM, or one CRL in DER.
    pub(crate) fn read(file: &[u8]) -> Result<Self, MaterialError> {
        Ok(Self(revocation_lists(file, serials)?.into_iter().flatten().collect()))
    }

    /// Fails if any certificate of the presented chain is revoked.
    pub(crate) fn check<'a>(
        &self,
        shown: impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), RevocationError> {
        if self.0.is_empty() {
            return Ok(());
        }
        for certificate in shown {
            let facts = CertificateFields::read(certificate)?;
            if self.0.contains(&facts.serial) {
                return Err(RevocationError::Revoked { serial: facts.serial });
            }
        }
        Ok(())
    }
}

/// Whether two CRL files are valid and make a member reject the same certificates.
pub fn revoke_the_same(one: &str, other: &str) -> bool {
    match (Revoked::read(one.as_bytes()), Revoked::read(other.as_bytes())) {
        (Ok(one), Ok(other)) => one.0 == other.0,
        _ => false,
    }
}

fn serials(list: &[u8]) -> Result<Vec<Vec<u8>>, MaterialError> {
    let (rest, list) =
        CertificateRevocationList::from_der(list).map_err(MaterialError::MalformedCrl)?;
    if !rest.is_empty() {
        return Err(MaterialError::DataAfterCrl);
    }
    Ok(list.iter_revoked_certificates().map(|gone| number(gone.raw_serial())).collect())
}
