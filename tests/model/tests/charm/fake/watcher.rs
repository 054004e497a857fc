//! Runs the charm's watcher in this process.

use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hooks::machine::host::Host;
use hooks::machine::watcher::process::watch;
use juju::process::{Failure, Finished, Limits, Programs};
use model::SimulatedService;

use super::{Call, World, finished, locked};

/// `quorate-charm watch`. Returns its exit code.
pub(super) fn run(service: Arc<SimulatedService>, world: Arc<Mutex<World>>) -> u8 {
    let [_, verb, unit, charm, root] = &service.command.clone()[..] else { return 1 };
    assert_eq!(verb, "watch");
    let machine = WatcherMachine { service, unit: unit.clone(), world };
    watch(&machine, &unit.parse().unwrap(), Path::new(charm), Path::new(root));
    0
}

/// The machine of one watcher. It has no hook tools.
#[derive(Debug)]
struct WatcherMachine {
    service: Arc<SimulatedService>,
    unit: String,
    world: Arc<Mutex<World>>,
}

impl Programs for WatcherMachine {
    fn run(&self, command: Command, _: Option<Vec<u8>>, _: Limits) -> Result<Finished, Failure> {
        let call = Call::of(&command);
        let name = call.name();
        if let Some(answer) = self.service.call(&name, &call.args) {
            return finished(Some(answer));
        }
        let line = format!("{} {name} {}", self.unit, call.args.join(" "));
        let mut world = locked(&self.world);
        let replaced = world.answers.iter().find(|(part, _)| line.contains(*part));
        let replaced = replaced.map(|(_, answer)| answer.clone());
        finished(replaced.or_else(|| world.run(&self.service.root, &name, &call)))
    }
}

impl Host for WatcherMachine {
    fn now(&self) -> Duration {
        self.service.now() + locked(&self.world).epoch
    }

    fn elapsed(&self) -> Duration {
        self.service.now()
    }

    fn sleep(&self, time: Duration) {
        self.service.sleep(time);
    }

    fn is_port_taken(&self, host: &str, port: u16) -> bool {
        locked(&self.world).is_port_taken(host, port)
    }
}
