//! Generates, signs and parses keys, CSRs and certificates.

use serde::{Deserialize, Serialize};
use tls::make::{
    Authority, Usage, Validity, inspect, matches, new_key, new_rsa_key, signing_request,
    verify_chain,
};

use crate::model::credentials::{KeyKind, RedactedString, SubjectNames};

/// The usage of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CertificateUsage {
    /// Used by a member, as both server and client.
    Member,
    /// Used by a client.
    Client,
}

/// A certificate to verify, with the expected key, CA and usage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateCheck {
    /// The certificate and its intermediates, PEM.
    pub chain: String,
    /// The private key that the certificate must match.
    pub key: RedactedString,
    /// The CA that the certificate must chain to, PEM.
    pub authority: String,
    /// The usage that the certificate must allow.
    pub usage: CertificateUsage,
    /// Current time in Unix seconds.
    pub now_s: i64,
}

/// A CA certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaKeyPair {
    /// The CA certificate, PEM.
    pub certificate: String,
    /// The CA's private key.
    pub key: RedactedString,
}

/// A private key and its CSR.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyAndRequest {
    /// The private key.
    pub key: RedactedString,
    /// The CSR, PEM.
    pub request: String,
}

/// The result of parsing and verifying a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateDetails {
    /// Common name.
    pub common_name: Option<String>,
    /// Start of validity, in Unix seconds.
    pub not_before_s: i64,
    /// Expiry time, in Unix seconds.
    pub not_after_s: i64,
    /// Why the certificate is unusable; `None` if it is usable.
    pub problem: Option<String>,
}

/// Generates a key and a CSR for each element of `names`.
///
/// # Errors
///
/// When generation fails, for example because a name is invalid.
pub fn request(names: &[SubjectNames], kind: KeyKind) -> Result<Vec<KeyAndRequest>, tls::Error> {
    names.iter().map(|names| request_one(names, kind)).collect()
}

fn request_one(names: &SubjectNames, kind: KeyKind) -> Result<KeyAndRequest, tls::Error> {
    let key = match kind {
        KeyKind::Ecdsa => new_key(),
        KeyKind::Rsa => new_rsa_key(),
    }?;
    let request = signing_request(&key, &names.common_name, &names.sans)?;
    Ok(KeyAndRequest { key: RedactedString(key), request })
}

/// Generates a CA that is valid for `days` from `now_s`.
///
/// # Errors
///
/// When the name is invalid in a certificate.
pub fn authority(name: &str, days: u32, now_s: i64) -> Result<CaKeyPair, tls::Error> {
    let authority = Authority::new(name, Validity::days(now_s, days))?;
    Ok(CaKeyPair {
        certificate: authority.cert_pem().to_owned(),
        key: RedactedString(authority.key_pem().to_owned()),
    })
}

/// Signs CSRs. The PEM certificates are valid for `days` from `now_s`, and never longer than the CA.
///
/// # Errors
///
/// When the CA is unusable. An invalid CSR yields an `Err` at its position in the result.
pub fn sign(
    pair: &CaKeyPair,
    requests: &[(String, CertificateUsage)],
    days: u32,
    now_s: i64,
) -> Result<Vec<Result<String, tls::Error>>, tls::Error> {
    let authority = Authority::from_pem(&pair.certificate, &pair.key.0)?;
    let own = inspect(&pair.certificate)?;
    let mut validity = Validity::days(now_s, days);
    validity.not_before = validity.not_before.max(own.not_before);
    validity.not_after = validity.not_after.min(own.not_after);
    let sign = |(request, usage): &(String, CertificateUsage)| {
        authority.sign(request, tls_usage(*usage), validity)
    };
    Ok(requests.iter().map(sign).collect())
}

/// Parses and verifies a certificate. A parse error is reported in [`CertificateDetails::problem`].
pub fn check_certificate(check: &CertificateCheck) -> CertificateDetails {
    let found = match inspect(&check.chain) {
        Ok(found) => found,
        Err(error) => {
            let problem = Some(error.to_string());
            return CertificateDetails {
                common_name: None,
                not_before_s: 0,
                not_after_s: 0,
                problem,
            };
        }
    };
    let problem = if matches(&check.chain, &check.key.0) {
        verify_chain(&check.chain, &check.authority, tls_usage(check.usage), check.now_s)
            .err()
            .map(|error| error.to_string())
    } else {
        Some("it does not match the private key of the CSR".to_owned())
    };
    CertificateDetails {
        common_name: found.common_name,
        not_before_s: found.not_before,
        not_after_s: found.not_after,
        problem,
    }
}

