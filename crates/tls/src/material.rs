//! Parses certificate, key and CRL files: which PEM blocks each may contain, and the error for a missing or misplaced
//! block.

use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivateKeyDer};

use crate::facts::CertificateFields;
use crate::pem::{self, Block};

/// The DER tag of a SEQUENCE, the first byte of every certificate, key and CRL.
const SEQUENCE: u8 = 0x30;

/// Returns all certificates in the PEM text; there must be at least one, and all must parse. Keys and CSRs in the text
/// are ignored. A single DER certificate is also accepted.
pub(crate) fn certificates(text: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    const WHAT: &str = "certificate";
    if let Some(der) = binary(text) {
        let why = |why| {
            format!("{why}; if the file is not DER, convert it to PEM (openssl x509, or pkcs12)")
        };
        return CertificateFields::read(der).map(|_| vec![der.to_vec().into()]).map_err(why);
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
        Err(why) => Err(at(&block, &why)),
    };
    found.into_iter().map(readable).collect()
}

/// Applies `read` to every CRL in the PEM text. There must be at least one CRL and no other block: a certificate in the
/// file would look revoked but not be. A single DER CRL is also accepted.
#[cfg(feature = "connections")]
pub(crate) fn revocation_lists<T>(
    text: &[u8],
    read: impl Fn(&[u8]) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    const WHAT: &str = "CRL";
    if let Some(der) = binary(text) {
        return Ok(vec![read(der)?]);
    }
    let is_list = |block: &Block| block.label == "X509 CRL";
    let found = choose(blocks(text, WHAT)?, WHAT, "X509 CRL", is_list, |_| false)?;
    found.into_iter().map(|block| read(&block.der).map_err(|why| at(&block, &why))).collect()
}

/// The first private key of the text, as in Go. One key in DER is taken as well.
pub(crate) fn private_key(text: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    const WHAT: &str = "private key";
    if let Some(der) = binary(text) {
        let key = PrivateKeyDer::try_from(der.to_vec());
        return key.map_err(|_| {
            "the file is binary but not a DER private key: convert it to PEM (openssl pkey, or pkcs12)"
                .to_owned()
        });
    }
    let is_key = |block: &Block| block.label.ends_with("PRIVATE KEY");
    let mut found = choose(blocks(text, WHAT)?, WHAT, "PRIVATE KEY", is_key, |_| true)?;
    let Block { label, line, der, is_encrypted } = found.swap_remove(0);
    match &*label {
        "ENCRYPTED PRIVATE KEY" => Err(encrypted()),
        _ if is_encrypted => Err(encrypted()),
        "PRIVATE KEY" => Ok(PrivateKeyDer::Pkcs8(der.into())),
        "RSA PRIVATE KEY" => Ok(PrivateKeyDer::Pkcs1(der.into())),
        "EC PRIVATE KEY" => Ok(PrivateKeyDer::Sec1(der.into())),
        _ => Err(format!(
            "line {line}: the {label} format is not supported: convert the key to PKCS#8 (openssl pkey, or \
             ssh-keygen -p -m PKCS8)"
        )),
    }
}

/// Returns the CSR in the PEM text, which must contain exactly one CSR and no other block.
pub(crate) fn signing_request(
    text: &[u8],
) -> Result<CertificateSigningRequestDer<'static>, String> {
    const WHAT: &str = "signing request";
    // The second is what Microsoft's tools write.
    let is_request =
        |block: &Block| ["CERTIFICATE REQUEST", "NEW CERTIFICATE REQUEST"].contains(&&*block.label);
    let found = choose(blocks(text, WHAT)?, WHAT, "CERTIFICATE REQUEST", is_request, |_| false)?;
    match <[Block; 1]>::try_from(found) {
        Ok([block]) => Ok(block.der.into()),
        Err(found) => Err(at(&found[1], "more than one signing request: submit one at a time")),
    }
}

fn encrypted() -> String {
    "the key is encrypted: remove its passphrase (openssl pkey)".to_owned()
}

/// The whole file, when it is not text but starts as DER does.
fn binary(file: &[u8]) -> Option<&[u8]> {
    (file.first() == Some(&SEQUENCE) && !pem::has_mark(file)).then_some(file)
}

/// Parses the PEM blocks of a text that must have at least one. The errors tell an empty file from a non-PEM file.
fn blocks(text: &[u8], what: &str) -> Result<Vec<Block>, String> {
    if text.iter().all(u8::is_ascii_whitespace) {
        return Err(format!("the file is empty: expected a {what}"));
    }
    let blocks = pem::blocks(text)?;
    if blocks.is_empty() {
        return Err(format!("not PEM: the {what} must be between BEGIN and END lines"));
    }
    Ok(blocks)
}

/// Returns the wanted blocks; there must be at least one. Any other block must satisfy `may_stand_beside`, because the
/// operator who added it expects it to have an effect.
fn choose(
    blocks: Vec<Block>,
    what: &str,
    label: &str,
    is_wanted: impl Fn(&Block) -> bool,
    may_stand_beside: impl Fn(&Block) -> bool,
) -> Result<Vec<Block>, String> {
    let (wanted, others): (Vec<_>, Vec<_>) = blocks.into_iter().partition(is_wanted);
    let misplaced = others.iter().find(|block| !may_stand_beside(block));
    if let Some(other) = misplaced.or(others.first())
        && wanted.is_empty()
    {
        let Block { label: found, line, .. } = other;
        return Err(format!(
            "no {what} found: the file needs a BEGIN {label} block, but line {line} begins {found}{}",
            remedy(other)
        ));
    }
    match misplaced {
        Some(other) => {
            let why = format!("unexpected {} block in a file of {what}s: remove it", other.label);
            Err(at(other, &(why + remedy(other))))
        }
        None => Ok(wanted),
    }
}

fn at(block: &Block, why: &str) -> String {
    format!("line {}: {why}", block.line)
}

/// A hint for the error about a misplaced block, such as how to convert it to a plain certificate.
fn remedy(block: &Block) -> &'static str {
    match &*block.label {
        "TRUSTED CERTIFICATE" => ", or convert it to a plain certificate (openssl x509 -in FILE)",
        "PKCS7" | "CMS" => ", or extract its certificates (openssl pkcs7 -print_certs -in FILE)",
        "X509 CRL" => "; CRLs belong in a separate file",
        _ => "",
    }
}
