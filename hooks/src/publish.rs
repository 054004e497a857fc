//! Writes databags, ports, workload version and statuses, skipping unchanged values.

use std::collections::BTreeMap;

use juju::{
    Bag, Changes, Environment, Port, Protocol, RelationId, ReportedStatus, Scope, Tools, UnitName,
};

use crate::agent::AgentStatus;
use crate::certificates::TlsOutcome;
use crate::certificates::credentials::MEMBER;
use crate::cos_agent;
use crate::databag::{self, Endpoint, Entries};
use crate::decide::{self, MemberPlan, Plan};
use crate::defaults;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};
use crate::peer_hooks;
use crate::refresh;
use crate::relations::{listed, unless_gone};
use crate::report::{self, OtherUnit, Outcome, StatusMessage};
use crate::restore::{self, Restore};
use crate::settings::Settings;
use crate::trial;

/// Publishes the hook's outcome.
///
/// # Errors
///
/// When a hook tool fails.
pub fn publish(
    environment: &Environment,
    tools: &Tools,
    facts: &Facts,
    plan: &Plan,
    outcome: &Outcome,
    tls: &TlsOutcome,
) -> Result<(), Error> {
    let attempt = || publish_once(environment, tools, facts, plan, outcome, tls);
    match attempt() {
        // Juju leadership was lost between the check and a write. Retry to publish this unit's own data.
        Err(_) if facts.is_juju_leader && matches!(tools.is_leader(), Ok(false)) => attempt(),
        outcome => outcome,
    }
}

fn publish_once(
    environment: &Environment,
    tools: &Tools,
    facts: &Facts,
    plan: &Plan,
    outcome: &Outcome,
    tls: &TlsOutcome,
) -> Result<(), Error> {
    let agent = outcome.agent.as_ref();
    let shown = report::unit_status(facts, &plan.member_plan, outcome);
    // Check again: the hook may have run for minutes, and a leader-only write after losing leadership would fail it.
    let is_juju_leader = facts.is_juju_leader && tools.is_leader()?;
    if let Some(peer) = &facts.peer {
        if is_juju_leader {
            publish_app(tools, facts, plan, peer, agent, &tls.app_entries)?;
        }
        let settings = outcome.settings.as_ref();
        let mut entries =
            settings.map(|settings| databag::peer_unit(facts, settings, agent)).unwrap_or_default();
        // A member that still has to hand over its data keeps its published CAs and phase.
        if !outcome.is_handing_over(&plan.member_plan) {
            entries.extend(tls.unit_entries());
        }
        if settings.is_some() {
            entries
                .insert(databag::DB_ADDRESS, db_address(facts, tls).cloned().unwrap_or_default());
        }
        if let Some(restore) = followed(plan, peer, &peer.own) {
            entries.insert(restore::KEY, restore.to_json());
        }
        if let Some(progress) = &outcome.refresh {
            entries.extend(refresh::entries(&peer.own, progress));
        }
        entries.insert(trial::FAILED, outcome.failed_change.clone().unwrap_or_default());
        entries.extend(peer_hooks::entries(facts, &plan.member_plan, outcome, &shown));
        write(tools, &peer.id, Scope::Unit, &peer.own, &entries)?;
    }
    publish_requests(tools, tls)?;
    if let Some(settings) = &outcome.settings {
        publish_endpoints(environment, tools, facts, settings, agent, tls)?;
        publish_metrics(environment, tools, facts, settings, tls)?;
        publish_port(tools, settings.options.port)?;
    }
    let version = agent.map(AgentStatus::shown_version).unwrap_or_default();
    if !version.is_empty() {
        tools.application_version_set(&version)?;
    }
    tools.status_set(Scope::Unit, shown.0, &shown.1)?;
    if is_juju_leader {
        publish_application_status(tools, facts, &shown)?;
    }
    Ok(())
}

/// The bootstrap unit is published in one hook and acted on in a later one, when all units are certain to read the same
/// name.
fn publish_app(
    tools: &Tools,
    facts: &Facts,
    plan: &Plan,
    peer: &PeerRelation,
    agent: Option<&AgentStatus>,
    certificates: &Entries,
) -> Result<(), Error> {
    let mut entries = match peer.cluster_id() {
        Some(known) => {
            let successor_cluster = agent.and_then(|agent| agent.successor_of(known)).cloned();
            databag::peer_app(facts, successor_cluster, agent)
        }
        None => databag::peer_app(facts, decide::formed(facts, peer, agent), agent),
    };
    if let Some(restore) = followed(plan, peer, &peer.app) {
        entries.insert(restore::KEY, restore.to_json());
        entries.insert("cluster-id", restore.cluster_id);
        // The members of the replaced cluster must not be used as seeds.
        entries.entry("cluster").or_default();
    }
    if let Some(bootstrap_plan) = &plan.bootstrap_plan {
        entries = Entries::from([
            ("token", bootstrap_plan.token.clone()),
            ("founder", bootstrap_plan.bootstrap_unit.to_string()),
        ]);
    }
    let quota = defaults::entry(facts, plan.bootstrap_plan.is_some());
    entries.extend(quota.map(|quota| (defaults::KEY, quota)));
    entries.extend(certificates.clone());
    write(tools, &peer.id, Scope::App, &peer.app, &entries)
}

