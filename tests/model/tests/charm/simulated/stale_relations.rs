//! Relation IDs that Juju still lists after a removal by force, and that lead to the next relation of their endpoints.

use model::{Bag, Version};
use quorate_tests::cases;
use serde_json::Value;

use super::UNIT;
use crate::auth::requirer::request;
use crate::common::{APP, Etcd, Generation, Provider, Suite};

const SECURED: [(&str, &str); 3] = [("tls", "true"), ("auth", "true"), ("tls-grace", "0")];

pub fn add(suite: &mut Suite<'_>) {
    for endpoint in ["db", "client", "proxy", "cos-agent"] {
        let name = format!("stale_id_changes_no_certificate_on_{}", endpoint.replace('-', "_"));
        for juju in [Version::V3_6, Version::V4_0] {
            let name = format!("{name}_juju_{}", juju.major);
            suite.simulated(name, move || certificate_is_stable(juju, endpoint));
        }
    }
    cases!(
        suite.scenario(),
        forced_removal_fails_no_hook,
        stale_id_is_never_read_or_written,
        stale_id_keeps_no_user_prefix_or_secret,
        stale_id_fails_no_hook_before_the_unit_has_joined,
        stale_id_of_a_provider_is_ignored,
        two_endpoints_of_one_application_are_not_stale
    );
}

fn secured(juju: Version) -> Etcd {
    let etcd = Etcd::healthy_on(juju, 7, 2, &SECURED);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd
}

fn relate(etcd: &Etcd, endpoint: &str) -> u32 {
    etcd.model.relate("app:etcd", &format!("{APP}:{endpoint}")).unwrap()
}

/// The databags of both units and the application.
fn published(etcd: &Etcd, relation: u32) -> [Bag; 3] {
    [UNIT, "etcd/1", APP].map(|of| etcd.model.databag_in(relation, of))
}

/// Further hooks change nothing, nor does the restart of the agents that clears stale IDs.
#[track_caller]
fn assert_stable(etcd: &Etcd, relation: u32) {
    etcd.becomes_healthy();
    etcd.update();
    let before = published(etcd, relation);
    for round in 0..4 {
        if round == 3 {
            etcd.units().iter().for_each(|unit| etcd.model.restart_agent(unit).unwrap());
        }
        etcd.update();
        assert!(published(etcd, relation) == before, "a databag changed in round {round}");
    }
    etcd.hooks_never_failed();
}

/// The relation numbers in a list of the published state of authentication.
fn relations_in(etcd: &Etcd, list: &str) -> Vec<u64> {
    let state: Value = serde_json::from_str(&etcd.peer_bag(APP)["auth"]).unwrap();
    state[list].as_array().unwrap().iter().map(|one| one["relation"].as_u64().unwrap()).collect()
}

fn shared_secrets(etcd: &Etcd) -> usize {
    etcd.model.secrets_of(APP).iter().filter(|(label, _)| label.is_empty()).count()
}

/// Juju 4 runs the `-departed` hooks, in which `network-get` fails unless it is given another relation.
fn forced_removal_fails_no_hook(juju: Version) {
    let etcd = secured(juju);
    let endpoints = ["db", "client", "proxy", "etcd-client", "cos-agent", "s3-credentials"];
    let relations = endpoints.map(|endpoint| relate(&etcd, endpoint));
    etcd.model.drain().unwrap();
    etcd.forget_calls();
    for relation in relations {
        etcd.model.force_remove_relation(relation).unwrap();
    }
    etcd.update();
    etcd.becomes_healthy();
    let has_departed = etcd.model.journal().iter().any(|entry| entry.hook.ends_with("-departed"));
    assert_eq!(has_departed, juju.major == 4);
    assert_eq!(etcd.calls("systemctl stop"), 0, "the member's addresses have not changed");
}

/// Juju 4 refuses the commit of a hook that has read one databag through two IDs.
fn stale_id_is_never_read_or_written(juju: Version) {
    let etcd = secured(juju);
    let old = relate(&etcd, "db");
    etcd.becomes_healthy();
    etcd.model.force_remove_relation(old).unwrap();
    etcd.forget_calls();
    let new = relate(&etcd, "db");
    assert_stable(&etcd, new);
    assert!(published(&etcd, new)[0].contains_key("connection_string"));
    let stale = format!("db:{old}");
    let calls = etcd.world().calls.clone();
    let (asked, other): (Vec<_>, Vec<_>) = calls
        .iter()
        .filter(|call| call.split(' ').any(|word| word == stale))
        .partition(|call| call.contains(" network-get "));
    assert!(!asked.is_empty() && other.is_empty(), "{other:#?}");
}

