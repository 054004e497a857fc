//! Who has access to an application without options. The cases run with real and with fake members.

use std::time::Duration;

use model::Version;
use serde_json::json;

use crate::common::{APP, CLOSED, Etcd, Generation, Provider};
use crate::safety::gateway::Gateway;
use crate::safety::invariants::Protection;

/// How often the pending hooks are run after a change, with a pause for the members in between.
const ROUNDS: u32 = 20;

/// Relates `app` at `db`. Returns the relation, and a client of each member once all units publish its certificate.
fn relate(etcd: &Etcd, app: &str, provider: Option<&Provider>) -> (u32, Vec<Gateway>) {
    let relation = etcd.model.relate(&format!("{app}:etcd"), "etcd:db").unwrap();
    (relation, clients(etcd, relation, provider))
}

fn clients(etcd: &Etcd, relation: u32, provider: Option<&Provider>) -> Vec<Gateway> {
    let published = |unit: &String| Gateway::all_of(&etcd.model.databag_in(relation, unit));
    etcd.settle("all units publish the same working credentials", |etcd| {
        if let Some(provider) = provider {
            provider.answer(etcd);
        }
        let all = Vec::from_iter(etcd.units().iter().map(published));
        all.iter().all(|one| *one == all[0])
            && all[0].len() == all.len()
            && accepting(etcd, &all[0]) == all.len()
    });
    published(&etcd.units()[0])
}

/// How many members accept a write.
fn accepting(etcd: &Etcd, clients: &[Gateway]) -> usize {
    clients.iter().filter(|client| client.put(etcd, "key").is_ok()).count()
}

fn becomes_refused(etcd: &Etcd, clients: &[Gateway]) {
    etcd.model.drain().unwrap();
    etcd.eventually("every member refuses the certificate", || {
        (accepting(etcd, clients) == 0).then_some(())
    });
}

/// What a user with `read` access sees of the peer relation has no private key, also after the Juju leader has changed.
pub fn peer_databags_hold_no_private_key(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 101, 2, &CLOSED);
    etcd.model.deploy_consumer("app", 1).unwrap();
    let (relation, before) = relate(&etcd, "app", None);
    etcd.model.move_leader(&etcd.others(&etcd.juju_leader())[0]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(clients(&etcd, relation, None), before);

    let provider = Provider::for_clients(&etcd, Generation::One);
    etcd.model.set_config(APP, &[("tls-grace", "0")]).unwrap();
    etcd.settle("the client port has its own CA", |etcd| {
        provider.answer(etcd);
        super::client_ca::is_separate(etcd, &provider)
    });
    clients(&etcd, relation, Some(&provider));
    for owner in etcd.units().into_iter().chain([APP.to_owned()]) {
        let bag = format!("{:?}", etcd.peer_bag(&owner));
        assert!(!bag.contains("PRIVATE KEY"), "{owner}: {bag}");
    }
}

/// Every certificate that a relation has had is refused once the relation ends, also by a later unit. Other relations
/// and a new relation of the same application work, and no member restarts.
pub fn access_ends_with_the_relation(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 102, 2, &CLOSED);
    for app in ["leaves", "stays"] {
        etcd.model.deploy_consumer(app, 1).unwrap();
    }
    let ((leaves, first), (stays, _)) =
        (relate(&etcd, "leaves", None), relate(&etcd, "stays", None));
    etcd.model.run_action(&etcd.juju_leader(), "renew-certificates", &json!({})).unwrap();
    let (renewed, starts) = (clients(&etcd, leaves, None), super::starts(&etcd));
    assert_ne!(first, renewed);
    assert_eq!(accepting(&etcd, &first), 2);

    etcd.model.move_leader(&etcd.others(&etcd.juju_leader())[0]).unwrap();
    etcd.model.remove_relation(leaves).unwrap();
    becomes_refused(&etcd, &[first, renewed.clone()].concat());
    relate(&etcd, "leaves", None);
    assert_eq!(super::starts(&etcd), starts);

    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    let url = clients(&etcd, stays, None)[2].url.clone();
    assert_eq!(accepting(&etcd, &[Gateway { url, ..renewed[0].clone() }]), 0);
}