/// The restore that this unit has applied and that `bag` does not record yet.
fn followed(plan: &Plan, peer: &PeerRelation, bag: &BTreeMap<String, String>) -> Option<Restore> {
    Restore::missing_in(peer, bag).filter(|_| matches!(plan.member_plan, MemberPlan::Run(_)))
}

/// Publishes this unit's requests to the certificate provider.
fn publish_requests(tools: &Tools, tls: &TlsOutcome) -> Result<(), Error> {
    let Some((relation, own, entries)) = &tls.provider_entries else { return Ok(()) };
    write(tools, relation, Scope::Unit, own, entries)
}

/// This unit's separate address for endpoint `db`. Under TLS it is withheld until the member's
/// certificate has it as a SAN.
fn db_address<'a>(facts: &'a Facts, tls: &TlsOutcome) -> Option<&'a String> {
    let certificate = tls.store.active(MEMBER);
    facts
        .addresses
        .db
        .as_ref()
        .filter(|db| certificate.is_none_or(|one| one.names.sans.contains(db)))
}

fn publish_endpoints(
    environment: &Environment,
    tools: &Tools,
    facts: &Facts,
    settings: &Settings,
    agent: Option<&AgentStatus>,
    tls: &TlsOutcome,
) -> Result<(), Error> {
    let Some(agent) = agent.filter(|agent| agent.is_ready) else { return Ok(()) };
    let in_db_space = databag::in_db_space(facts, agent, db_address(facts, tls));
    for endpoint in Endpoint::ALL {
        let scheme = tls.security.scheme;
        let agent = if endpoint == Endpoint::Db { &in_db_space } else { agent };
        let entries = endpoint.entries(agent, &facts.addresses, settings.options.port, scheme);
        for id in listed(tools, environment, endpoint.name())? {
            let own = tools.relation_get(&id, &Bag::Unit(facts.unit.clone()));
            let Some(bag) = unless_gone(own)? else { continue };
            let mut entries = entries.clone();
            entries.extend(tls.client_entries.get(&id).cloned().unwrap_or_default());
            write(tools, &id, Scope::Unit, &bag, &entries)?;
        }
    }
    Ok(())
}

/// Publishes the scrape job to the collector on this machine, even while the member is down, so that the outage raises
/// an alert.
fn publish_metrics(
    environment: &Environment,
    tools: &Tools,
    facts: &Facts,
    settings: &Settings,
    tls: &TlsOutcome,
) -> Result<(), Error> {
    for id in listed(tools, environment, cos_agent::ENDPOINT)? {
        // The collector is a subordinate of this unit. Juju has no databag until the subordinate has started.
        let Ok(bag) = tools.relation_get(&id, &Bag::Unit(facts.unit.clone())) else { continue };
        let client = tls.client_entries.get(&id).cloned().unwrap_or_default();
        let trust = tls.store.trust.concat();
        let entries = cos_agent::entries(facts, settings, &trust, &client);
        write(tools, &id, Scope::Unit, &bag, &entries)?;
    }
    Ok(())
}

fn write(
    tools: &Tools,
    relation: &RelationId,
    scope: Scope,
    bag: &BTreeMap<String, String>,
    entries: &Entries,
) -> Result<(), Error> {
    let changes: Changes = databag::changes(bag, entries);
    Ok(tools.relation_set(relation, scope, &changes)?)
}

/// Opens the client port and closes any other port that this unit opened.
fn publish_port(tools: &Tools, port: u16) -> Result<(), Error> {
    let wanted = Port::tcp(port);
    let opened = tools.opened_ports()?;
    for other in opened.iter().filter(|other| **other != wanted) {
        if other.protocol() == Protocol::Tcp {
            tools.close_port(*other)?;
        }
    }
    if !opened.contains(&wanted) {
        tools.open_port(wanted)?;
    }
    Ok(())
}

fn publish_application_status(
    tools: &Tools,
    facts: &Facts,
    shown: &StatusMessage,
) -> Result<(), Error> {
    // Leadership may be lost between two calls. The next leader then sets the status.
    let Ok(statuses) = tools.application_status_get() else { return Ok(()) };
    let ended =
        |unit: &UnitName| peer_hooks::reported_status(facts.peer.as_ref()?.units.get(unit)?);
    let other = |(unit, reported): (UnitName, ReportedStatus)| {
        let ended = ended(&unit);
        (unit, OtherUnit { status: reported.status, message: reported.message, ended })
    };
    // The leader gets no hook when a unit that it saw leaving is finally gone.
    let staying = statuses.units.into_iter().filter(|(unit, _)| facts.stays(unit));
    let others = staying.map(other).collect();
    let (status, message) = report::application_status((&facts.unit, shown), &others);
    match tools.status_set(Scope::App, status, &message) {
        Err(error @ juju::Error::Failed { .. }) => {
            Ok(tools.juju_log(juju::Level::Debug, &error.to_string())?)
        }
        other => Ok(other?),
    }
}
