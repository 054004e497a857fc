//! Tests of the wait at the end of a hook, and of hook requests to other units.

use std::time::Duration;

use juju::{Hook, RelationEvent, Status};

use super::fixture::{CLUSTER, agent, member, set_bag};
use crate::model::agent::State;
use crate::model::facts::Facts;
use crate::model::limits::Limits;
use crate::model::plan::Outcome;
use crate::reconcile::report::unit_status;
use crate::reconcile::settle::settle_time_max;
use crate::reconcile::{decide, peer_hooks};

/// Sets up a `cluster` hook on a unit whose previous hook ended in `status`.
fn in_hook(facts: &mut Facts, status: &str) {
    facts.hook = Hook::relation("cluster", RelationEvent::Changed);
    let own = &mut facts.peer.as_mut().unwrap().own;
    own.insert("status".to_owned(), status.to_owned());
}

/// Unit 1 in `state`, next to member 0.
fn beside_a_member(state: State, is_learner: bool) -> Facts {
    let mut facts = member(1, &[0]);
    in_hook(&mut facts, "waiting");
    let entries = [("state", "member"), ("member-id", "0000000000000000"), ("cluster-id", CLUSTER)];
    set_bag(&mut facts, "etcd/0", &entries);
    let agent = facts.agent.as_mut().unwrap();
    (agent.state, agent.is_learner) = (state, is_learner);
    facts
}

fn waits(facts: &Facts) -> Duration {
    settle_time_max(facts, &Limits::default(), facts.agent.as_ref())
}

/// This unit's `look` counter after a hook with these facts.
fn hook_request(facts: &Facts) -> String {
    let outcome = Outcome { agent: facts.agent.clone(), ..Outcome::default() };
    let member_plan = decide(facts).member_plan;
    let shown = unit_status(facts, &member_plan, &outcome);
    peer_hooks::entries(facts, &member_plan, &outcome, &shown)["look"].clone()
}

#[test]
fn joining_member_is_watched_until_it_votes_and_requests_another_hook() {
    let limits = Limits::default();
    for (state, is_learner, limit, asks) in [
        (State::Joining, false, limits.join_max, "1"),
        (State::Starting, false, limits.join_max, "1"),
        (State::Member, true, limits.join_max, "1"),
        (State::Member, false, Duration::ZERO, ""),
    ] {
        let mut facts = beside_a_member(state, is_learner);
        assert_eq!((waits(&facts), &*hook_request(&facts)), (limit, asks), "{state:?}");
        facts.hook = Hook::UpdateStatus;
        assert_eq!(waits(&facts), Duration::ZERO, "{state:?}: this hook is not about it");
        set_bag(&mut facts, "etcd/0", &[("state", "joining")]);
        assert_eq!(&*hook_request(&facts), "", "{state:?}: there is nobody to join");
    }
}

#[test]
fn member_responds_to_a_hook_request_from_another_unit() {
    let mut facts = member(0, &[1]);
    in_hook(&mut facts, "active");
    for (status, request_of_other, answer) in
        [("waiting", "1", "2"), ("active", "1", ""), ("waiting", "", ""), ("waiting", "20", "")]
    {
        set_bag(&mut facts, "etcd/1", &[("status", status), ("look", request_of_other)]);
        assert_eq!(hook_request(&facts), answer, "{status} {request_of_other}");
    }
}

#[test]
fn transient_state_is_waited_for_once_and_not_shown() {
    let mut facts = member(1, &[0, 2]);
    facts.agent.as_mut().unwrap().is_ready = false;
    in_hook(&mut facts, "active");
    assert_eq!(waits(&facts), Limits::default().settle_max);
    in_hook(&mut facts, "waiting");
    assert_eq!(waits(&facts), Duration::ZERO, "it has been shown");
    facts.agent = None;
    assert_eq!(waits(&facts), Duration::ZERO);
    in_hook(&mut facts, "degraded");
    assert_eq!(waits(&facts), Limits::default().ready_max, "the machine has just started");
}

#[test]
fn a_member_that_others_know_of_is_waited_for() {
    let mut facts = member(1, &[0]);
    in_hook(&mut facts, "active");
    let id = format!("{:016x}", 0);
    set_bag(&mut facts, "etcd/0", &[("state", "member"), ("member-id", &id)]);
    assert_eq!(waits(&facts), Duration::ZERO);
    facts.agent = Some(agent(1, &[]));
    assert_eq!(waits(&facts), Limits::default().settle_max);
    facts.hook = Hook::UpdateStatus;
    assert_eq!(waits(&facts), Duration::ZERO, "this hook is not about it");
}

/// Other units learn of a removal before the unit has left the cluster.
#[test]
fn unit_that_sees_a_removal_requests_another_hook_or_waits_if_alone() {
    let mut facts = member(1, &[0, 2]);
    in_hook(&mut facts, "active");
    facts.goal.as_mut().unwrap().insert("etcd/2".parse().unwrap(), true);
    facts.peer.as_mut().unwrap().units.remove(&"etcd/2".parse().unwrap());
    assert_eq!((waits(&facts), &*hook_request(&facts)), (Duration::ZERO, "1"));
    facts.agent = Some(agent(1, &[0]));
    assert_eq!(&*hook_request(&facts), "");

    let mut facts = member(1, &[0]);
    in_hook(&mut facts, "active");
    facts.goal.as_mut().unwrap().insert("etcd/0".parse().unwrap(), true);
    facts.peer.as_mut().unwrap().units.clear();
    assert_eq!(waits(&facts), Limits::default().settle_max);
    facts.agent = Some(agent(1, &[]));
    assert_eq!(waits(&facts), Duration::ZERO);
}

/// Juju 4.0 runs no hook on the peers of a removed unit, so they learn of the removal from its databag.
#[test]
fn a_leaving_unit_changes_its_bag_in_the_hook_in_which_it_leaves() {
    let mut facts = member(1, &[0]);
    in_hook(&mut facts, "active");
    facts.departing = Some(facts.unit.clone());
    let outcome = Outcome::default();
    let member_plan = decide(&facts).member_plan;
    let shown = unit_status(&facts, &member_plan, &outcome);
    assert_eq!(shown.0, Status::Maintenance);
    assert_eq!(
        peer_hooks::entries(&facts, &member_plan, &outcome, &shown)["status"],
        "maintenance"
    );
}
