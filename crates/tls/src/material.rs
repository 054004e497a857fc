//! Parses certificate, key and CRL files: which PEM blocks each may contain, and the error for a missing or misplaced
//! block.

use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivateKeyDer};

use crate::facts::CertificateFields;
use crate::material_error::MaterialError;
use crate::pem::{self, Block};

/// The DER tag of a SEQUENCE, the first byte of every certificate, key and CRL.
const SEQUENCE: u8 = 0x30;

/// Returns all certificates in the PEM text; there must be at least one, and all must parse. Keys and CSRs in the text
/// are ignored. A single DER certificate is also accepted.
pub(crate) fn certificates(text: &[u8]) -> Result<Vec<CertificateDer<'static>>, MaterialError> {
    const WHAT: &str = "certificate";
    if let Some(der) = binary(text) {
        CertificateFields::read(der).map_err(MaterialError::NotDerCertificate)?;
        return Ok(vec![der.to_vec().into()]);
    }
    let is_certificate = |block: &Block| {
        // The second is what OpenSSL wrote in its early days.
        ["CERTIFICATE", "X509 CERTIFICATE"].contains(&&*block.label)
    };
    let may_stand_beside = |block: &Block| {
        ["KEY", "PARAMETERS", "REQUEST"].iter().any(|kind| block.label.ends_with(kind))
    };
    let found = choose(blocks(text, WHAT)?, WHAT, "CERTIFICATE", is_certificate, may_stand_beside)?;
    let readable = |block: Block| match CertificateFields::read(&block.der) {
        Ok(_) => Ok(block.der.into()),
        Err(why) => Err(at(&block, why.into())),
    };
    found.into_iter().map(readable).collect()
}

/// Applies `read` to every CRL in the PEM text. There must be at least one CRL and no other block: a certificate in the
/// file would look revoked but not be. A single DER CRL is also accepted.
#[cfg(feature = "connections")]
pub(crate) fn revocation_lists<T>(
    text: &[u8],
    read: impl Fn(&[u8]) -> Result<T, MaterialError>,
) -> Result<Vec<T>, MaterialError> {
    const WHAT: &str = "CRL";
    if let Some(der) = binary(text) {
        return Ok(vec![read(der)?]);
    }
    let is_list = |block: &Block| block.label == "X509 CRL";
    let found = choose(blocks(text, WHAT)?, WHAT, "X509 CRL", is_list, |_| false)?;
    found.into_iter().map(|block| read(&block.der).map_err(|why| at(&block, why))).collect()
}

/// The first private key of the text, as in Go. One key in DER is taken as well.
pub(crate) fn private_key(text: &[u8]) -> Result<PrivateKeyDer<'static>, MaterialError> {
    const WHAT: &str = "private key";
    if let Some(der) = binary(text) {
        let key = PrivateKeyDer::try_from(der.to_vec());
        return key.map_err(|_| MaterialError::NotDerKey);
    }
    let is_key = |block: &Block| block.label.ends_with("PRIVATE KEY");
    let mut found = choose(blocks(text, WHAT)?, WHAT, "PRIVATE KEY", is_key, |_| true)?;
    let Block { label, line, der, is_encrypted, .. } = found.swap_remove(0);
    match &*label {
        "ENCRYPTED PRIVATE KEY" => Err(MaterialError::EncryptedKey),
        _ if is_encrypted => Err(MaterialError::EncryptedKey),
        "PRIVATE KEY" => Ok(PrivateKeyDer::Pkcs8(der.into())),
        "RSA PRIVATE KEY" => Ok(PrivateKeyDer::Pkcs1(der.into())),
        "EC PRIVATE KEY" => Ok(PrivateKeyDer::Sec1(der.into())),
        _ => Err(MaterialError::UnsupportedKeyFormat { line, label }),
    }
}

/// Returns the CSR in the PEM text, which must contain exactly one CSR and no other block.
pub(crate) fn signing_request(
    text: &[u8],
) -> Result<CertificateSigningRequestDer<'static>, MaterialError> {
    const WHAT: &str = "signing request";
    // The second is what Microsoft's tools write.
    let is_request =
        |block: &Block| ["CERTIFICATE REQUEST", "NEW CERTIFICATE REQUEST"].contains(&&*block.label);
    let found = choose(blocks(text, WHAT)?, WHAT, "CERTIFICATE REQUEST", is_request, |_| false)?;
    match <[Block; 1]>::try_from(found) {
        Ok([block]) => Ok(block.der.into()),
        Err(found) => Err(MaterialError::SecondSigningRequest { line: found[1].line }),
    }
}

/// The whole file, when it is not text but starts as DER does.
fn binary(file: &[u8]) -> Option<&[u8]> {
    (file.first() == Some(&SEQUENCE) && !pem::has_mark(file)).then_some(file)
}

/// Parses the PEM blocks of a text that must have at least one. The errors tell an empty file from a non-PEM file.
fn blocks(text: &[u8], what: &'static str) -> Result<Vec<Block>, MaterialError> {
    if text.iter().all(u8::is_ascii_whitespace) {
        return Err(MaterialError::Empty { what });
    }
    let blocks = pem::blocks(text)?;
    if blocks.is_empty() {
        return Err(MaterialError::NotPem { what });
    }
    Ok(blocks)
}

/// Returns the wanted blocks; there must be at least one. Any other block must satisfy `may_stand_beside`, because the
/// operator who added it expects it to have an effect.
fn choose(
    blocks: Vec<Block>,
    what: &'static str,
    label: &'static str,
    is_wanted: impl Fn(&Block) -> bool,
    may_stand_beside: impl Fn(&Block) -> bool,
) -> Result<Vec<Block>, MaterialError> {
    let (wanted, others): (Vec<_>, Vec<_>) = blocks.into_iter().partition(is_wanted);
    let misplaced = others.iter().find(|block| !may_stand_beside(block));
    if let Some(other) = misplaced.or(others.first())
        && wanted.is_empty()
    {
        let found = other.label.clone();
        return Err(MaterialError::MissingBlock { what, label, line: other.line, found });
    }
    match misplaced {
        Some(other) => {
            let found = other.label.clone();
            Err(MaterialError::UnexpectedBlock { what, line: other.line, found })
        }
        None => Ok(wanted),
    }
}

fn at(block: &Block, cause: MaterialError) -> MaterialError {
    MaterialError::InBlock { line: block.line, cause: Box::new(cause) }
}
