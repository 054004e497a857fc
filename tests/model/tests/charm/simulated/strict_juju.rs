//! Juju's own faults and refusals.

use std::time::Duration;

use model::{Bag, Fault, FaultKind, Version};
use quorate_tests::cases;

use super::{UNIT, healthy};
use crate::auth::requirer::request;
use crate::common::{APP, Etcd, Generation, Provider, Suite};

const GOAL_STATE_ERROR: &str = "saas application \"remote-ae5b8839\" not found";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        departed_hooks_replace_a_failing_goal_state,
        no_member_is_removed_without_evidence
    );
    cases!(
        suite.scenario(),
        port_that_another_unit_has_opened_blocks_until_it_is_free,
        grant_on_a_dying_relation_is_not_repeated,
        unit_that_becomes_the_leader_during_a_hook_keeps_the_shared_secrets
    );
    cases!(
        suite.simulated(),
        built_in_ca_is_replaced_once_a_provider_has_taken_over,
        dropped_grant_is_made_again
    );

    cases!(
        suite.scenario(),
        old_revisions_of_a_shared_secret_are_removed,
        etcd_client_follows_its_space_binding
    );
}

/// With a dead member left as a voter, the next lost machine would cost the quorum.
fn departed_hooks_replace_a_failing_goal_state() {
    let etcd = healthy(3);
    etcd.model.break_tool("goal-state", Some(GOAL_STATE_ERROR));
    etcd.model.force_remove_unit(&etcd.juju_leader()).unwrap();
    // A later unit gets no departed hook, so as the Juju leader it would miss the removal.
    etcd.model.move_leader(&etcd.units()[0]).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert!(
        etcd.model
            .log()
            .iter()
            .any(|line| line.contains("WARNING") && line.contains(GOAL_STATE_ERROR))
    );
    etcd.model.kill_machine(&etcd.units()[0]).unwrap();
    etcd.store().put("key", "two of three members are a quorum");
}

/// Juju 4.0 runs no departed hook, so nothing shows the removal. A result that lacks the calling unit is no better than
/// an error.
fn no_member_is_removed_without_evidence() {
    let etcd = Etcd::healthy_on(Version::V4_0, 7, 3, &[]);
    etcd.model.force_remove_unit("etcd/2").unwrap();
    for goal in ["null", r#"{"units":{}}"#, r#"{"units":{"etcd/7":{"status":"active"}}}"#] {
        etcd.answer(
            "goal-state",
            Some(model::Answer { stdout: goal.into(), ..Default::default() }),
        );
        etcd.model.wait(Duration::from_secs(60));
        etcd.update();
        etcd.assert_shows(UNIT, "goal-state fails, so removed units may be missed");
    }
    assert_eq!(etcd.calls("remove etcd-"), 0);
    etcd.answer("goal-state", None);
    etcd.becomes_healthy();
}

fn port_that_another_unit_has_opened_blocks_until_it_is_free(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 1, &[]);
    let charm = etcd.charm();
    let unit = etcd
        .model
        .deploy_to(&charm, "second", &[0], &[("management-port", "2480")], &[])
        .unwrap()
        .remove(0);
    etcd.model.drain().unwrap();
    etcd.assert_shows(&unit, "blocked: port 2379");
    etcd.set(&[("port", "2479")]);
    etcd.update();
    etcd.assert_shows(&unit, "active: Healthy");
    assert_eq!(etcd.model.status().units[&unit].ports, ["2379/tcp"]);
    etcd.hooks_never_failed();
}

fn with_authentication(juju: Version, count: u32) -> Etcd {
    Etcd::healthy_on(
        juju,
        7,
        count,
        &[("tls", "true"), ("auth", "true"), ("bind-to-all-interfaces", "false")],
    )
}

/// Relates a requirer of `etcd-client`. No hook runs yet.
fn relate(etcd: &Etcd) -> u32 {
    etcd.model.deploy_consumer("app", 1).unwrap();
    let relation = etcd.model.relate("app:etcd", "etcd:etcd-client").unwrap();
    request(etcd, "app", relation);
    relation
}

/// The secret with the user, if the requirer can read both of its secrets.
fn response(etcd: &Etcd, relation: u32) -> Option<Bag> {
    let bag = etcd.model.databag("etcd:etcd-client", APP);
    etcd.model.granted_secret(bag.get("secret-tls")?, relation)?;
    etcd.model.granted_secret(bag.get("secret-user")?, relation)
}

fn shared_secrets(etcd: &Etcd) -> usize {
    etcd.model.secrets_of(APP).iter().filter(|(label, _)| label.is_empty()).count()
}