fn certificate_is_stable(juju: Version, endpoint: &str) {
    let etcd = secured(juju);
    etcd.set(&[("client-cert-auth", "true")]);
    let mut relation = relate(&etcd, endpoint);
    let has_certificate = |number| {
        etcd.peer_bag(APP)["tls-client-certificates"].contains(&format!("relation-{number}"))
    };
    for _ in 0..2 {
        etcd.becomes_healthy();
        assert!(has_certificate(relation));
        let old = relation;
        etcd.model.force_remove_relation(old).unwrap();
        relation = relate(&etcd, endpoint);
        etcd.becomes_healthy();
        assert!(!has_certificate(old));
    }
    assert_stable(&etcd, relation);
    assert!(format!("{:?}", published(&etcd, relation)[0]).contains("PRIVATE KEY"));
}

/// The successor is then removed in the ordinary way, and the stale ID does not take its place.
fn stale_id_keeps_no_user_prefix_or_secret(juju: Version) {
    let etcd = secured(juju);
    let old = relate(&etcd, "etcd-client");
    request(&etcd, "app", old);
    etcd.becomes_healthy();
    etcd.model.force_remove_relation(old).unwrap();
    etcd.model.update_status();
    let new = relate(&etcd, "etcd-client");
    request(&etcd, "app", new);
    etcd.becomes_healthy();
    etcd.model.pass(std::time::Duration::from_secs(1));
    etcd.update();
    for list in ["grants", "prefixes"] {
        assert_eq!(relations_in(&etcd, list), [u64::from(new)], "{list}");
    }
    let secret = &etcd.model.databag_in(new, APP)["secret-user"];
    assert_eq!(etcd.model.granted_secret(secret, new).unwrap()["username"], "app");
    assert_eq!((shared_secrets(&etcd), etcd.calls("secret-grant")), (2, 4));

    etcd.model.remove_relation(new).unwrap();
    etcd.model.drain().unwrap();
    assert!(relations_in(&etcd, "grants").is_empty());
    etcd.hooks_never_failed();
}

/// A unit whose hook fails never joins, so the error would be permanent.
fn stale_id_fails_no_hook_before_the_unit_has_joined(juju: Version) {
    for endpoint in [
        "db",
        "client",
        "proxy",
        "cos-agent",
        "s3-credentials",
        "azure-credentials",
        "gcs-credentials",
    ] {
        let etcd = Etcd::healthy_on(juju, 7, 1, &[]);
        etcd.model.deploy_consumer("app", 1).unwrap();
        let old = relate(&etcd, endpoint);
        etcd.model.drain().unwrap();
        let before = published(&etcd, old);
        etcd.model.force_remove_relation(old).unwrap();
        etcd.model.update_status();
        let new = relate(&etcd, endpoint);
        etcd.model.drain().unwrap();
        etcd.hooks_never_failed();
        assert_eq!(published(&etcd, new), before, "{endpoint}");
    }
}

fn stale_id_of_a_provider_is_ignored(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 2, &[("tls-grace", "0")]);
    let mut providers =
        [Provider::related(&etcd, Generation::One), Provider::for_clients(&etcd, Generation::One)];
    let settle = |providers: &[Provider; 2]| {
        etcd.settle("both providers have answered", |etcd| {
            providers.iter().for_each(|provider| provider.answer(etcd));
            etcd.what_is_wrong().is_none()
                && etcd.peer_bag(APP).get("tls-phase").is_some_and(|phase| phase == "tls")
        });
    };
    settle(&providers);
    etcd.model.update_status();
    providers.iter_mut().for_each(|provider| provider.relate_again(&etcd));
    etcd.forget_calls();
    etcd.model.drain().unwrap();
    etcd.hooks_never_failed();
    settle(&providers);
    assert_eq!(etcd.calls("systemctl stop"), 0, "TLS was turned off meanwhile");
    for app in ["ca", "client-ca"] {
        let relation = etcd.model.relation(app, APP).unwrap();
        assert!(published(&etcd, relation)[0].contains_key("certificate_signing_requests"));
        assert_stable(&etcd, relation);
    }
}

/// Juju allows an application to relate several of its endpoints to one of ours.
fn two_endpoints_of_one_application_are_not_stale(juju: Version) {
    for is_simultaneous in [false, true] {
        let etcd = secured(juju);
        let relations = [("a", "db"), ("b", "db"), ("c", "etcd-client"), ("d", "etcd-client")].map(
            |(own, ours)| {
                let relation =
                    etcd.model.relate(&format!("app:{own}"), &format!("{APP}:{ours}")).unwrap();
                if ours == "etcd-client" {
                    request(&etcd, "app", relation);
                }
                if !is_simultaneous {
                    etcd.becomes_healthy();
                }
                relation
            },
        );
        etcd.becomes_healthy();
        for relation in &relations[..2] {
            assert!(
                published(&etcd, *relation)[..2].iter().all(|bag| bag.contains_key("client_key"))
            );
        }
        assert_eq!((shared_secrets(&etcd), etcd.calls("secret-grant")), (4, 4));
        assert_stable(&etcd, relations[0]);
    }
}
