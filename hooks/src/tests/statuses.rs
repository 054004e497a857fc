//! What `juju status` says.

use json_types::status::WaitStatus;
use juju::Status;

use super::fixture::{CLUSTER, agent, member, set_app, set_bag, unit};
use crate::model::agent::{Alarm, State};
use crate::model::facts::{Facts, ServiceState};
use crate::model::plan::{Outcome, StatusMessage};
use crate::model::status::with_advice;
use crate::model::stored_state::Leaving;
use crate::reconcile::application_status::{OtherUnit, application_status};
use crate::reconcile::decide;
use crate::reconcile::report::unit_status;

/// The status once its fault has lasted.
fn shown(facts: &Facts) -> StatusMessage {
    let outcome = Outcome { agent: facts.agent.clone(), ..Outcome::default() };
    let (status, message) = unit_status(facts, &decide(facts).member_plan, &outcome);
    (status, with_advice(&message))
}

#[test]
fn an_active_unit_counts_the_members_it_knows() {
    assert_eq!(shown(&member(0, &[])), (Status::Active, "Healthy with 1 known peer".to_owned()));
    let three = shown(&member(0, &[1, 2]));
    assert_eq!(three, (Status::Active, "Healthy with 3 known peers".to_owned()));
}

#[test]
fn half_upgraded_cluster_is_active_and_says_so() {
    let mut facts = member(0, &[1]);
    facts.agent.as_mut().unwrap().version_notice =
        Some("versions differ: finish the upgrade".to_owned());
    let expected = "Healthy with 2 known peers; versions differ";
    assert_eq!(shown(&facts), (Status::Active, expected.to_owned()));
}

#[test]
fn each_state_of_the_agent_has_its_status() {
    for (state, is_ready, expected, text) in [
        (State::Joining, false, Status::Waiting, "joining: no seed answers"),
        (State::Starting, false, Status::Maintenance, "starting: no seed answers"),
        (State::Refused, false, Status::Blocked, "cannot start: no seed answers"),
        (State::Member, false, Status::Waiting, "Down with 2 known peers"),
        (State::Member, true, Status::Active, "Healthy with 2 known peers"),
    ] {
        let mut facts = member(0, &[1]);
        let agent = facts.agent.as_mut().unwrap();
        agent.state = state;
        agent.is_ready = is_ready;
        agent.reason = "no seed answers".to_owned();
        let (status, message) = shown(&facts);
        assert_eq!(status, expected, "{state:?}");
        assert!(message.starts_with(text), "{message}");
    }
}

#[test]
fn a_member_with_a_diverged_history_needs_a_choice_and_not_the_network() {
    let mut facts = member(0, &[1]);
    let agent = facts.agent.as_mut().unwrap();
    (agent.state, agent.is_ready) = (State::Joining, false);
    agent.waits = vec![WaitStatus { kind: "diverged".to_owned(), message: String::new() }];
    let expected = "histories have diverged, choose one: see journalctl -u quorate-etcd-0.service";
    assert_eq!(shown(&facts), (Status::Blocked, expected.to_owned()));
}

#[test]
fn an_agent_that_does_not_answer_is_awaited_or_down() {
    let mut facts = member(0, &[]);
    facts.agent = None;
    assert_eq!(shown(&facts).0, Status::Waiting);
    facts.service = ServiceState::Failed;
    let (status, message) = shown(&facts);
    assert_eq!(status, Status::Blocked);
    assert!(message.contains("journalctl -u quorate-etcd-0.service"), "{message}");
}

#[test]
fn alarms_and_data_of_another_cluster_block_the_unit() {
    let mut facts = member(0, &[1]);
    let alarm = Alarm { member: format!("{:016x}", 1), alarm: "CORRUPT".to_owned() };
    facts.agent.as_mut().unwrap().alarms = vec![alarm];
    let (status, message) = shown(&facts);
    assert!(status == Status::Blocked && message.contains("etcd/1"), "{message}");
    facts.agent = Some(agent(0, &[1]));
    facts.agent.as_mut().unwrap().cluster_id = Some("ff".to_owned());
    let (status, message) = shown(&facts);
    assert!(status == Status::Blocked && message.contains("cluster ff"), "{message}");
}

