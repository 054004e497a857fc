//! Relation `client-certificates`, checked between all hooks.

use std::fs;

use model::Version;
use quorate_tests::cases;

use super::UNIT;
use crate::common::{APP, Etcd, Generation, Provider, Suite};
use crate::safety::invariants::History;
use crate::tls::client_ca::{is_separate, is_shared};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        client_ca_comes_rotates_and_goes_without_an_outage,
        client_ca_outlives_its_only_unit_and_keeps_tls_on
    );
}

fn deployed(juju: Version, count: u32, config: &[(&str, &str)]) -> Etcd {
    let etcd =
        Etcd::deployed_on(juju, 31, count, &[config, &[("client-cert-auth", "true")]].concat());
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd
}

fn client_ca_comes_rotates_and_goes_without_an_outage(juju: Version) {
    let etcd = deployed(juju, 3, &[("tls", "true"), ("tls-grace", "60")]);
    etcd.becomes_healthy();
    let generation = if juju.major == 3 { Generation::Zero } else { Generation::One };
    let provider = Provider::for_clients(&etcd, generation);
    etcd.forget_calls();
    etcd.update();
    etcd.assert_shows(UNIT, "waiting: waiting for a certificate from application client-ca");
    assert_eq!(etcd.calls("systemctl stop"), 0);
    let reaches = |what: &str, is_done: &dyn Fn() -> bool| {
        etcd.eventually(what, || {
            provider.answer(&etcd);
            while etcd.model.step() {
                assert_handshakes(&etcd, &provider);
            }
            etcd.model.wait(std::time::Duration::from_secs(40));
            etcd.model.update_status();
            is_done().then_some(())
        });
        History::default().extend(&etcd).unwrap();
    };
    reaches("the ports are separate", &|| is_separate(&etcd, &provider));
    etcd.model.move_leader(&etcd.others(&etcd.juju_leader())[0]).unwrap();
    provider.replace_authority();
    reaches("the client CA is rotated", &|| is_separate(&etcd, &provider));
    assert_eq!(etcd.calls("systemctl stop"), 3);
    provider.unrelate(&etcd);
    reaches("the ports share their CA", &|| is_shared(&etcd));
    etcd.hooks_never_failed();
}

/// Every running member accepts the credentials that any unit publishes, and no peer port trusts the provider.
fn assert_handshakes(etcd: &Etcd, provider: &Provider) {
    for unit in etcd.units() {
        let bag = etcd.model.databag("etcd:db", &unit);
        for url in bag["connection_string"].split(',') {
            let read = etcd.world().range(url, &bag["client_ca"], &bag["client_cert"]);
            assert!(!read.is_err_and(|error| error.contains("handshake")), "{unit} at {url}");
        }
    }
    let peer_trust = fs::read_to_string(etcd.path("etc/quorate/etcd-0/tls/trust.pem")).unwrap();
    assert!(!peer_trust.contains(provider.authority_pem().trim()));
}

fn client_ca_outlives_its_only_unit_and_keeps_tls_on(juju: Version) {
    let etcd = deployed(juju, 1, &[("tls-grace", "0")]);
    let provider = Provider::for_clients(&etcd, Generation::Zero);
    let becomes_separate = || {
        etcd.settle("the ports are separate", |etcd| {
            provider.answer(etcd);
            is_separate(etcd, &provider)
        });
    };
    etcd.update();
    etcd.assert_shows(UNIT, "blocked: relation client-certificates needs TLS");
    etcd.set(&[("tls", "true")]);
    becomes_separate();
    let mut history = History::default();
    history.extend(&etcd).unwrap();

    // The provider does not respond during the hand-over.
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.model.remove_unit(UNIT).unwrap();
    etcd.settle("the unit is replaced", |etcd| etcd.units() == ["etcd/1"]);
    becomes_separate();
    history.extend(&etcd).unwrap();

    etcd.set(&[("tls", "false")]);
    etcd.assert_shows("etcd/1", "blocked: relation client-certificates needs TLS");
    assert_eq!(etcd.peer_bag(APP)["tls-phase"], "tls");
    provider.unrelate(&etcd);
    etcd.settle("TLS is off", |etcd| {
        is_shared(etcd) && !etcd.peer_bag(APP).contains_key("tls-phase")
    });
    history.extend(&etcd).unwrap();
}
