//! Changes which CAs a directory trusts, and which of them sign.

use std::path::Path;

use tls::make::{Authority, Inspected, Pair, Validity};

use super::{
    CA_FILE_STEM, CA_VALIDITY_YEARS, CLIENT_KEY_FILE, CaDirectory, INHERITED_CRL_FILE,
    NEXT_KEY_FILE, certificate_of, certificates, chain_path, contains, is_signed_by, other, paths,
};
use crate::deploy::tls::files::{self, PRIVATE, PUBLIC};
use crate::model::failure::Failure;

/// A CA that a directory does not use yet.
pub struct NewCa {
    pub pair: Pair,
    /// The certificates that follow each issued one, for clients that trust only an organisation's root CA.
    pub chain: Option<String>,
}

impl NewCa {
    /// A self-signed CA with a new key.
    pub fn generate(common_name: &str, now_s: i64) -> Result<Self, Failure> {
        let validity = Validity::years(now_s, CA_VALIDITY_YEARS);
        let authority = Authority::new(common_name, validity).map_err(other)?;
        let (cert_pem, key_pem) = (authority.cert_pem().to_owned(), authority.key_pem().to_owned());
        Ok(Self { pair: Pair { cert_pem, key_pem }, chain: None })
    }

    pub(super) fn write_chain(&self, directory: &Path) -> Result<(), Failure> {
        let Some(chain) = &self.chain else { return Ok(()) };
        files::replace(&chain_path(directory, &self.pair.cert_pem)?, chain, PUBLIC)
    }
}

impl CaDirectory {
    /// Issues again the chosen certificates that another CA than the signing one has issued. Returns their names.
    pub fn reissue(
        &self,
        days: u32,
        is_chosen: impl Fn(&Inspected) -> bool,
    ) -> Result<Vec<String>, Failure> {
        self.issue_again(days, |cert, found| {
            is_chosen(found) && !is_signed_by(cert, self.signer(&found.sans).cert_pem())
        })
    }

    /// Adds a CA to `ca.pem`, unless one already waits to sign.
    pub fn add_next_ca(&self, next: &NewCa) -> Result<(), Failure> {
        let (bundle, next_key) = (self.bundle()?, self.directory.join(NEXT_KEY_FILE));
        let waiting = files::read_if_present(&next_key)?;
        if waiting.is_some_and(|key| certificate_of(&bundle, &key).is_some()) {
            return Ok(());
        }
        next.write_chain(&self.directory)?;
        files::replace(&next_key, &next.pair.key_pem, PRIVATE)?;
        self.trust(&next.pair.cert_pem)
    }

    /// Lets the CA of [`Self::add_next_ca`] sign from now on. The old CAs' keys are gone afterwards.
    pub fn switch_to_next_ca(self) -> Result<(), Failure> {
        let next_key = self.directory.join(NEXT_KEY_FILE);
        linux::files::rename(&next_key, &paths(&self.directory, CA_FILE_STEM).1)
            .map_err(|error| files::failed("rename", &next_key, &error))?;
        files::remove(&self.directory.join(CLIENT_KEY_FILE))
    }

    /// Lets `ca` sign the clients' certificates from now on. The members' certificates keep their CA, so no client
    /// needs a new `ca.pem`.
    pub fn add_ca_for_clients(self, ca: &NewCa) -> Result<(), Failure> {
        self.trust(&ca.pair.cert_pem)?;
        files::replace(&self.directory.join(CLIENT_KEY_FILE), &ca.pair.key_pem, PRIVATE)
    }

    /// Trusts CAs whose keys are lost, and keeps their CRLs.
    pub fn inherit(&self, bundle: &str, crls: &str) -> Result<(), Failure> {
        certificates(bundle).try_for_each(|cert| self.trust(cert))?;
        files::replace(&self.directory.join(INHERITED_CRL_FILE), crls, PUBLIC)?;
        self.write_crl()
    }

    /// Leaves only the signing CAs in `ca.pem`.
    pub fn drop_other_cas(&self) -> Result<(), Failure> {
        let signing = std::iter::once(&self.authority).chain(&self.client_authority);
        let bundle = String::from_iter(signing.map(|ca| format!("{}\n", ca.cert_pem().trim())));
        files::replace(&paths(&self.directory, CA_FILE_STEM).0, &bundle, PUBLIC)?;
        self.write_crl()
    }

    fn trust(&self, cert_pem: &str) -> Result<(), Failure> {
        let bundle = self.bundle()?;
        if contains(&bundle, cert_pem) {
            return Ok(());
        }
        let both = format!("{}\n{}\n", bundle.trim_end(), cert_pem.trim());
        files::replace(&paths(&self.directory, CA_FILE_STEM).0, &both, PUBLIC)
    }
}
