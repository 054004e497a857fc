//! Certificates from a related provider, with both interface versions.

use model::{Options, Version};

use super::{GRACE, becomes_plain, client, is_all_tls, relate_client, starts, trusted};
use crate::common::{APP, Etcd, Generation, Provider, SteadyWrites};

fn plain(seed: u64, count: u32, juju: Version) -> Etcd {
    let options = Options { seed, is_parallel: true, juju, ..Options::default() };
    let etcd = Etcd::deployed_as(options, count, &[GRACE], &[]);
    relate_client(&etcd);
    etcd
}

fn becomes_tls_by(etcd: &Etcd, provider: &Provider) {
    etcd.settle("TLS with the provider's certificates", |etcd| {
        provider.answer(etcd);
        is_all_tls(etcd) && is_by(etcd, provider)
    });
    etcd.hooks_never_failed();
}

/// Whether all units trust only the provider's CA and publish it to clients.
fn is_by(etcd: &Etcd, provider: &Provider) -> bool {
    let told = etcd.model.databag("etcd:db", &etcd.units()[0])["client_ca"].clone();
    trusted(etcd) == 1 && told.trim() == provider.authority_pem().trim()
}

/// While a client writes, a provider is related to a running cluster, rotates its CA, and is removed again.
pub fn provider_that_signs_is_related_rotates_and_is_removed() {
    let etcd = plain(71, 3, Version::V3_6);
    etcd.becomes_healthy();
    etcd.settle("the client is told", |etcd| {
        etcd.model.databag("etcd:db", "etcd/0").contains_key("connection_string")
    });
    let writes = SteadyWrites::start(&etcd);
    let provider = Provider::related(&etcd, Generation::One);
    etcd.settle("TLS with the provider's certificates", |etcd| {
        provider.answer(etcd);
        is_all_tls(etcd) && is_by(etcd, &provider)
    });
    let starts_before = starts(&etcd);
    provider.replace_authority();
    etcd.settle("the provider's new authority", |etcd| {
        provider.answer(etcd);
        is_all_tls(etcd) && is_by(etcd, &provider)
    });
    assert_eq!(starts(&etcd), starts_before, "certificates change without a restart");
    client(&etcd).put("key", "value");
    provider.unrelate(&etcd);
    etcd.settle("TLS is off", |etcd| {
        super::phases(etcd).iter().all(String::is_empty) && etcd.what_is_wrong().is_none()
    });
    becomes_plain(&etcd);
    writes.end();
    etcd.hooks_never_failed();
}

/// A provider replaces the application's own CA and later rotates its CA. Clients with the previously published CA
/// certificates keep working for `tls-grace`.
pub fn provider_change_is_published_to_clients_before_it_is_used() {
    let options = Options { seed: 75, is_parallel: true, ..Options::default() };
    let config = [("tls", "true"), ("tls-grace", "3600")];
    let etcd = Etcd::deployed_as(options, 2, &config, &[]);
    relate_client(&etcd);
    super::becomes_tls(&etcd);
    let provider = Provider::related(&etcd, Generation::One);
    for _ in 0..2 {
        let old = client(&etcd);
        etcd.settle("the old and the new authority are told", |etcd| {
            provider.answer(etcd);
            let is_told = |unit: &String| {
                let told = etcd.model.databag("etcd:db", unit)["client_ca"].clone();
                told.matches("BEGIN").count() == 2 && told.contains(provider.authority_pem().trim())
            };
            etcd.units().iter().all(is_told)
        });
        etcd.model.update_status();
        etcd.model.drain().unwrap();
        old.put("key", "as it was told before");
        assert_eq!(client(&etcd).get("key"), "as it was told before");

        etcd.model.set_config(APP, &[GRACE]).unwrap();
        becomes_tls_by(&etcd, &provider);
        assert_eq!(client(&etcd).get("key"), "as it was told before");
        etcd.model.set_config(APP, &[("tls-grace", "3600")]).unwrap();
        etcd.model.drain().unwrap();
        provider.replace_authority();
    }
}

/// The Vault charm signs only RSA keys, and reports the requests that it rejects.
pub fn provider_that_signs_rsa_only_says_what_it_refuses() {
    let etcd = plain(76, 2, Version::V3_6);
    etcd.becomes_healthy();
    let provider = Provider::related(&etcd, Generation::Vault);
    provider.refuse(Some("names outside of pki_allowed_domains"));
    etcd.settle("the units say what the provider says", |etcd| {
        provider.answer(etcd);
        let status = etcd.model.status();
        etcd.units().iter().all(|unit| {
            let shown = &status.units[unit].status;
            let line = "application ca refuses the CSR for this unit: names outside of pki_allowed_domains; \
                        check the issuer";
            (shown.status.as_str(), shown.message.as_str()) == ("blocked", line)
        })
    });
    client(&etcd).put("key", "value");
    provider.refuse(None);
    becomes_tls_by(&etcd, &provider);
    assert_eq!(client(&etcd).get("key"), "value");
}