/// The members refuse a provider's certificate too. A provider that generates keys gives the same application the same
/// certificate when it returns.
pub fn access_ends_with_the_relation_under_a_provider(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 103, 1, &[CLOSED[1]]);
    let generation = if juju.major == 3 { Generation::Zero } else { Generation::One };
    let provider = Provider::related(&etcd, generation);
    etcd.model.deploy_consumer("app", 1).unwrap();
    let (relation, client) = relate(&etcd, "app", Some(&provider));
    etcd.model.remove_relation(relation).unwrap();
    becomes_refused(&etcd, &client);
    etcd.store().put("operator", "works");
    relate(&etcd, "app", Some(&provider));
}

/// No port answers a stranger between any two hooks, even if the first hooks find an invalid option or `auth` is still
/// being enabled, or after the options were set and reset.
pub fn new_application_is_never_open(juju: Version) {
    let config = [&CLOSED[..], &[("election-timeout", "1"), ("auth", "true")]].concat();
    let etcd = Etcd::deployed_on(juju, 104, 3, &config);
    let protection = Protection::at_deployment(&etcd);
    let run_hooks = || {
        for _ in 0..ROUNDS {
            while etcd.model.step() {
                protection.check(&etcd);
            }
            etcd.model.wait(Duration::from_secs(5));
            protection.check(&etcd);
        }
    };
    run_hooks();
    etcd.model.set_config(APP, &[("election-timeout", "1000"), ("tls", "true")]).unwrap();
    run_hooks();
    etcd.model.reset_config(APP, "tls").unwrap();
    etcd.model.set_config(APP, &[("auth", "false")]).unwrap();
    run_hooks();
    etcd.becomes_healthy();
    etcd.store().put("key", "value");
}

/// An application with the databag that the charm of 0.6 left keeps HTTP. With TLS it requires certificates, and its
/// clients' keys leave the databag unchanged.
pub fn refreshed_application_keeps_its_scheme_and_its_clients(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 105, 1, &[("tls-grace", "0")]);
    let peers = etcd.model.peer_relation(APP).unwrap();
    let refresh_from = |bag: &[(&str, &str)]| {
        let unrecorded = [("default-tls", ""), ("default-client-cert-auth", "")];
        etcd.model.write_databag(peers, APP, &[bag, &unrecorded].concat()).unwrap();
        etcd.model.refresh(APP, &etcd.charm()).unwrap();
    };
    let answers_stranger = |scheme: &str| {
        Gateway::anonymous(etcd.client_url("etcd/1").replace("http", scheme)).answers(&etcd)
    };
    refresh_from(&[]);
    for (option, _) in CLOSED {
        etcd.model.reset_config(APP, option).unwrap();
    }
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert!(answers_stranger("http") && !etcd.peer_bag(APP).contains_key("tls-phase"));

    super::relate_client(&etcd);
    etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
    super::becomes_tls(&etcd);
    assert!(!answers_stranger("http") && !answers_stranger("https"));

    let relation = etcd.model.relation("app", APP).unwrap();
    let before = clients(&etcd, relation, None);
    let key = json!(etcd.model.databag_in(relation, "etcd/0")["client_key"]);
    let with_keys = etcd.peer_bag(APP)["tls-client-certificates"]
        .replace(r#""key":"""#, &format!(r#""key":{key}"#));
    assert!(with_keys.contains("PRIVATE KEY"));
    refresh_from(&[("tls-clients", &with_keys), ("tls-client-certificates", "")]);
    etcd.becomes_healthy();
    assert_eq!(clients(&etcd, relation, None), before);
    assert!(!format!("{:?}", etcd.peer_bag(APP)).contains("PRIVATE KEY"));
}