/// The relation is removed while the hook that grants the secrets runs.
fn grant_on_a_dying_relation_is_not_repeated(juju: Version) {
    let etcd = with_authentication(juju, 2);
    let relation = relate(&etcd);
    while etcd.calls("secret-grant") == 0 {
        assert!(etcd.model.step_for(Duration::from_millis(100)), "no secret was granted");
    }
    etcd.model.remove_relation(relation).unwrap();
    let failure = etcd.next_failure();
    assert!(failure.contains("which is not alive"), "{failure}");
    assert_eq!(
        shared_secrets(&etcd) > 0,
        juju.major == 3,
        "Juju 3 commits the secrets before it refuses the grant"
    );
    etcd.settle("the relation and its secrets are gone", |etcd| {
        etcd.model.relation("app", APP).is_err()
            && etcd.what_is_wrong().is_none()
            && shared_secrets(etcd) == 0
    });
}

fn dropped_grant_is_made_again() {
    let etcd = with_authentication(Version::V4_0, 1);
    etcd.model.drop_grants(true);
    let relation = relate(&etcd);
    etcd.settle("the requirer can read its secrets", |etcd| response(etcd, relation).is_some());
    assert_eq!((shared_secrets(&etcd), etcd.calls("secret-grant")), (2, 4));
}

fn unit_that_becomes_the_leader_during_a_hook_keeps_the_shared_secrets(juju: Version) {
    let etcd = with_authentication(juju, 2);
    relate(&etcd);
    etcd.becomes_healthy();
    let (before, next) =
        (etcd.model.databag("etcd:etcd-client", APP), etcd.others(&etcd.juju_leader()).remove(0));
    etcd.model.inject(Fault {
        unit: next.clone(),
        hook: None,
        after_tool_calls: 0,
        what: FaultKind::MoveLeader(next.clone()),
    });
    etcd.update();
    assert_eq!((etcd.juju_leader(), etcd.model.databag("etcd:etcd-client", APP)), (next, before));
}

/// A hand-over trusts the built-in CA, also for clients.
fn built_in_ca_is_replaced_once_a_provider_has_taken_over() {
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &[("tls", "true"), ("tls-grace", "0")]);
    let (before, provider) =
        (etcd.model.secrets_of(APP), Provider::related(&etcd, Generation::Zero));
    etcd.settle("only the provider's CA is trusted", |etcd| {
        provider.answer(etcd);
        etcd.peer_bag(APP)["tls-trust"].trim() == provider.authority_pem().trim()
    });
    let [(_, after)] = &etcd.model.secrets_of(APP)[..] else { panic!("expected one secret") };
    assert_ne!(after["authority"], before[0].1["authority"]);
}

fn old_revisions_of_a_shared_secret_are_removed(juju: Version) {
    let etcd = with_authentication(juju, 1);
    let relation = relate(&etcd);
    etcd.becomes_healthy();
    let secret = etcd.model.databag("etcd:etcd-client", APP)["secret-user"].clone();
    for port in 3000..3011 {
        etcd.set(&[("port", &port.to_string())]);
    }
    etcd.model.pass(Duration::from_secs(1));
    assert_eq!(etcd.model.secret_revisions(&secret), [12]);
    assert!(response(&etcd, relation).unwrap()["uris"].ends_with(":3010"));
    etcd.model.repeat_secret_remove(UNIT, &secret, 11).unwrap();
    etcd.model.drain().unwrap();
    assert_eq!(etcd.model.hooks(UNIT).last().unwrap(), "secret-remove");
    etcd.hooks_never_failed();
}

fn etcd_client_follows_its_space_binding(juju: Version) {
    let etcd = with_authentication(juju, 2);
    let bound = etcd
        .units()
        .into_iter()
        .map(|unit| format!("https://{}:2379", etcd.model.bind(&unit, "etcd-client").unwrap()));
    let urls: Vec<_> = bound.collect();
    etcd.model.drain().unwrap();
    assert!(
        etcd.world().range(&urls[0], "", "").unwrap_err().ends_with("connection refused"),
        "the endpoint is unused"
    );
    let relation = relate(&etcd);
    etcd.settle("the requirer gets the addresses in its space", |etcd| {
        response(etcd, relation).is_some_and(|secret| secret["uris"] == urls.join(","))
    });
    let trust = etcd.peer_bag(APP)["tls-trust"].clone();
    for url in &urls {
        let error = etcd.world().range(url, &trust, "").unwrap_err();
        assert!(
            error.ends_with("permission denied"),
            "the member must listen there with a matching certificate: {error}"
        );
    }
}
