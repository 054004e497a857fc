//! Renders every text that can reach a status, and checks that a Juju operator can read and follow it.

mod samples;

use std::path::PathBuf;

use juju::{Status, UnitName};

use crate::model::status::{StatusWidth, UnitText, split_remedy, with_advice, with_unit_prefix};
use samples::Sample;

/// `juju status` cuts a longer message.
const MESSAGE_BYTES_MAX: usize = 120;

/// A remedy begins with one of these words.
const REMEDY_VERBS: &str = "add afterwards, assign attach change check correct create delete expected free grant juju lower make \
    refresh relate remove repair reset revoke run save see set sign start stop upgrade use wait write if";

/// The values that texts are rendered with.
struct Names {
    unit: UnitName,
    /// Other units of the application.
    units: Vec<String>,
    /// A related application.
    app: String,
    /// A value that the operator or a related application chose.
    value: String,
    /// A message of another program.
    foreign: String,
    path: PathBuf,
}

impl Names {
    fn ordinary() -> Self {
        Self {
            unit: "etcd/0".parse().unwrap(),
            units: vec!["etcd/1".to_owned()],
            app: "app".to_owned(),
            value: "abc".to_owned(),
            foreign: "it failed".to_owned(),
            path: "/var/lib/quorate/etcd-0".into(),
        }
    }

    fn long() -> Self {
        let app = "etcd-of-the-production-kubernetes-region";
        Self {
            unit: UnitName::new(app, 100).unwrap(),
            units: (101..120).map(|number| format!("{app}/{number}")).collect(),
            app: "remote-0123456789abcdef0123456789abcdef".to_owned(),
            value: "a long välue ".repeat(20),
            foreign: "cannot open the file: it failed again and again, ".repeat(9) + "and again",
            path: format!("/var/lib/juju/storage/data/100/{app}/member.old-1767225600-1").into(),
        }
    }

    /// Other programs advise their own flags and commands.
    fn with_flags() -> Self {
        let foreign = "it failed; correct --join-seeds, or run quoratectl member list".to_owned();
        Self { foreign, ..Self::ordinary() }
    }
}

/// Each text alone, and each note after the health of a serving member, once its fault has lasted.
fn messages(names: &Names) -> Vec<(Status, String)> {
    let healthy = UnitText::Healthy { voters: names.units.len() + 1 }.to_string();
    let message = |Sample { status, text, is_note }| {
        let text = with_advice(&text);
        (status, if is_note { format!("{healthy}; {text}") } else { text })
    };
    samples::all(names).into_iter().map(message).collect()
}

/// What the unit and the application show.
fn shown(names: &Names, status: Status, text: &str) -> [String; 2] {
    let of_unit = StatusWidth::of_unit(&names.unit).fit(text);
    let during_a_hook = format!("(config-changed) {of_unit}");
    if status == Status::Active {
        return [of_unit, during_a_hook];
    }
    [with_unit_prefix(&names.unit, &of_unit), during_a_hook]
}

/// The text after the health of a serving member, or all of it.
fn after_health(text: &str) -> &str {
    let has_health = ["Healthy", "Degraded", "Down"].iter().any(|word| text.starts_with(word));
    match text.split_once([':', ';']) {
        Some((_, rest)) if has_health => rest.trim_start(),
        _ => text,
    }
}

/// The last clause, if it tells the operator what to do.
fn remedy(text: &str) -> Option<&str> {
    let clause = split_remedy(text).1;
    let first_word = clause.split(' ').nth(1)?;
    REMEDY_VERBS.split(' ').any(|verb| verb == first_word).then_some(clause)
}

#[track_caller]
fn assert_none(faults: impl Iterator<Item = String>) {
    let faults: Vec<_> = faults.collect();
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn with_ordinary_names_at_most_the_peer_count_is_dropped() {
    let names = Names::ordinary();
    let is_shortened = |(status, text): &(Status, String)| {
        shown(&names, *status, text).iter().any(|shown| !shown.ends_with(after_health(text)))
    };
    assert_none(messages(&names).into_iter().filter(is_shortened).map(|(_, text)| text));
}

#[test]
fn with_long_names_every_status_fits_and_keeps_its_remedy_and_the_start_of_its_cause() {
    let names = Names::long();
    let mut faults = Vec::new();
    for (status, text) in messages(&names) {
        let first_word = after_health(&text).split([' ', ':', ',']).next().unwrap();
        let first_word = if first_word.starts_with(names.unit.app()) { "unit" } else { first_word };
        for shown in shown(&names, status, &text) {
            let is_whole =
                shown.ends_with(remedy(&text).unwrap_or_default()) && shown.contains(first_word);
            if shown.len() > MESSAGE_BYTES_MAX || !is_whole {
                faults.push(format!("{text} => {shown}"));
            }
        }
    }
    assert_none(faults.into_iter());
}

#[test]
fn every_blocked_status_ends_with_a_remedy() {
    let lacks_remedy =
        |(status, text): &(Status, String)| *status == Status::Blocked && remedy(text).is_none();
    for names in [Names::ordinary(), Names::long()] {
        assert_none(messages(&names).into_iter().filter(lacks_remedy).map(|(_, text)| text));
    }
}

#[test]
fn no_status_names_a_flag_or_a_command_of_the_server() {
    let is_unusable = |text: &String| {
        // Option extra-args takes the server's flags.
        let text = text
            .replace("juju add-unit --attach-storage", "")
            .replace("juju debug-log --replay", "");
        (text.contains("--") && !text.contains("extra-args")) || text.contains("quoratectl member")
    };
    assert_none(
        messages(&Names::with_flags()).into_iter().map(|(_, text)| text).filter(is_unusable),
    );
}

#[test]
fn problem_beside_an_unhealthy_cluster_keeps_the_verdict_and_its_own_remedy() {
    for names in [Names::ordinary(), Names::long()] {
        let width = StatusWidth::of_unit(&names.unit);
        let problems = samples::all(&names);
        let mut faults = Vec::new();
        for health in samples::unhealthy(&names) {
            let verdict = health.split(' ').next().unwrap();
            for problem in problems.iter().filter(|sample| sample.status == Status::Blocked) {
                for shown in shown(&names, Status::Blocked, &width.join(&health, &problem.text)) {
                    let is_whole =
                        shown.contains(verdict) && shown.ends_with(split_remedy(&problem.text).1);
                    if shown.len() > MESSAGE_BYTES_MAX || !is_whole {
                        faults.push(shown);
                    }
                }
            }
        }
        assert_none(faults.into_iter().take(20));
    }
}
