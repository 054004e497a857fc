//! Revoked certificates.

use std::collections::HashSet;

use x509_parser::prelude::FromDer;
use x509_parser::revocation_list::CertificateRevocationList;

use crate::facts::{CertificateFields, hex, number};
use crate::material::revocation_lists;

/// Size limit of a CRL file: about 400,000 revoked certificates.
pub(crate) const CRL_BYTES_MAX: u64 = 16 << 20;

/// The revoked serial numbers of all CRLs in a file.
///
/// As in etcd, a listed serial number is revoked whichever CA issued the CRL, and the CRL's expiry and signature are
/// not checked. This can only reject more certificates. A CA without a CRL has no revoked certificates.
#[derive(Debug, Default)]
pub(crate) struct Revoked(HashSet<Vec<u8>>);

impl Revoked {
    /// Parses any number of CRLs in PEM, or one CRL in DER.
    pub(crate) fn read(file: &[u8]) -> Result<Self, String> {
        Ok(Self(revocation_lists(file, serials)?.into_iter().flatten().collect()))
    }

    /// Fails if any certificate of the presented chain is revoked.
    pub(crate) fn check<'a>(&self, shown: impl Iterator<Item = &'a [u8]>) -> Result<(), String> {
        if self.0.is_empty() {
            return Ok(());
        }
        for certificate in shown {
            let facts = CertificateFields::read(certificate)?;
            if self.0.contains(&facts.serial) {
                return Err(format!("serial number {} is revoked", hex(&facts.serial)));
            }
        }
        Ok(())
    }
}

fn serials(list: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    let (rest, list) = CertificateRevocationList::from_der(list)
        .map_err(|error| format!("cannot parse the CRL: {error}"))?;
    if !rest.is_empty() {
        return Err(
            "trailing data after the CRL: write each CRL as a separate PEM block".to_owned()
        );
    }
    Ok(list.iter_revoked_certificates().map(|gone| number(gone.raw_serial())).collect())
}
