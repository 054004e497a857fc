//! A simulated `tls-certificates` provider for both interface versions. It acts between the hooks of the requesting
//! units.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use tls::make::{Authority, Request, Usage, Validity};

use super::easyrsa::Easyrsa;
use super::{APP, Etcd};

/// How long the provider's certificates are valid.
const DAYS: u32 = 30;

/// The interface version and behaviour of the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Generation {
    /// Version 0, as [`Easyrsa`] speaks it: the provider generates the keys.
    Zero,
    /// Version 1: the provider signs CSRs.
    One,
    /// Like the Vault charm: signs only CSRs with RSA keys, and reports an error for others.
    Vault,
}

/// The provider, related to the application under test.
pub struct Provider {
    /// The provider's application, and the endpoint of the charm that it is related to.
    app: &'static str,
    endpoint: &'static str,
    generation: Generation,
    relation: u32,
    authority: RefCell<Authority>,
    /// The responses issued by the current CA, by request.
    answered: RefCell<BTreeMap<String, String>>,
    /// The same for version 0.
    easyrsa: RefCell<Easyrsa>,
    /// If set, the error with which the provider rejects every request.
    refusal: RefCell<Option<String>>,
    /// If set, the seconds for which a signed certificate is valid.
    lifetime_s: Cell<Option<i64>>,
}

impl Provider {
    /// `juju deploy` and `juju integrate`.
    pub fn related(etcd: &Etcd, generation: Generation) -> Self {
        Self::at(etcd, generation, "ca", "etcd:certificates")
    }

    /// A provider for the client port only.
    pub fn for_clients(etcd: &Etcd, generation: Generation) -> Self {
        Self::at(etcd, generation, "client-ca", "etcd:client-certificates")
    }

    fn at(etcd: &Etcd, generation: Generation, app: &'static str, endpoint: &'static str) -> Self {
        etcd.model.deploy_consumer(app, 1).unwrap();
        let relation = etcd.model.relate(&format!("{app}:certificates"), endpoint).unwrap();
        let authority = RefCell::new(authority());
        let (answered, refusal) = (RefCell::default(), RefCell::default());
        let (easyrsa, lifetime_s) = (RefCell::default(), Cell::new(None));
        Self {
            app,
            endpoint,
            generation,
            relation,
            authority,
            answered,
            easyrsa,
            refusal,
            lifetime_s,
        }
    }

    /// Responds to pending requests. Call it repeatedly, in place of the provider's hooks.
    pub fn answer(&self, etcd: &Etcd) {
        match self.generation {
            Generation::Zero => self.make(etcd),
            Generation::One | Generation::Vault => self.sign(etcd),
        }
    }

    /// Replaces the CA, so that all certificates are reissued at once.
    pub fn replace_authority(&self) {
        *self.authority.borrow_mut() = authority();
        self.answered.borrow_mut().clear();
        self.easyrsa.take();
    }

    /// The certificates that a provider of version 0 has marked as revoked.
    pub fn revoked(&self) -> Vec<String> {
        self.easyrsa.borrow().revoked.clone()
    }

    /// Rejects every later request with `why`, or resumes signing if it is `None`.
    pub fn refuse(&self, why: Option<&str>) {
        *self.refusal.borrow_mut() = why.map(str::to_owned);
    }

    /// Makes later certificates expire `lifetime_s` after they are signed.
    pub fn sign_for(&self, lifetime_s: i64) {
        self.lifetime_s.set(Some(lifetime_s));
    }

    fn validity(&self, etcd: &Etcd) -> Validity {
        match self.lifetime_s.get() {
            Some(lifetime_s) => {
                Validity { not_before: etcd.unix_s(), not_after: etcd.unix_s() + lifetime_s }
            }
            None => Validity::days(now_s(), DAYS),
        }
    }

    /// The reason for rejecting `request`, if any.
    fn refusal(&self, request: &str) -> Option<String> {
        let is_unfit = self.generation == Generation::Vault && !is_rsa(request);
        let other_key = || "role requires keys of type rsa".to_owned();
        self.refusal.borrow().clone().or_else(|| is_unfit.then(other_key))
    }