/// On Juju 2.9, a provider that generates the keys is related before the first hook.
pub fn provider_that_generates_keys_serves_from_deployment() {
    let etcd = plain(72, 2, Version::V2_9);
    let provider = Provider::related(&etcd, Generation::Zero);
    becomes_tls_by(&etcd, &provider);
    client(&etcd).put("key", "value");
    etcd.model.add_units(APP, 1, &[]).unwrap();
    becomes_tls_by(&etcd, &provider);
    provider.replace_authority();
    becomes_tls_by(&etcd, &provider);
    assert_eq!(client(&etcd).get("key"), "value");
}

/// A provider is related to an application with its own CA, then removed. TLS stays on throughout.
pub fn provider_replaces_the_own_ca_until_it_is_removed() {
    let etcd = super::deployed(73, 2, Version::V4_0);
    super::becomes_tls(&etcd);
    let starts_before = starts(&etcd);
    let own = etcd.peer_bag(APP)["tls-trust"].clone();
    let provider = Provider::related(&etcd, Generation::One);
    becomes_tls_by(&etcd, &provider);
    client(&etcd).put("key", "value");
    provider.unrelate(&etcd);
    etcd.settle("a new built-in CA has taken over", |etcd| {
        let told = etcd.model.databag("etcd:db", &etcd.units()[0])["client_ca"].clone();
        assert!(!told.contains(&own), "a retired CA is trusted again");
        is_all_tls(etcd) && !told.contains(provider.authority_pem().trim())
    });
    assert_eq!(client(&etcd).get("key"), "value");
    assert_eq!(starts(&etcd), starts_before, "certificates change without a restart");
}

/// The provider never responds. A running cluster that once used its own CA keeps serving and reports what it is
/// waiting for. Removing the relation restores the previous state.
pub fn provider_that_never_responds_is_awaited_until_it_is_removed() {
    let etcd = super::deployed(74, 2, Version::V3_6);
    super::becomes_tls(&etcd);
    etcd.model.set_config(APP, &[("tls", "false")]).unwrap();
    becomes_plain(&etcd);
    let starts_before = starts(&etcd);
    let provider = Provider::related(&etcd, Generation::One);
    etcd.settle("the units say what they wait for", |etcd| {
        let status = etcd.model.status();
        etcd.units().iter().all(|unit| {
            let shown = &status.units[unit].status;
            shown.status == "waiting"
                && shown.message == "waiting for a certificate from application ca"
        })
    });
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    assert_eq!(starts(&etcd), starts_before, "nobody has answered");
    assert!(super::phases(&etcd).iter().all(String::is_empty));
    client(&etcd).put("key", "value");
    provider.unrelate(&etcd);
    becomes_plain(&etcd);
    assert_eq!(client(&etcd).get("key"), "value");
    etcd.hooks_never_failed();
}

/// The Juju leader is removed. Its own `certificates-relation-broken` hook neither turns TLS off nor,
/// with option `tls`, switches to the application's CA.
pub fn leader_removed(juju: Version, tls: &str) {
    let options = Options { seed: 77, is_parallel: true, juju, ..Options::default() };
    let config = [("tls", tls), ("client-cert-auth", "true"), ("tls-grace", "0")];
    let etcd = Etcd::deployed_as(options, 2, &config, &[]);
    let provider = Provider::related(&etcd, Generation::One);
    // Relate no client: that relation's hooks could reveal first that the unit is dying.
    etcd.settle("TLS with the provider's certificates", |etcd| {
        provider.answer(etcd);
        let trust = etcd.peer_bag(APP).get("tls-trust").cloned().unwrap_or_default();
        super::phases(etcd).iter().all(|phase| phase == "tls")
            && trusted(etcd) == 1
            && trust.contains(provider.authority_pem().lines().nth(1).unwrap())
            && etcd.what_is_wrong().is_none()
    });
    etcd.model.remove_unit(&etcd.juju_leader()).unwrap();
    etcd.allow_update_status();
    while etcd.model.step() {
        assert_eq!(etcd.peer_bag(APP)["tls-phase"], "tls");
        assert_eq!(trusted(&etcd), 1);
    }
    etcd.hooks_never_failed();
    etcd.becomes_healthy();
    assert_eq!(etcd.units().len(), 1);
    assert!(!super::answers_plain(&etcd, &etcd.units()[0], 2379));
}

/// Relations that were removed by force fail no hook, and TLS stays on until Juju breaks them.
pub fn relations_removed_by_force_fail_no_hook(juju: Version) {
    let etcd = plain(78, 1, juju);
    let provider = Provider::related(&etcd, Generation::One);
    becomes_tls_by(&etcd, &provider);
    etcd.model.deploy_consumer("integrator", 1).unwrap();
    etcd.model.relate("integrator:s3", "etcd:s3-credentials").unwrap();
    etcd.model.drain().unwrap();
    for other in ["app", "ca", "integrator"] {
        etcd.model.force_remove_relation(etcd.model.relation(APP, other).unwrap()).unwrap();
    }
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    etcd.hooks_never_failed();
    etcd.becomes_healthy();
    assert_eq!(etcd.peer_bag(APP)["tls-phase"], "tls");
}
