//! Operations that the load cases leave out, each on one member: old revisions, new connections, the gateway and backups.

mod backups;
mod calls;
mod connections;
mod reads;
mod slow_disk;

use anyhow::{Context as _, Result};

use crate::compare::options::Bench;
use crate::compare::outcome::{Measures, Outcome};
use crate::compare::server::Server;

/// The name with which `--cases` selects all of [`CASES`].
pub const GROUP: &str = "operations";

/// Takes the name of a measure with its unit, and a value.
type Note<'a> = dyn FnMut(&'static str, f64) + 'a;

/// Measures one server once.
type Trial = fn(&Bench, &Server, &mut Note<'_>) -> Result<()>;

/// Each case's name, its title and its trial.
const CASES: [(&str, &str, Trial); 6] = [
    ("old-revisions", "keys that were written out of order", reads::old_revisions),
    ("short-reads", "32 clients", reads::short_reads),
    ("slow-disk", "gets beside puts, with fsyncs of 100 ms", slow_disk::gets_beside_puts),
    ("handshakes", "clients without post-quantum groups", connections::handshakes),
    ("gateway", "lists of 1,000 keys through the gateway", connections::gateway),
    ("backups", "random values of 4 KiB", backups::all_steps),
];

/// What `--cases` may name of this module.
pub fn names() -> impl Iterator<Item = &'static str> {
    CASES.into_iter().map(|(name, ..)| name).chain([GROUP])
}

/// Runs the cases that were asked for, once for each server and repeat.
///
/// # Errors
/// When a call or a command fails, or gives a wrong result.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    let is_wanted =
        |name| members == 1 && (bench.options.wants(name) || bench.options.wants(GROUP));
    for (name, title, trial) in CASES.into_iter().filter(|(name, ..)| is_wanted(name)) {
        let mut measures = Measures::default();
        for _ in 0..bench.options.repeats() {
            for server in &bench.servers {
                let label = server.kind.label();
                bench.say(format!("{label}: {name}"));
                let note = &mut |measure, value| measures.push(bench, server.kind, measure, value);
                trial(bench, server, note).with_context(|| format!("{label}: {name}"))?;
            }
        }
        measures.add_to(outcome, members, title);
    }
    Ok(())
}
