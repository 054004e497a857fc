//! Randomised application lifecycles with TLS. Seeds cycle through Juju 2.9, 3.6 and 4.0.

use model::{End, Entry, Options, Version};
use serde_json::json;

use super::{GRACE, is_all_tls, relate_client, trusted};
use crate::actions::try_confirmed;
use crate::common::{APP, Etcd};
use crate::safety::invariants::History;

/// The number of seeds that run in process. Seed 0 also runs with real processes.
pub const SEEDS: u64 = 6;
/// Hooks that run at most between two events.
const HOOKS_BETWEEN_MAX: u64 = 15;

/// An operator action or an external event.
#[derive(Clone, Copy, Debug)]
enum Event {
    TurnOn,
    AddOne,
    MoveLeader,
    Renew,
    ReplaceAuthority,
    RemoveOne,
}

/// Deploys 3 units, with or without TLS. Then, in random order and from the first hook on: enables TLS, adds a unit,
/// renews certificates, rotates the CA, moves Juju leadership and removes a unit.
pub fn life(seed: u64) {
    let mut random = Random(seed);
    let juju = Version::of_seed(seed);
    let options = Options { seed, juju, is_parallel: true, ..Options::default() };
    let is_tls = if seed.is_multiple_of(2) { "true" } else { "false" };
    let etcd = Etcd::deployed_as(options, 3, &[("tls", is_tls), GRACE], &[]);
    relate_client(&etcd);
    use Event::{AddOne, MoveLeader, Renew, ReplaceAuthority, TurnOn};
    let mut events = vec![TurnOn, AddOne, MoveLeader, Renew, ReplaceAuthority, MoveLeader];
    while !events.is_empty() {
        for _ in 0..random.below(HOOKS_BETWEEN_MAX) {
            etcd.model.step();
        }
        let event = events.swap_remove(random.below(events.len() as u64) as usize);
        eprintln!("seed {seed}: {event:?} after {} hooks", etcd.model.journal().len());
        happens(&etcd, event, &mut random);
    }
    etcd.settle("all units are well and accept TLS only", is_all_tls);
    let mut history = History::default();
    history.extend(&etcd).unwrap();
    happens(&etcd, Event::RemoveOne, &mut random);
    etcd.settle("all units are well and accept TLS only", is_all_tls);
    etcd.settle("one authority is left", |etcd| trusted(etcd) == 1);
    history.check_everywhere(&etcd).unwrap();
    hooks_failed_only_for_the_lease(&etcd);
}

/// Tolerates hooks that lost Juju leadership before their commit. Juju fails and retries those.
fn hooks_failed_only_for_the_lease(etcd: &Etcd) {
    let has_lost = |entry: &Entry| {
        let text = format!("{entry} {}", entry.output);
        ["cannot write relation settings", "not the leader"].iter().any(|why| text.contains(why))
    };
    let failed = |entry: &&Entry| matches!(entry.end, End::Failed(_)) && !has_lost(entry);
    if let Some(entry) = etcd.model.journal().iter().find(failed) {
        panic!("a hook failed: {entry}\n{}", entry.output);
    }
}

fn happens(etcd: &Etcd, event: Event, random: &mut Random) {
    let units = etcd.units();
    let one = &units[random.below(units.len() as u64) as usize];
    // The action may fail on a unit that is not installed yet or has no certificate.
    let renew = |unit: &str, authority: bool| {
        try_confirmed(etcd, unit, "renew-certificates", json!({"authority": authority}));
    };
    match event {
        Event::TurnOn => etcd.model.set_config(APP, &[("tls", "true")]).unwrap(),
        Event::AddOne => drop(etcd.model.add_units(APP, 1, &[]).unwrap()),
        Event::MoveLeader => etcd.model.move_leader(one).unwrap(),
        Event::Renew => renew(one, false),
        Event::ReplaceAuthority => {
            if let Some(leader) = etcd.model.leader(APP) {
                renew(&leader, true);
            }
        }
        Event::RemoveOne => {
            etcd.model.remove_unit(one).unwrap();
            etcd.allow_update_status();
        }
    }
}

struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        // splitmix64: any seed will do, neighbouring ones included.
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % bound
    }
}