#[test]
fn healthy_member_reports_its_worst_certificate_problem() {
    let mut facts = member(0, &[1]);
    let lines = [
        (Status::Maintenance, "turning TLS on"),
        (Status::Waiting, "waiting for a certificate"),
        (Status::Blocked, "has expired"),
        (Status::Blocked, "cannot load its TLS files: half a file"),
    ];
    for (step, (expected, text)) in lines.into_iter().enumerate() {
        match step {
            0 => facts.security.progress = Some("turning TLS on".to_owned()),
            1 => facts.security.waiting = Some("waiting for a certificate".to_owned()),
            2 => facts.security.problem = Some("the certificate has expired".to_owned()),
            _ => {
                let agent = facts.agent.as_mut().unwrap();
                agent.certificate_problems = vec!["half a file".to_owned()];
            }
        }
        let (status, message) = shown(&facts);
        assert!(status == expected && message.contains(text), "{status:?} {message}");
    }
    facts.agent.as_mut().unwrap().is_ready = false;
    assert_eq!(shown(&facts).0, Status::Waiting, "a problem that stops serving takes precedence");
}

#[test]
fn unit_without_a_certificate_waits_and_names_the_issuer() {
    let mut facts = member(0, &[1]);
    facts.security.phase = None;
    facts.security.waiting = Some("waiting for a certificate from application ca".to_owned());
    let (status, message) = shown(&facts);
    assert!(status == Status::Waiting && message.ends_with("application ca"), "{message}");
    facts.security.problem = Some("the certificate from application ca cannot be used".to_owned());
    assert_eq!(shown(&facts).0, Status::Blocked);
}

#[test]
fn a_unit_without_storage_to_come_back_to_says_what_to_attach() {
    let mut facts = member(1, &[0]);
    facts.agent = None;
    facts.stored.leaving = Some(Leaving::Storage);
    let (status, message) = shown(&facts);
    assert!(status == Status::Blocked && message.contains("attach-storage etcd/1"), "{message}");
    facts.stored.leaving = Some(Leaving::Removed);
    assert_eq!(shown(&facts).0, Status::Maintenance);
}

#[test]
fn new_units_of_a_cluster_that_is_gone_say_so() {
    let mut facts = unit(5, &[6]);
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0"), ("cluster-id", CLUSTER)]);
    facts.service = ServiceState::Up;
    let mut joining = agent(5, &[]);
    (joining.state, joining.cluster_id, joining.is_ready) = (State::Joining, None, false);
    facts.agent = Some(joining);
    assert_eq!(shown(&facts).0, Status::Waiting, "the other unit has not published anything yet");
    set_bag(&mut facts, "etcd/6", &[("state", "joining"), ("cluster-id", "")]);
    let (status, message) = shown(&facts);
    assert!(status == Status::Blocked && message.contains("--attach-storage"), "{message}");
    set_bag(&mut facts, "etcd/6", &[("state", "member"), ("cluster-id", CLUSTER)]);
    assert_eq!(shown(&facts).0, Status::Waiting);
}

/// `juju status` cuts a message after 120 characters.
#[test]
fn cluster_problem_and_remedy_fit_into_juju_status() {
    let mut facts = member(0, &[1, 2, 3, 14]);
    let alarm = |kind: &str| Alarm { member: format!("{:016x}", 1), alarm: kind.to_owned() };
    let check = |facts: &Facts, expected: Status, entries: &[&str]| {
        let (status, message) = shown(facts);
        assert_eq!(status, expected, "{message}");
        assert!(entries.iter().all(|text| message.contains(text)), "{message}");
        assert!(message.len() <= 120, "{} characters: {message}", message.len());
    };
    for kind in ["NOSPACE", "CORRUPT"] {
        facts.agent.as_mut().unwrap().alarms = vec![alarm(kind)];
        check(&facts, Status::Blocked, &["Degraded with 5 known peers: ", kind]);
    }
    let agent = facts.agent.as_mut().unwrap();
    agent.alarms.clear();
    agent.members[3].is_alive = Some(false);
    agent.members[4].is_alive = Some(false);
    check(
        &facts,
        Status::Active,
        &["Degraded with 5 known peers: etcd/3, etcd/14 are unreachable", "check machines"],
    );
    let agent = facts.agent.as_mut().unwrap();
    agent.members[2].is_alive = Some(false);
    agent.is_ready = false;
    check(
        &facts,
        Status::Waiting,
        &["Down with 5 known peers: no quorum, etcd/2, ", "check machines"],
    );
}

