//! The only unit with data is removed during a change of TLS that it cannot follow.

use std::time::{Duration, Instant};

use model::Version;

use crate::common::{APP, Etcd, Generation, Provider};
use crate::safety::invariants::{History, check_hooks};

const OLD: &str = "etcd/0";
const NEW: &str = "etcd/1";

/// Covers one failed `stop` hook and its retry, in which the dying unit reads new CAs.
const RETRY_MAX: Duration = Duration::from_secs(300);

/// Option `tls` is set while the unit is off, so its member has no certificate.
pub fn tls_turned_on(juju: Version) {
    let (etcd, history) = with_data(juju);
    etcd.model.kill_machine(OLD).unwrap();
    etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
    replace_while_off(&etcd);
    is_handed_over(&etcd, history, None, Some("tls"));
}

/// The provider is removed while the unit is off, so the new unit has no issuer.
pub fn tls_turned_off(juju: Version) {
    let (etcd, history) = with_data(juju);
    let provider = with_provider(&etcd);
    etcd.model.kill_machine(OLD).unwrap();
    provider.unrelate(&etcd);
    replace_while_off(&etcd);
    is_handed_over(&etcd, history, None, None);
}

/// The dying unit remains the Juju leader, the provider is gone and there is no built-in CA. The remedy in the status
/// works, with a CA that no leader has published.
pub fn no_issuer(juju: Version) {
    let (etcd, history) = with_data(juju);
    let mut provider = with_provider(&etcd);
    etcd.model.remove_unit(OLD).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    provider.unrelate(&etcd);
    etcd.eventually("the status names the remedy", || {
        etcd.model.step();
        let message = etcd.model.status().units[NEW].workload.message.clone();
        message.ends_with("integrate a certificate provider").then_some(())
    });
    provider.relate_again(&etcd);
    is_handed_over(&etcd, history, Some(&provider), Some("tls"));
}

fn with_data(juju: Version) -> (Etcd, History) {
    let etcd = Etcd::deployed_on(juju, 85, 1, &[("tls-grace", "0")]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd.allow_update_status();
    etcd.becomes_healthy();
    let mut history = History::default();
    history.extend(&etcd).unwrap();
    (etcd, history)
}

fn with_provider(etcd: &Etcd) -> Provider {
    let provider = Provider::related(etcd, Generation::One);
    etcd.settle("TLS is on", |etcd| {
        provider.answer(etcd);
        phase(etcd, OLD).as_deref() == Some("tls") && etcd.what_is_wrong().is_none()
    });
    provider
}

fn replace_while_off(etcd: &Etcd) {
    etcd.model.remove_unit(OLD).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.start_machine(OLD).unwrap();
}

fn is_handed_over(
    etcd: &Etcd,
    mut history: History,
    provider: Option<&Provider>,
    end: Option<&str>,
) {
    let began = Instant::now();
    while etcd.units().len() > 1 && began.elapsed() < RETRY_MAX && etcd.model.step() {
        provider.iter().for_each(|provider| provider.answer(etcd));
    }
    etcd.settle("the new unit is the only member", |etcd| {
        provider.iter().for_each(|provider| provider.answer(etcd));
        etcd.units() == [NEW]
            && phase(etcd, NEW).as_deref() == end
            && etcd.what_is_wrong().is_none()
    });
    history.extend(etcd).unwrap();
    check_hooks(etcd);
}

fn phase(etcd: &Etcd, unit: &str) -> Option<String> {
    etcd.peer_bag(unit).get("tls-phase").cloned()
}
