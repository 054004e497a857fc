//! A simulated `tls-certificates` provider for both interface versions. It acts between the hooks of the requesting
//! units.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use tls::make::{Authority, Request, Usage, Validity};

use super::{APP, Etcd};

/// How long the provider's certificates are valid.
const DAYS: u32 = 30;

/// The interface version and behaviour of the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Generation {
    /// Version 0 (reactive charms): the provider generates the keys.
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
        let lifetime_s = Cell::new(None);
        Self { app, endpoint, generation, relation, authority, answered, refusal, lifetime_s }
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
        let pair = self.pair(&self.authority.borrow(), name, name, vec![name.to_owned()]);
        (pair["cert"].as_str().unwrap().to_owned(), pair["key"].as_str().unwrap().to_owned())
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
        let authority = self.authority.borrow();
        let mut texts = vec![("ca".to_owned(), authority.cert_pem().to_owned())];
        for unit in etcd.model.units(APP) {
            let bag = etcd.model.databag(self.endpoint, &unit);
            let Some(name) = bag.get("common_name") else { continue };
            let sans: Vec<String> = serde_json::from_str(&bag["sans"]).unwrap();
            let prefix = &bag["unit_name"];
            assert_eq!(*prefix, unit.replace('/', "_"));
            let pair = self.pair(&authority, &format!("{unit} {sans:?}"), name, sans);
            texts.push((format!("{prefix}.server.cert"), pair["cert"].as_str().unwrap().into()));
            texts.push((format!("{prefix}.server.key"), pair["key"].as_str().unwrap().into()));
            let clients = bag.get("client_cert_requests").cloned().unwrap_or_default();
            let clients: BTreeMap<String, Value> = serde_json::from_str(&clients).unwrap();
            let processed: BTreeMap<&String, Value> = clients
                .keys()
                .map(|name| (name, self.pair(&authority, &format!("{unit} {name}"), name, vec![])))
                .collect();
            texts.push((
                format!("{prefix}.processed_client_requests"),
                json!(processed).to_string(),
            ));
        }
        let texts: Vec<(&str, String)> =
            texts.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
        self.write(etcd, &format!("{}/0", self.app), &texts);
    }

    /// A certificate and its key, made once for each request.
    fn pair(&self, authority: &Authority, request: &str, name: &str, sans: Vec<String>) -> Value {
        let mut answered = self.answered.borrow_mut();
        let text = answered.entry(request.to_owned()).or_insert_with(|| {
            let validity = Validity::days(now_s(), DAYS);
            let request =
                Request { common_name: name.to_owned(), sans, usage: Usage::Both, validity };
            let pair = authority.issue(&request).unwrap();
            json!({"cert": pair.cert_pem, "key": pair.key_pem}).to_string()
        });
        serde_json::from_str(text).unwrap()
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