#[test]
fn application_status_is_that_of_its_worst_unit() {
    let own = "etcd/0".parse().unwrap();
    let well = (Status::Active, "Healthy with 2 known peers".to_owned());
    let with = |status: &str, ended: Option<Status>| {
        let other = OtherUnit { status: status.to_owned(), message: "why".to_owned(), ended };
        application_status((&own, &well), &[("etcd/1".parse().unwrap(), other)].into())
    };
    assert_eq!(with("active", None), well);
    assert_eq!(with("unknown", None), well);
    assert_eq!(with("waiting", None), (Status::Waiting, "waiting for etcd/1".to_owned()));
    assert_eq!(with("error", None), (Status::Blocked, "etcd/1: why".to_owned()));
    assert_eq!(with("maintenance", Some(Status::Active)), well, "in the middle of a hook");
    assert_eq!(with("active", Some(Status::Blocked)), well, "the hook that says so is on its way");
    assert_eq!(with("blocked", Some(Status::Blocked)).0, Status::Blocked);
    let during_a_restart = with("maintenance", Some(Status::Blocked));
    assert_eq!(during_a_restart, (Status::Blocked, "blocked by etcd/1: see its status".to_owned()));
    assert_eq!(with("error", Some(Status::Active)).0, Status::Blocked);
}

/// `etcd/0` without a quorum: the other two members are unreachable.
fn without_quorum() -> Facts {
    let mut facts = member(0, &[1, 2]);
    let agent = facts.agent.as_mut().unwrap();
    agent.is_ready = false;
    agent.members[1..].iter_mut().for_each(|member| member.is_alive = Some(false));
    facts
}

#[test]
fn removed_units_are_not_reported_as_unreachable_and_quorum_loss_blocks() {
    let mut facts = without_quorum();
    facts.goal.as_mut().unwrap().remove(&"etcd/1".parse().unwrap());
    let (status, message) = shown(&facts);
    assert_eq!(status, Status::Waiting);
    assert!(
        message.ends_with("no quorum, etcd/2 is unreachable: check machines and network"),
        "{message}"
    );
    facts.goal.as_mut().unwrap().remove(&"etcd/2".parse().unwrap());
    let (status, message) = shown(&facts);
    assert_eq!(status, Status::Blocked);
    assert!(message.contains("quorum lost") && message.contains("rebuild-cluster"), "{message}");
    assert!(message.len() <= 120, "juju status cuts it: {message}");
    facts.agent.as_mut().unwrap().state = State::Starting;
    assert_eq!(shown(&facts), (status, message), "after a restart without a quorum");
}

#[test]
fn a_bad_option_does_not_hide_an_outage() {
    let facts = without_quorum();
    let problem = Some("option port is 0".to_owned());
    let outcome = Outcome { agent: facts.agent.clone(), problem, ..Outcome::default() };
    let (status, message) = unit_status(&facts, &decide(&facts).member_plan, &outcome);
    assert_eq!(status, Status::Blocked);
    assert!(message.starts_with("Down with 3") && message.ends_with("port is 0"), "{message}");
}

#[test]
fn storage_added_to_a_running_unit_is_reported_as_unused() {
    let mut facts = member(0, &[]);
    facts.storage = crate::model::data::Storage::Attached(super::fixture::disk(3));
    assert_eq!(shown(&facts).1, "Healthy with 1 known peer");
    facts.stored.data_dir = Some(facts.local.path.clone());
    facts.local.has_member = true;
    let (status, message) = shown(&facts);
    assert!(status == Status::Active && message.contains("storage data/3 is unused"), "{message}");
}
