//! Scripted runs: rows of docs/design/scenarios.md, and regression tests. Each asserts its end state, and then the promises of every run.

mod disks;
mod elections;
mod leader_loss;
mod leases;
mod locks;
mod meetings;
mod membership;
mod network;
mod partial_failures;
mod processes;
mod propagation;
mod reads;
mod regressions;
mod replicas;
mod restores;
mod script;
mod sites;
mod space;

pub use self::script::NOT_REACHED;
use self::script::Script;
use crate::simulation::Ending;

type Scenario = (&'static str, fn() -> Script);

const ALL: [&[Scenario]; 17] = [
    processes::ALL,
    disks::ALL,
    membership::ALL,
    meetings::ALL,
    network::ALL,
    partial_failures::ALL,
    leases::ALL,
    locks::ALL,
    leader_loss::ALL,
    elections::ALL,
    propagation::ALL,
    reads::ALL,
    regressions::ALL,
    replicas::ALL,
    restores::ALL,
    sites::ALL,
    space::ALL,
];

pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.into_iter().flatten().map(|(name, _)| *name)
}

/// # Panics
/// If an assertion of the script fails. The panic hook reports that like any other failure.
pub fn run(name: &str) -> Result<Ending, String> {
    let mut all = ALL.into_iter().flatten();
    let (_, play) = all.find(|(known, _)| *known == name).expect("a known name");
    play().finish()
}