fn tls_usage(usage: CertificateUsage) -> Usage {
    match usage {
        CertificateUsage::Member => Usage::Both,
        CertificateUsage::Client => Usage::Client,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_S: i64 = 1_800_000_000;
    const DAY_S: i64 = 24 * 3600;

    fn names(name: &str, sans: &[&str]) -> SubjectNames {
        let sans = sans.iter().map(|san| (*san).to_owned()).collect();
        SubjectNames { common_name: name.to_owned(), sans }
    }

    fn new_authority() -> CaKeyPair {
        authority("etcd authority", 10, NOW_S).unwrap()
    }

    fn requested(names: SubjectNames) -> KeyAndRequest {
        requested_with(names, KeyKind::Ecdsa)
    }

    fn requested_with(names: SubjectNames, kind: KeyKind) -> KeyAndRequest {
        request(&[names], kind).unwrap().remove(0)
    }

    fn signed(authority: &CaKeyPair, request: &str, usage: CertificateUsage, days: u32) -> String {
        sign(authority, &[(request.to_owned(), usage)], days, NOW_S).unwrap().remove(0).unwrap()
    }

    fn details(
        chain: &str,
        key: &RedactedString,
        authority: &CaKeyPair,
        usage: CertificateUsage,
    ) -> CertificateDetails {
        check_certificate(&CertificateCheck {
            chain: chain.to_owned(),
            key: key.clone(),
            authority: authority.certificate.clone(),
            usage,
            now_s: NOW_S,
        })
    }

    #[test]
    fn signed_csr_yields_a_certificate_with_its_names_and_key() {
        let authority = new_authority();
        let asked = requested(names("etcd", &["10.0.0.1", "fd00::1", "localhost"]));
        let certificate = signed(&authority, &asked.request, CertificateUsage::Member, 5);
        let found = details(&certificate, &asked.key, &authority, CertificateUsage::Member);
        assert_eq!(found.problem, None);
        assert_eq!(found.common_name.as_deref(), Some("etcd"));
        assert_eq!(found.not_after_s, NOW_S + 5 * DAY_S);
        let sans = inspect(&certificate).unwrap().sans;
        for san in ["10.0.0.1", "fd00::1", "localhost"] {
            assert!(sans.contains(&san.to_owned()), "{sans:?}");
        }
    }

    /// By default Vault signs only RSA keys.
    #[test]
    fn a_request_with_an_rsa_key_gives_a_certificate_as_well() {
        let authority = new_authority();
        let asked = requested_with(names("etcd", &["10.0.0.1"]), KeyKind::Rsa);
        let certificate = signed(&authority, &asked.request, CertificateUsage::Member, 5);
        let found = details(&certificate, &asked.key, &authority, CertificateUsage::Member);
        assert_eq!(found.problem, None);
        assert!(asked.request.len() > 800, "a key of 2048 bits alone has 392 characters");
    }

    #[test]
    fn certificate_never_outlives_its_ca() {
        let authority = new_authority();
        let asked = requested(names("etcd", &[]));
        let certificate = signed(&authority, &asked.request, CertificateUsage::Client, 1000);
        assert_eq!(inspect(&certificate).unwrap().not_after, NOW_S + 10 * DAY_S);
    }

    #[test]
    fn certificates_of_a_p521_ca_are_verified() {
        macro_rules! made {
            ($name:literal) => {
                include_str!(concat!("../../../../crates/tls/tests/tls/made_by_openssl/", $name))
            };
        }
        let authority = CaKeyPair {
            certificate: made!("authority-p521.pem").to_owned(),
            key: RedactedString::default(),
        };
        let key = RedactedString(made!("by-p521-authority.key").to_owned());
        let found =
            details(made!("by-p521-authority.pem"), &key, &authority, CertificateUsage::Client);
        assert_eq!(found.problem, None);
    }

    #[test]
    fn unusable_certificate_reports_the_reason() {
        let authority = new_authority();
        let other = new_authority();
        let asked = requested(names("etcd", &["10.0.0.1"]));
        let certificate = signed(&authority, &asked.request, CertificateUsage::Client, 5);
        let key = requested(names("etcd", &[])).key;
        for (chain, key, authority, usage, why) in [
            (
                certificate.as_str(),
                &key,
                &authority,
                CertificateUsage::Client,
                "does not match the private key",
            ),
            (certificate.as_str(), &asked.key, &other, CertificateUsage::Client, "verify"),
            (certificate.as_str(), &asked.key, &authority, CertificateUsage::Member, "verify"),
            ("nothing", &asked.key, &authority, CertificateUsage::Client, "PEM"),
        ] {
            let problem = details(chain, key, authority, usage).problem.unwrap();
            assert!(problem.contains(why), "{why}: {problem}");
        }
    }

    #[test]
    fn invalid_csr_yields_an_error_at_its_position() {
        let requests = [("nothing".to_owned(), CertificateUsage::Client)];
        let signed = sign(&new_authority(), &requests, 1, NOW_S).unwrap();
        assert!(signed[0].is_err(), "{signed:?}");
        assert!(request(&[names("etcd", &["not a name"])], KeyKind::Ecdsa).is_err());
    }
}