    /// The CA certificate in PEM.
    pub fn authority_pem(&self) -> String {
        self.authority.borrow().cert_pem().to_owned()
    }

    /// A certificate and its key for another application, with `name` as its common name and SAN.
    pub fn issue(&self, name: &str) -> (String, String) {
        let (common_name, validity) = (name.to_owned(), Validity::days(now_s(), DAYS));
        let request =
            Request { common_name, sans: vec![name.to_owned()], usage: Usage::Both, validity };
        let pair = self.authority.borrow().issue(&request).unwrap();
        (pair.cert_pem, pair.key_pem)
    }

    /// Removes the relation by force, and relates the same endpoints again.
    pub fn relate_again(&mut self, etcd: &Etcd) {
        etcd.model.force_remove_relation(self.relation).unwrap();
        let own = format!("{}:certificates", self.app);
        self.relation = etcd.model.relate(&own, self.endpoint).unwrap();
    }

    /// `juju remove-relation`.
    pub fn unrelate(&self, etcd: &Etcd) {
        etcd.model.remove_relation(self.relation).unwrap();
    }

    fn sign(&self, etcd: &Etcd) {
        let authority = self.authority.borrow();
        let (mut entries, mut errors) = (Vec::new(), Vec::new());
        for unit in etcd.model.units(APP) {
            let bag = etcd.model.databag(self.endpoint, &unit);
            let asked = bag.get("certificate_signing_requests").cloned().unwrap_or_default();
            let asked: Vec<Value> = serde_json::from_str(&asked).unwrap_or_default();
            for one in asked {
                let request = one["certificate_signing_request"].as_str().unwrap().to_owned();
                if let Some(why) = self.refusal(&request) {
                    let error = json!({"code": 102, "name": "domain_not_allowed", "message": why});
                    errors.push(json!({"certificate_signing_request": request, "error": error}));
                    continue;
                }
                let mut answered = self.answered.borrow_mut();
                let certificate = answered.entry(request.clone()).or_insert_with(|| {
                    authority.sign(&request, Usage::Both, self.validity(etcd)).unwrap()
                });
                entries.push(json!({
                    "ca": authority.cert_pem(),
                    "chain": [certificate.as_str(), authority.cert_pem()],
                    "certificate_signing_request": request,
                    "certificate": certificate.as_str(),
                }));
            }
        }
        let mut texts = vec![("certificates", Value::from(entries).to_string())];
        if self.generation == Generation::Vault {
            texts.push(("request_errors", Value::from(errors).to_string()));
        }
        self.write(etcd, self.app, &texts);
    }

    fn make(&self, etcd: &Etcd) {
        let requests = |unit: &String| etcd.model.databag_in(self.relation, unit);
        let requests: Vec<_> = etcd.units().iter().map(requests).collect();
        let own = format!("{}/0", self.app);
        let published = etcd.model.databag_in(self.relation, &own);
        let (authority, validity) = (self.authority.borrow(), self.validity(etcd));
        let bag = self.easyrsa.borrow_mut().answer(&authority, validity, &requests, published);
        let texts: Vec<_> = bag.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
        self.write(etcd, &own, &texts);
    }

    fn write(&self, etcd: &Etcd, of: &str, texts: &[(&str, String)]) {
        let before = etcd.model.databag(self.endpoint, of);
        let changed: Vec<(&str, &str)> = texts
            .iter()
            .filter(|(key, text)| before.get(*key) != Some(text))
            .map(|(key, text)| (*key, text.as_str()))
            .collect();
        if !changed.is_empty() {
            // The relation may be gone by now.
            drop(etcd.model.write_databag(self.relation, of, &changed));
        }
    }
}

/// A CSR for a 2048-bit RSA key has about 900 characters; one for a P-256 key about 500.
fn is_rsa(request: &str) -> bool {
    request.len() > 800
}

fn authority() -> Authority {
    Authority::new("authority of the test", Validity::days(now_s(), 10 * DAYS)).unwrap()
}

fn now_s() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    i64::try_from(since.as_secs()).unwrap()
}
