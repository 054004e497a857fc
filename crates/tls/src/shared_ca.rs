//! Detects that one CA bundle also accepts the certificates issued under another.

use std::path::Path;

use crate::Error;
use crate::facts::CertificateFields;
use crate::file::{FILE_BYTES_MAX, at, read};
use crate::material::certificates;

/// Returns the subject of a CA in the file `other` whose certificates the file `bundle` accepts:
/// `bundle` holds the same CA, or the CA that issued it. Blocks.
///
/// A chain through an intermediate CA that is in neither file is not detected.
///
/// # Errors
///
/// [`Error::File`] when either file cannot be read as certificates.
pub fn shared_ca(bundle: &Path, other: &Path) -> Result<Option<String>, Error> {
    let trusted = load(bundle)?;
    let is_accepted = |ca: &CertificateFields| {
        // A self-signed CA may share its name with an unrelated one, so only its key counts.
        let is_intermediate = ca.issuer != ca.subject;
        trusted.iter().any(|trusted| {
            trusted.public_key == ca.public_key || (is_intermediate && trusted.subject == ca.issuer)
        })
    };
    Ok(load(other)?.into_iter().find(is_accepted).map(|ca| ca.subject))
}

fn load(path: &Path) -> Result<Vec<CertificateFields>, Error> {
    let bundle = certificates(&read(path, FILE_BYTES_MAX)?).map_err(|why| at(path, why))?;
    bundle.iter().map(|der| CertificateFields::read(der).map_err(|why| at(path, why))).collect()
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

    use super::*;

    type Ca = CertifiedIssuer<'static, KeyPair>;

    fn ca(name: &str, parent: Option<&Ca>) -> Ca {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        match parent {
            Some(parent) => CertifiedIssuer::signed_by(params, key, parent).unwrap(),
            None => CertifiedIssuer::self_signed(params, key).unwrap(),
        }
    }

    fn shared(bundle: &[&Ca], other: &[&Ca]) -> Option<String> {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, cas: &[&Ca]| {
            let path = directory.path().join(name);
            std::fs::write(&path, cas.iter().map(|ca| ca.pem()).collect::<String>()).unwrap();
            path
        };
        shared_ca(&write("bundle", bundle), &write("other", other)).unwrap()
    }

    #[test]
    fn a_ca_is_shared_by_its_key_or_through_its_issuer() {
        let (root, namesake) = (ca("root", None), ca("root", None));
        let (clients, peers) = (ca("clients", Some(&root)), ca("peers", Some(&root)));
        assert_eq!(shared(&[&peers, &root], &[&root]).as_deref(), Some("CN=root"));
        assert_eq!(shared(&[&root], &[&clients]).as_deref(), Some("CN=clients"));
        assert_eq!(shared(&[&root], &[&namesake]), None);
        assert_eq!(shared(&[&peers], &[&clients, &root]), None);
    }
}
