//! What happens when a member reaches a step in its code ([`host::step`]): a delay, or a report to the fault schedule.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use super::clock::{self, TICK};
use super::network::MachineId;

/// The prefix under which the summary counts the steps.
pub const REACHED: &str = "reached";

/// An aimed step waits this long, so that the fault finds the member still there when the tick has ended.
const AIMED_DELAY: Duration = TICK.saturating_mul(2);

/// Before an aim is due, the `n`th occurrence of its step is hit with a probability of this number divided by `n`. So a
/// rare step is hit as soon as it occurs, and a frequent one usually when the aim is due.
const EARLY_HITS: f64 = 3.0;
const EARLY_PROBABILITY_MAX: f64 = 0.5;

thread_local! {
    static STEPS: RefCell<Steps> = RefCell::default();
}

/// How a run delays one step.
#[derive(Clone, Copy)]
pub struct Delay {
    pub probability: f64,
    /// At least 1.
    pub ms_max: u64,
}

#[derive(Default)]
struct Steps {
    delays: BTreeMap<&'static str, Delay>,
    /// After a delay, a machine is not delayed at that step for the same duration, so a delayed loop can catch up.
    free_until: BTreeMap<(MachineId, &'static str), Duration>,
    occurrences: BTreeMap<&'static str, u32>,
    occurrences_by_machine: BTreeMap<(MachineId, &'static str), u32>,
    reached_at: BTreeMap<(MachineId, &'static str), Duration>,
    hold: Option<Hold>,
    /// The step that the next fault waits for, and the time from which every occurrence is a hit.
    aim: Option<(&'static str, Duration)>,
    hit: Option<MachineId>,
    /// The state checker empties this list in every tick.
    new_waits: Vec<Wait>,
}

/// Until the time `until`, only the machine `exempt` passes the step.
#[derive(Clone, Copy)]
pub struct Hold {
    pub step: &'static str,
    pub exempt: MachineId,
    pub until: Duration,
}

/// A delay that has begun.
pub struct Wait {
    pub machine: MachineId,
    pub step: &'static str,
    pub delay: Duration,
}

/// Replaces the delays of all steps. Without this call, no step is delayed.
pub fn set_delays(delays: BTreeMap<&'static str, Delay>) {
    STEPS.with_borrow_mut(|steps| steps.delays = delays);
}

/// Replaces any earlier hold. Has no effect while the run delays no step, as during healing.
pub fn hold(hold: Hold) {
    STEPS.with_borrow_mut(|steps| steps.hold = Some(hold));
}

/// Whether `machine` has reached a step at or after `since`.
pub fn has_reached(machine: MachineId, name: &'static str, since: Duration) -> bool {
    STEPS.with_borrow(|steps| steps.reached_at.get(&(machine, name)).is_some_and(|at| *at >= since))
}

/// How often all processes of `machine` together have reached a step.
pub fn count_on(machine: MachineId, name: &'static str) -> u32 {
    STEPS.with_borrow(|steps| {
        steps.occurrences_by_machine.get(&(machine, name)).copied().unwrap_or(0)
    })
}

/// Waits for one machine to reach the step `name`: for certain from the time `due` on, and sometimes earlier.
pub fn aim(name: &'static str, due: Duration) {
    STEPS.with_borrow_mut(|steps| (steps.aim, steps.hit) = (Some((name, due)), None));
}

/// The machine that has reached the aimed step.
pub fn hit() -> Option<MachineId> {
    STEPS.with_borrow(|steps| steps.hit)
}

/// Ends the aim, and returns the machine that has reached its step.
pub fn end_aim() -> Option<MachineId> {
    STEPS.with_borrow_mut(|steps| {
        steps.aim = None;
        steps.hit.take()
    })
}

/// The delays that have begun since the last call.
pub fn take_new_waits() -> Vec<Wait> {
    STEPS.with_borrow_mut(|steps| std::mem::take(&mut steps.new_waits))
}

/// How often each step has occurred, by its name in the summary.
pub fn counts() -> Vec<(String, u64)> {
    let named = |(name, count): (&&str, &u32)| (format!("{REACHED} {name}"), u64::from(*count));
    STEPS.with_borrow(|steps| steps.occurrences.iter().map(named).collect())
}

/// Records that `machine` has reached a step, and returns how long it must wait there.
pub(super) fn reach(machine: MachineId, name: &'static str) -> Option<Duration> {
    STEPS.with_borrow_mut(|steps| {
        *steps.occurrences.entry(name).or_default() += 1;
        *steps.occurrences_by_machine.entry((machine, name)).or_default() += 1;
        steps.reached_at.insert((machine, name), clock::now());
        let delay = if steps.is_hit(name) {
            (steps.aim, steps.hit) = (None, Some(machine));
            AIMED_DELAY
        } else if let Some(delay) = steps.held_for(machine, name) {
            delay
        } else {
            steps.delay(machine, name)?
        };
        steps.new_waits.push(Wait { machine, step: name, delay });
        Some(delay)
    })
}

impl Steps {
    fn is_hit(&self, name: &'static str) -> bool {
        let Some((_, due)) = self.aim.filter(|(aimed, _)| *aimed == name) else { return false };
        let early = EARLY_HITS / f64::from(self.occurrences[name]);
        clock::now() >= due || rand::random_bool(early.min(EARLY_PROBABILITY_MAX))
    }

    fn held_for(&self, machine: MachineId, name: &'static str) -> Option<Duration> {
        if self.delays.is_empty() {
            return None;
        }
        let hold = self.hold?;
        let is_held = hold.step == name && hold.exempt != machine && clock::now() < hold.until;
        is_held.then(|| hold.until - clock::now())
    }

    fn delay(&mut self, machine: MachineId, name: &'static str) -> Option<Duration> {
        let Delay { probability, ms_max } = *self.delays.get(name)?;
        let free_until = self.free_until.entry((machine, name)).or_default();
        if clock::now() < *free_until || !rand::random_bool(probability) {
            return None;
        }
        let delay = Duration::from_millis(rand::random_range(1..=ms_max));
        *free_until = clock::now() + 2 * (delay + TICK);
        Some(delay)
    }
}
