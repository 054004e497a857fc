//! The only unit with data is removed during a change of TLS that it cannot follow.

use std::time::Duration;

use model::{Fault, FaultKind, Version};
use serde_json::json;

use crate::actions::planned;
use crate::common::{APP, Etcd, Generation, Provider, is_extended};
use crate::safety::invariants::{History, check_hooks};

const OLD: &str = "etcd/0";
const NEW: &str = "etcd/1";

/// Covers one failed `stop` hook and its retry, in which the dying unit reads new CAs.
const RETRY_MAX: Duration = Duration::from_secs(300);

/// Option `tls` is set while the unit is off, so its member has no certificate.
pub fn data_is_handed_over_while_tls_is_turned_on(juju: Version) {
    let (etcd, history) = with_data(juju);
    etcd.model.kill_machine(OLD).unwrap();
    etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
    replace_while_off(&etcd);
    is_handed_over(&etcd, history, None, Some("tls"));
}

/// The provider is removed while the unit is off, so the new unit has no issuer.
pub fn data_is_handed_over_while_tls_is_turned_off(juju: Version) {
    let (etcd, history) = with_data(juju);
    let provider = with_provider(&etcd);
    etcd.model.kill_machine(OLD).unwrap();
    provider.unrelate(&etcd);
    replace_while_off(&etcd);
    is_handed_over(&etcd, history, None, None);
}

/// The dying unit remains the Juju leader, the provider is gone, and option `tls` is off. Its agent restarts, so its `stop`
/// hook has no peer relation.
pub fn data_is_handed_over_without_issuer_and_peer_relation(juju: Version) {
    let (etcd, history) = with_data(juju);
    let provider = with_provider(&etcd);
    etcd.model.remove_unit(OLD).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    provider.unrelate(&etcd);
    etcd.eventually("the stop hook runs", || {
        etcd.model.step();
        (etcd.model.status().units[OLD].running == "stop").then_some(())
    });
    etcd.model.restart_agent(OLD).unwrap();
    is_handed_over(&etcd, history, None, None);
}

/// Another provider with its own CA replaces the first one while the unit is off.
pub fn provider_replaced(juju: Version, has_goal_state: bool) {
    let (etcd, history) = with_data(juju);
    etcd.model.break_tool("goal-state", (!has_goal_state).then_some("saas application not found"));
    let provider = with_provider(&etcd);
    etcd.model.kill_machine(OLD).unwrap();
    provider.replace_authority();
    etcd.model.remove_unit(OLD).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.model.drain().unwrap();
    provider.answer(&etcd);
    etcd.model.drain().unwrap();
    etcd.model.start_machine(OLD).unwrap();
    is_handed_over(&etcd, history, Some(&provider), Some("tls"));
}

/// The machine loses power at each point of the action that replaces the built-in CA. The member may then have a
/// certificate from a CA that Juju never committed.
pub fn data_is_handed_over_after_power_loss_with_a_new_ca(juju: Version) {
    for after_tool_calls in (0..100).step_by(if is_extended() { 1 } else { 25 }) {
        let (etcd, history) = with_data(juju);
        etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
        etcd.settle("TLS is on", |etcd| phase(etcd, OLD).as_deref() == Some("tls"));
        let params = planned(&etcd, OLD, "renew-certificates", json!({ "authority": true }));
        etcd.model.inject(Fault {
            unit: OLD.into(),
            hook: None,
            after_tool_calls,
            what: FaultKind::KillMachine,
        });
        etcd.model.run_action(OLD, "renew-certificates", &params).unwrap();
        etcd.model.kill_machine(OLD).unwrap();
        replace_while_off(&etcd);
        is_handed_over(&etcd, history, None, Some("tls"));
    }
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
    let began = etcd.model.elapsed();
    while etcd.units().len() > 1 && etcd.model.elapsed() - began < RETRY_MAX && etcd.model.step() {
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
