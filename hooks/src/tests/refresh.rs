//! The check before a refresh, and pauses between units.

use super::fixture::{config, entries, member, set_bag};
use crate::features::release::refresh::{self, PauseVerdict, Resumption, obstacles, pause_verdict};
use crate::model::facts::Facts;
use crate::model::options::Pause;
use crate::model::plan::Progress;
use crate::model::stored_state::Generation;

type Bag = &'static [(&'static str, &'static str)];

const OLD: Bag = &[("release", "old"), ("status", "active")];
const NEW: Bag = &[("release", "new"), ("status", "active")];
const PAUSED: Bag = &[("release", "old"), ("paused-release", "new"), ("status", "blocked")];

/// Unit `number` of etcd/0, etcd/9 and etcd/10, with their databags in that order.
fn application(number: u32, pause: Pause, bags: [Bag; 3]) -> Facts {
    let others: Vec<u32> = [0, 9, 10].into_iter().filter(|other| *other != number).collect();
    let mut facts = Facts { pause: Ok(pause), ..member(number, &others) };
    facts.stored.running = Some(Generation { release: "old".into(), ..Generation::default() });
    for (unit, bag) in [0, 9, 10].into_iter().zip(bags) {
        if unit == number {
            facts.peer.as_mut().unwrap().own = entries(bag)
        } else {
            set_bag(&mut facts, &format!("etcd/{unit}"), bag)
        }
    }
    facts
}

fn paused_units(pause: Pause, highest: Bag) -> Vec<u32> {
    let is_paused = |number: &u32| {
        let facts = application(*number, pause, [OLD, OLD, highest]);
        pause_verdict(&facts, "new") != PauseVerdict::Proceed
    };
    [0, 9, 10].into_iter().filter(is_paused).collect()
}

#[test]
fn highest_unit_goes_first_and_the_others_when_resumed_for_that_release() {
    assert!(paused_units(Pause::None, OLD).is_empty());
    assert_eq!(paused_units(Pause::First, OLD), [0, 9]);
    assert_eq!(paused_units(Pause::All, &[("resumed", "new 9")]), [0]);
    assert_eq!(paused_units(Pause::First, &[("resumed", "other 0")]), [0, 9]);
    assert!(paused_units(Pause::First, &[("resumed", "new 0")]).is_empty());
    let mut facts = application(0, Pause::First, [OLD; 3]);
    assert_eq!(pause_verdict(&facts, "old"), PauseVerdict::Proceed);
    facts.stored.running = None;
    assert_eq!(
        pause_verdict(&facts, "new"),
        PauseVerdict::Proceed,
        "a new unit has no release to keep"
    );
}

#[test]
fn misspelled_option_pauses_even_the_first_unit() {
    let pause = Pause::read(&config(r#"{"pause-after-unit-refresh":"frist"}"#));
    let facts = Facts { pause, ..application(10, Pause::None, [OLD; 3]) };
    let line = "option pause-after-unit-refresh is `frist`: use none, first or all";
    let paused = PauseVerdict::Paused { kept: "old".to_owned(), message: line.to_owned() };
    assert_eq!(pause_verdict(&facts, "new"), paused);
}

#[test]
fn permission_is_removed_when_another_release_is_wanted() {
    let own = entries(&[("resumed", "new 0")]);
    let published = |wanted: &str| {
        refresh::entries(&own, &Progress { wanted: wanted.into(), ..Progress::default() })
    };
    assert_eq!(published("new").get("resumed"), None);
    assert_eq!(published("old")["resumed"], "");
}

#[test]
fn resuming_needs_the_first_unit_on_the_release_and_a_healthy_cluster() {
    let units = |pause, bags| {
        let resumption =
            Resumption::decide(&application(0, pause, bags)).map_err(|error| error.to_string())?;
        Ok::<Vec<u32>, String>(resumption.units.iter().map(|unit| unit.number()).collect())
    };
    assert_eq!(units(Pause::First, [PAUSED, PAUSED, NEW]).unwrap(), [9, 0]);
    assert_eq!(units(Pause::All, [PAUSED, PAUSED, NEW]).unwrap(), [9]);
    assert!(units(Pause::All, [NEW; 3]).unwrap_err().starts_with("no refresh is paused"));
    let line = units(Pause::First, [PAUSED, PAUSED, OLD]).unwrap_err();
    assert!(line.starts_with("etcd/10 does not run release new yet"), "{line}");
    let mut facts = application(0, Pause::First, [PAUSED, PAUSED, NEW]);
    facts.agent = None;
    assert!(Resumption::decide(&facts).unwrap_err().to_string().contains("not serving"));
}

#[test]
fn check_names_each_obstacle_to_a_refresh() {
    let only = |facts: &Facts| <[String; 1]>::try_from(obstacles(facts)).unwrap()[0].clone();
    let ready = application(0, Pause::None, [OLD; 3]);
    assert!(obstacles(&ready).is_empty());
    assert!(only(&application(0, Pause::None, [OLD, OLD, NEW])).contains("has not finished"));
    let busy = application(0, Pause::None, [OLD, &[("status", "maintenance")], OLD]);
    assert!(only(&busy).starts_with("etcd/9 is not active"));
    for (unit, is_dying, why) in [("etcd/9", true, "being removed"), ("etcd/11", false, "joined")] {
        let mut facts = ready.clone();
        facts.goal.as_mut().unwrap().insert(unit.parse().unwrap(), is_dying);
        assert!(only(&facts).starts_with(unit) && only(&facts).contains(why));
    }
}

#[test]
fn replica_holds_up_no_refresh() {
    let with_replica = |number, pause, bags| {
        let mut facts = application(number, pause, bags);
        let members = &mut facts.agent.as_mut().unwrap().members;
        let replica = members.iter_mut().find(|member| member.name == "etcd-10").unwrap();
        (replica.is_learner, replica.is_replica, replica.is_alive) = (true, true, Some(false));
        facts
    };
    assert_eq!(obstacles(&with_replica(0, Pause::None, [NEW, NEW, PAUSED])), [""; 0]);
    let first = with_replica(9, Pause::First, [OLD; 3]);
    assert_eq!(pause_verdict(&first, "new"), PauseVerdict::Proceed);
    assert_ne!(
        pause_verdict(&with_replica(10, Pause::First, [OLD; 3]), "new"),
        PauseVerdict::Proceed
    );
    let resumed = with_replica(10, Pause::First, [&[("resumed", "new 0")], NEW, OLD]);
    assert_eq!(pause_verdict(&resumed, "new"), PauseVerdict::Proceed);
    let resumption = Resumption::decide(&with_replica(0, Pause::All, [PAUSED, NEW, OLD])).unwrap();
    assert_eq!(resumption.units, ["etcd/0".parse().unwrap()]);
}
