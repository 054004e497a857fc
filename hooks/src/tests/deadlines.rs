//! Tests of when a unit asks for its next hook.

use juju::Status;

use super::fixture::{agent, member, set_bag};
use crate::model::agent::State;
use crate::model::facts::Facts;
use crate::model::plan::Outcome;
use crate::reconcile::deadline::{Deadline, Watch, watch};
use crate::reconcile::report::unit_status;
use crate::reconcile::{decide, peer_hooks};

fn watched(facts: &Facts) -> Watch {
    let outcome = Outcome { agent: facts.agent.clone(), ..Outcome::default() };
    watch(facts, &outcome, unit_status(facts, &decide(facts).member_plan, &outcome).0)
}

#[test]
fn delay_is_the_earlier_of_the_pause_and_the_due_time() {
    const NOW_S: u64 = 10_000;
    for (watch, watched_s, due_in_s, delay_s) in [
        (Watch::Nothing, 0, None, None),
        (Watch::Nothing, 0, Some(90), Some(90)),
        (Watch::Nothing, 0, Some(0), Some(1)),
        (Watch::Nothing, 0, Some(3600), Some(300)),
        (Watch::Nothing, 0, Some(86_400), None),
        (Watch::Transition, 0, None, Some(1)),
        (Watch::Transition, 80, None, Some(10)),
        (Watch::Transition, 80, Some(4), Some(4)),
        (Watch::Problem, 80, Some(90), Some(80)),
        (Watch::Problem, 86_400, Some(86_400), Some(300)),
    ] {
        let deadline = Deadline { watch, due_s: due_in_s.map(|in_s| NOW_S + in_s) };
        assert_eq!(deadline.delay_s(NOW_S, watched_s), delay_s, "{deadline:?} {watched_s}");
    }
}

#[test]
fn member_is_watched_until_it_votes() {
    for (state, is_learner, expected) in [
        (State::Joining, false, Watch::Transition),
        (State::Starting, false, Watch::Transition),
        (State::Member, true, Watch::Transition),
        (State::Member, false, Watch::Nothing),
    ] {
        let mut facts = member(1, &[0]);
        let agent = facts.agent.as_mut().unwrap();
        (agent.state, agent.is_learner) = (state, is_learner);
        assert_eq!(watched(&facts), expected, "{state:?}");
    }
}

#[test]
fn unreachable_voter_is_watched_as_a_problem() {
    let mut facts = member(1, &[0, 2]);
    let members = &mut facts.agent.as_mut().unwrap().members;
    members.iter_mut().find(|one| one.name == "etcd-2").unwrap().is_alive = Some(false);
    assert_eq!(watched(&facts), Watch::Problem);
}

#[test]
fn member_list_is_watched_until_it_has_what_another_unit_published() {
    let mut facts = member(1, &[0]);
    let members = &mut facts.agent.as_mut().unwrap().members;
    let other = members.iter_mut().find(|one| one.name == "etcd-0").unwrap();
    other.peer_urls = vec!["http://old".to_owned()];
    let id = other.id.clone();
    for (id, url, expected) in [
        (id.as_str(), "http://old", Watch::Nothing),
        (id.as_str(), "http://new", Watch::Transition),
        ("ff", "http://old", Watch::Transition),
    ] {
        set_bag(&mut facts, "etcd/0", &[("state", "member"), ("member-id", id), ("peer-url", url)]);
        assert_eq!(watched(&facts), expected, "{id} {url}");
    }
}

/// Other units learn of a removal before the unit has left the cluster.
#[test]
fn member_of_a_dying_unit_is_watched_until_it_has_left() {
    let mut facts = member(1, &[0, 2]);
    facts.goal.as_mut().unwrap().insert("etcd/2".parse().unwrap(), true);
    facts.peer.as_mut().unwrap().units.remove(&"etcd/2".parse().unwrap());
    assert_eq!(watched(&facts), Watch::Transition);
    facts.agent = Some(agent(1, &[0]));
    assert_eq!(watched(&facts), Watch::Nothing);
}

/// Juju 4.0 runs no hook on the peers of a removed unit, so they learn of the removal from its databag.
#[test]
fn a_leaving_unit_changes_its_bag_in_the_hook_in_which_it_leaves() {
    let mut facts = member(1, &[0]);
    facts.departing = Some(facts.unit.clone());
    let shown = unit_status(&facts, &decide(&facts).member_plan, &Outcome::default());
    assert_eq!(shown.0, Status::Maintenance);
    let entries = peer_hooks::entries(&facts.unit, facts.peer.as_ref().unwrap(), None, &shown);
    assert_eq!(entries["status"], "maintenance");
}
