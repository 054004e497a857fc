//! A renewal gets a new certificate from every kind of provider.

use std::collections::BTreeSet;
use std::time::Duration;

use model::Version;
use quorate_tests::cases;
use serde_json::{Value, json};
use tls::make::inspect;

use crate::common::{Etcd, Generation, Provider, Suite};

/// How long the certificates are valid that expire during a test.
const LIFETIME_S: i64 = 900;

const GENERATIONS: [Generation; 3] = [Generation::Zero, Generation::One, Generation::Vault];

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        renewal_by_action_replaces_every_certificate,
        renewal_comes_before_any_certificate_expires,
        renewal_by_easyrsa_survives_a_change_of_the_juju_leader,
        renewal_replaces_an_expired_certificate_that_easyrsa_has_kept
    );
}

/// Two units and a client on `db`, all with certificates of the provider.
struct Deployment {
    etcd: Etcd,
    provider: Provider,
    client: u32,
}

impl Deployment {
    fn new(juju: Version, generation: Generation, lifetime_s: Option<i64>) -> Self {
        let etcd = Etcd::deployed_on(juju, 7, 2, &[("tls-grace", "0")]);
        let provider = Provider::related(&etcd, generation);
        if let Some(lifetime_s) = lifetime_s {
            provider.sign_for(lifetime_s);
        }
        etcd.model.deploy_consumer("app", 1).unwrap();
        let client = etcd.model.relate("app:etcd", "etcd:db").unwrap();
        let this = Self { etcd, provider, client };
        this.becomes_healthy();
        this
    }

    fn becomes_healthy(&self) {
        self.etcd.settle("every request is answered", |etcd| {
            self.provider.answer(etcd);
            etcd.what_is_wrong().is_none()
        });
        self.etcd.model.drain().unwrap();
        self.etcd.hooks_never_failed();
    }

    /// The certificates of the unit's member, of its operator and of the client.
    fn certificates(&self, unit: &str) -> [String; 3] {
        let file = format!("var/lib/quorate-charm/{}/certificates.json", unit.replace('/', "-"));
        let text = std::fs::read(self.etcd.model.root(unit).unwrap().join(file)).unwrap();
        let store: Value = serde_json::from_slice(&text).unwrap();
        let held = |purpose: &str| {
            store["credentials"][purpose]["held"]["certificate"].as_str().unwrap().to_owned()
        };
        let of_client = self.etcd.model.databag_in(self.client, unit)["client_cert"].clone();
        [held("member"), held("operator"), of_client]
    }

    /// Runs the action on the Juju leader, and asserts that it gets new certificates with the same common names.
    #[track_caller]
    fn renew(&self) {
        let leader = self.etcd.juju_leader();
        let before = self.certificates(&leader);
        self.etcd.model.run_action(&leader, "renew-certificates", &json!({})).unwrap();
        self.becomes_healthy();
        for (old, new) in before.iter().zip(self.certificates(&leader)) {
            let name = inspect(old).unwrap().common_name;
            assert!(*old != new, "the certificate of {name:?} was not renewed");
            assert_eq!(inspect(&new).unwrap().common_name, name);
        }
    }
}

fn renewal_by_action_replaces_every_certificate(juju: Version) {
    for generation in GENERATIONS {
        let deployment = Deployment::new(juju, generation, None);
        deployment.renew();
        deployment.renew();
    }
}

/// Each certificate is also renewed only once in its lifetime, because a replacement disturbs some clients.
fn renewal_comes_before_any_certificate_expires(juju: Version) {
    for generation in GENERATIONS {
        let deployment = Deployment::new(juju, generation, Some(LIFETIME_S));
        let Deployment { etcd, provider, .. } = &deployment;
        let end_s = etcd.unix_s() + LIFETIME_S * 5 / 3;
        let mut seen = BTreeSet::new();
        while etcd.unix_s() < end_s {
            etcd.model.pass(Duration::from_secs(30));
            etcd.model.drain().unwrap();
            provider.answer(etcd);
            for certificate in etcd.units().iter().flat_map(|unit| deployment.certificates(unit)) {
                let found = inspect(&certificate).unwrap();
                let name = found.common_name;
                assert!(found.not_after > etcd.unix_s(), "{generation:?}: {name:?} has expired");
                if name.as_deref() == Some("app") {
                    seen.insert(certificate);
                }
            }
        }
        assert_eq!(seen.len(), 3, "{generation:?}: the client's certificates");
        deployment.becomes_healthy();
    }
}

/// All members have one common name, so easyrsa marks a certificate that is still in use as revoked.
fn renewal_by_easyrsa_survives_a_change_of_the_juju_leader(juju: Version) {
    let deployment = Deployment::new(juju, Generation::Zero, None);
    let Deployment { etcd, provider, .. } = &deployment;
    for _ in 0..3 {
        deployment.renew();
        let next = etcd.others(&etcd.juju_leader()).remove(0);
        let before = deployment.certificates(&next);
        assert!(provider.revoked().iter().any(|revoked| revoked.trim() == before[0].trim()));
        etcd.model.move_leader(&next).unwrap();
        deployment.becomes_healthy();
        assert!(deployment.certificates(&next) == before, "the new leader replaced a certificate");
    }
}

/// easyrsa answers a first request with the certificate that an earlier client of that name had.
fn renewal_replaces_an_expired_certificate_that_easyrsa_has_kept(juju: Version) {
    let mut deployment = Deployment::new(juju, Generation::Zero, Some(LIFETIME_S));
    let Deployment { etcd, provider, client } = &deployment;
    etcd.model.remove_relation(*client).unwrap();
    provider.sign_for(100 * LIFETIME_S);
    let expired_s = etcd.unix_s() + LIFETIME_S;
    etcd.settle("the client's certificate has expired", |etcd| {
        provider.answer(etcd);
        etcd.unix_s() > expired_s
    });
    deployment.client = etcd.model.relate("app:etcd", "etcd:db").unwrap();
    deployment.becomes_healthy();
    let leader = deployment.etcd.juju_leader();
    deployment.etcd.model.run_action(&leader, "renew-certificates", &json!({})).unwrap();
    deployment.becomes_healthy();
    let [.., of_client] = deployment.certificates(&leader);
    assert!(inspect(&of_client).unwrap().not_after > deployment.etcd.unix_s());
}
