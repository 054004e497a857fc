//! Reads an organisation's CA.
//!
//! Members trust only the CA that signs, never its issuers: any other certificate below the organisation's root could
//! have the common name `root`.

use std::net::IpAddr;
use std::path::Path;

use tls::make::{
    Authority, Pair, Request, Usage, Validity, certificates_as_pem, inspect, key_as_pem, matches,
    permits,
};

use super::ca_directory::NewCa;
use super::{files, without_loopback};
use crate::model::failure::Failure;
use crate::process::now_s;

/// Reads a CA, and checks that it can sign a member's certificate for `hosts`.
pub fn read(cert: &Path, key: &Path, hosts: &[String]) -> Result<NewCa, Failure> {
    let chain = read_chain(cert)?;
    let key_pem = key_as_pem(&files::read_bytes(key)?).map_err(|error| {
        Failure::Input(format!(
            "cannot read a key without a password from {}: {error}",
            key.display()
        ))
    })?;
    let unusable = |cause: &str| {
        let (cert, key) = (cert.display(), key.display());
        Failure::Input(format!("cannot use the CA in {cert} and {key}: {cause}"))
    };
    let (pair, chain) = (Pair { cert_pem: chain[0].clone(), key_pem }, chain.concat());
    if !matches(&pair.cert_pem, &pair.key_pem) {
        return Err(unusable(
            "the first certificate does not match the key; put the CA's own certificate first",
        ));
    }
    if inspect(&chain).is_ok_and(|found| !(found.not_before..found.not_after).contains(&now_s())) {
        return Err(unusable("it has expired, or is not valid yet"));
    }
    if let Some(host) = hosts.iter().find(|host| !permits(&chain, host)) {
        return Err(unusable(&format!(
            "name constraints do not permit {host}; use a permitted name or address"
        )));
    }
    try_signing(&pair, hosts).map_err(|error| unusable(&error.to_string()))?;
    Ok(NewCa { pair, chain: Some(chain) })
}

/// The certificates in a file, as PEM. There is at least one.
pub fn read_chain(cert: &Path) -> Result<Vec<String>, Failure> {
    certificates_as_pem(&files::read_bytes(cert)?)
        .map_err(|error| Failure::Input(format!("{}: {error}", cert.display())))
}

/// Leaves out the loopback SANs that the name constraints of `chain` forbid, unless they are all that was asked for.
pub(super) fn fit_constraints(request: &mut Request, chain: &str) {
    let needed = without_loopback(&request.sans);
    if needed.is_empty() {
        return;
    }
    request.sans.retain(|san| needed.contains(san) || permits(chain, san));
    let has_dns_name = request.sans.iter().any(|san| san.parse::<IpAddr>().is_err());
    if !has_dns_name && !permits(chain, "localhost") {
        request.common_name = undotted(&request.common_name);
    }
}

/// Without a DNS SAN, OpenSSL applies the constraints on DNS names to a common name with a dot, even to `10.0.0.1`.
pub fn undotted(common_name: &str) -> String {
    common_name.replace('.', "-")
}

fn try_signing(ca: &Pair, hosts: &[String]) -> Result<(), tls::Error> {
    let authority = Authority::from_pem(&ca.cert_pem, &ca.key_pem)?;
    let (common_name, validity) = ("trial".to_owned(), Validity::days(now_s(), 1));
    let request = Request { common_name, sans: hosts.to_vec(), usage: Usage::Both, validity };
    authority.issue(&request).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deploy::tls::ca_directory::certificates;
    use crate::deploy::tls::host_certificates::{HostRequest, Renewal};
    use crate::deploy::tls::member::Member;
    use crate::deploy::tls::pki::Pki;

    /// A CA in DER that permits only `example.com` and 10.0.0.0/8.
    fn constrained(host: &str) -> Result<NewCa, Failure> {
        let place =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/tls/tests/tls/made_by_openssl");
        read(
            &place.join("organisation.der"),
            &place.join("organisation-key.der"),
            &[host.to_owned()],
        )
    }

    #[test]
    fn constrained_ca_issues_without_the_loopback_names() {
        assert!(constrained("192.0.2.1").is_err_and(|why| why.to_string().contains("192.0.2.1")));
        let (directory, member) =
            (tempfile::tempdir().unwrap(), Member::parse("10.0.0.1").unwrap());
        let pki = Pki::create(directory.path(), Some(constrained("10.0.0.1").unwrap())).unwrap();
        let request = HostRequest::new(&member, 100, Renewal::WhenDue);
        pki.issue_host(&request).unwrap();
        assert!(pki.is_host_current(&request).unwrap());
        let issued = pki.clients().trusted("10.0.0.1").unwrap();
        assert_eq!(issued.sans, ["10.0.0.1"]);
        assert_eq!(issued.common_name.unwrap(), "10-0-0-1");
    }

    #[test]
    fn records_of_an_organisations_ca_outlive_the_cluster() {
        let (directory, member) =
            (tempfile::tempdir().unwrap(), Member::parse("10.0.0.1").unwrap());
        let create =
            || Pki::create(directory.path(), Some(constrained("10.0.0.1").unwrap())).unwrap();
        let pki = create();
        pki.issue_host(&HostRequest::new(&member, 100, Renewal::WhenDue)).unwrap();
        let issue =
            |name| files::read(Path::new(&pki.issue_client(name, 100).unwrap().cert)).unwrap();
        let [leaked, app] = ["leaked", "app"].map(issue);
        let backup = pki.host_files(&member).unwrap().remove("tls/backup.pem").unwrap();
        pki.revoke("leaked").unwrap();
        // As in a copy that knows the host only from another copy's record.
        let peer = pki.peers().unwrap().files("10.0.0.1").unwrap();
        [peer.cert, peer.key].into_iter().for_each(|path| std::fs::remove_file(path).unwrap());
        assert!(pki.peers().unwrap().names().unwrap().is_empty());
        pki.erase().unwrap();

        let pki = create();
        assert_eq!(
            [&leaked, &backup, &app].map(|cert| pki.clients().accepts(cert)),
            [false, false, true]
        );
        assert_eq!(pki.revoke("app").unwrap(), 1);
    }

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

        let bundle = format!("\u{feff}{}{}{}", team.key_pem, team.cert_pem, root.cert_pem)
            .replace('\n', "\r\n");
        std::fs::write(&cert, bundle).unwrap();
        let pki = Pki::create(&place, Some(read(&cert, &key, &[]).unwrap())).unwrap();
        let app = files::read(Path::new(&pki.issue_client("app", 100).unwrap().cert)).unwrap();
        tls::make::verify_chain(&app, &team.cert_pem, Usage::Client, now_s()).unwrap();
        assert_eq!(certificates(&app).count(), 3);
        assert!(!(pki.clients().bundle().unwrap() + &app).contains("PRIVATE KEY"));
        assert_eq!(certificates(&pki.clients().bundle().unwrap()).count(), 1);
        assert!(pki.clients().is_current("app", &[], 100));
        assert!(!pki.peers().unwrap().has_issued(&app));
    }
}
