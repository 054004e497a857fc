//! Errors in the content of certificate, key, CSR and CRL files.

use crate::Error;
use crate::facts::ParseError;
use crate::pem::PemError;

/// Why a file's content cannot be used. `what` names the expected content, such as `private key`. Lines and positions
/// are counted from 1.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MaterialError {
    #[error("the file is empty: expected a {what}")]
    Empty { what: &'static str },
    #[error("not PEM: the {what} must be between BEGIN and END lines")]
    NotPem { what: &'static str },
    #[error(transparent)]
    Pem(#[from] PemError),
    #[error(
        "no {what} found: the file needs a BEGIN {label} block, but line {line} begins {found}{}",
        remedy(.found)
    )]
    MissingBlock { what: &'static str, label: &'static str, line: usize, found: String },
    #[error("line {line}: unexpected {found} block in a file of {what}s: remove it{}", remedy(.found))]
    UnexpectedBlock { what: &'static str, line: usize, found: String },
    /// The content of the PEM block that begins on `line` is invalid.
    #[error("line {line}: {cause}")]
    InBlock { line: usize, cause: Box<MaterialError> },
    #[error(transparent)]
    Certificate(#[from] ParseError),
    #[error("{0}; if the file is not DER, convert it to PEM (openssl x509, or pkcs12)")]
    NotDerCertificate(ParseError),
    #[error("certificate {position} in the file: {cause}")]
    UnreadableCa { position: usize, cause: ParseError },
    #[error("certificate {position} in the file: cannot be used as a trusted CA: {cause}")]
    UnusableCa { position: usize, cause: webpki::Error },
    #[error(
        "the file is binary but not a DER private key: convert it to PEM (openssl pkey, or pkcs12)"
    )]
    NotDerKey,
    #[error("the key is encrypted: remove its passphrase (openssl pkey)")]
    EncryptedKey,
    #[error(
        "line {line}: the {label} format is not supported: convert the key to PKCS#8 (openssl pkey, or \
         ssh-keygen -p -m PKCS8)"
    )]
    UnsupportedKeyFormat { line: usize, label: String },
    #[error("line {line}: more than one signing request: submit one at a time")]
    SecondSigningRequest { line: usize },
    #[cfg(feature = "connections")]
    #[error("cannot parse the CRL: {0}")]
    MalformedCrl(x509_parser::nom::Err<x509_parser::error::X509Error>),
    #[cfg(feature = "connections")]
    #[error("trailing data after the CRL: write each CRL as a separate PEM block")]
    DataAfterCrl,
}

impl From<MaterialError> for Error {
    fn from(error: MaterialError) -> Self {
        Self::Material(error.to_string())
    }
}

/// A hint for the error about a misplaced block, such as how to convert it to a plain certificate.
fn remedy(label: &str) -> &'static str {
    match label {
        "TRUSTED CERTIFICATE" => ", or convert it to a plain certificate (openssl x509 -in FILE)",
        "PKCS7" | "CMS" => ", or extract its certificates (openssl pkcs7 -print_certs -in FILE)",
        "X509 CRL" => "; CRLs belong in a separate file",
        _ => "",
    }
}
