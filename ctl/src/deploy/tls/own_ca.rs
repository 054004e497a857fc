//! Reads an organisation's CA.
//!
//! Members trust only the CA that signs, never its issuers: any other certificate below the organisation's root could
//! have the common name `root`.

use std::path::Path;

use tls::make::{Authority, Pair, Request, Usage, Validity, inspect, matches, verify_chain};

use super::ca_directory::{NewCa, certificates};
use super::{files, with_loopback};
use crate::model::failure::Failure;
use crate::process::now_s;

/// Reads a CA, and checks that it can sign a CRL and a member's certificate for `hosts`.
pub fn read(cert: &Path, key: &Path, hosts: &[String]) -> Result<NewCa, Failure> {
    let (bundle, key_pem) = (files::read(cert)?, files::read(key)?);
    let unusable = |cause: String| {
        let (cert, key) = (cert.display(), key.display());
        Failure::Input(format!("cannot use the CA in {cert} and {key}: {cause}"))
    };
    let Some(own) = certificates(&bundle).next().filter(|first| matches(first, &key_pem)) else {
        let cause = "the first certificate does not match the key; give both in PEM, the key without a password";
        return Err(unusable(cause.to_owned()));
    };
    let pair = Pair { cert_pem: format!("{own}\n"), key_pem };
    if inspect(own).is_ok_and(|found| !(found.not_before..found.not_after).contains(&now_s())) {
        return Err(unusable("it has expired, or is not valid yet".to_owned()));
    }
    try_signing(&pair, hosts).map_err(|error| unusable(error.to_string()))?;
    let chain = certificates(&bundle).map(|cert| format!("{cert}\n"));
    Ok(NewCa { pair, chain: Some(chain.collect()) })
}

fn try_signing(ca: &Pair, hosts: &[String]) -> Result<(), tls::Error> {
    let authority = Authority::from_pem(&ca.cert_pem, &ca.key_pem)?;
    let validity = Validity::days(now_s(), 1);
    authority.revocation_list(&[], validity)?;
    let (common_name, sans) = ("trial".to_owned(), with_loopback(hosts));
    let issued = authority.issue(&Request { common_name, sans, usage: Usage::Both, validity })?;
    verify_chain(&issued.cert_pem, &ca.cert_pem, Usage::Both, now_s())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deploy::tls::pki::Pki;

    #[test]
    fn only_the_signing_ca_is_trusted_and_certificates_carry_the_chain() {
        let directory = tempfile::tempdir().unwrap();
        let [cert, key, place] =
            ["org.pem", "org.key", "tls"].map(|name| directory.path().join(name));
        let [team, root] =
            ["team", "root"].map(|name| NewCa::generate(name, now_s()).unwrap().pair);
        std::fs::write(&key, &team.key_pem).unwrap();
        std::fs::write(&cert, root.cert_pem.clone() + &team.cert_pem).unwrap();
        assert!(read(&cert, &key, &[]).is_err());

        let bundle = format!("\u{feff}{}{}", team.cert_pem, root.cert_pem).replace('\n', "\r\n");
        std::fs::write(&cert, bundle).unwrap();
        let pki = Pki::create(&place, Some(read(&cert, &key, &[]).unwrap())).unwrap();
        let app = files::read(Path::new(&pki.issue_client("app", 100).unwrap().cert)).unwrap();
        verify_chain(&app, &team.cert_pem, Usage::Client, now_s()).unwrap();
        assert_eq!(certificates(&app).count(), 3);
        assert_eq!(certificates(&pki.clients().bundle().unwrap()).count(), 1);
        assert!(pki.clients().is_current("app", &[], 100));
        assert!(!pki.peers().unwrap().has_issued(&app));
    }
}
