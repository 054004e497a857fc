//! A Juju simulator. It models applications, units, machines, relations, storage, secrets, config, leadership and
//! actions, and runs the real hook and action executables of an unpacked charm in a clean environment.
//!
//! Each machine is a directory ([`Model::root`], passed to hooks as `QUORATE_CHARM_ROOT`) with its own loopback
//! address, so that all machines can use the same ports, and an init that runs systemd units as real processes. The
//! simulator must touch nothing on the host except its own directory, loopback and its own processes. Test suites use
//! it as a library; `quorate-model` is its command line.
//!
//! - [`Model`]: the `juju` commands (deploy, relate, config, run) and hook scheduling ([`Model::step`],
//!   [`Model::settle`])
//! - [`Controller`]: a model behind a `juju` executable
//! - [`Options`], [`Version`]: the seed and the simulated Juju version
//! - [`Simulation`]: hooks and services inside the test's process, on simulated time
//! - [`Fault`]: fault injection during a hook
//! - [`ModelStatus`], [`Entry`], [`Outcome`]: observable state
//!
//! It follows the published behaviour of Juju 2.9, 3.6 and 4.0. Where Juju guarantees no order, the seed decides. Known
//! differences: retries are immediate and bounded, a dead leader's lease expires at once by default, and a machine's wildcard
//! address (`0.0.0.0`) is its own loopback address.

mod busy;
mod charm;
mod clock;
mod commit;
mod context;
mod controller;
mod disk;
mod error;
mod init;
mod journal;
mod machine;
mod model;
mod random;
mod refresh;
mod run;
mod schema;
mod server;
mod simulation;
mod state;
mod status;
mod storage;
mod system;
mod timers;
mod tools;
mod uniter;
mod unpack;
mod version;
mod wire;

pub use controller::Controller;
pub use error::{Error, Result};
pub use init::machine_init;
pub use journal::{End, Entry, Fault, FaultKind};
pub use model::{MachineStatus, Model, Observer, Options, Outcome, Setting};
pub use simulation::{SimulatedHook, SimulatedService, Simulation};
pub use state::{Bag, Status};
pub use status::{AppStatus, ModelStatus, UnitStatus, hook_prefix};
pub use system::system_tool;
pub use uniter::exec::EXEC_HOOK;
pub use version::Version;
pub use wire::{Answer, hook_tool};
