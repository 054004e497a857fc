//! The cases of a suite. Without a charm they are listed as skipped, by name and with the reason.

use std::cell::Cell;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};
use model::Version;

use super::tree;

/// Hook orders of a fault scenario in an extended run.
const ORDERS_EXTENDED: u64 = 12;

thread_local! {
    /// The hook order of the fault scenario that this thread runs. It is added to the seed of its model.
    pub(super) static ORDER_OF_CASE: Cell<u64> = const { Cell::new(0) };
}

/// A test's name, its skip reason if any, and its body.
type Case = (String, Option<String>, Box<dyn FnOnce() + Send>);

/// Collects cases, then runs or lists them as the command line says.
#[derive(Default)]
pub struct Suite {
    trials: Vec<Case>,
}

impl Suite {
    /// Creates an empty suite.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a test, which fails by panicking.
    pub fn case(&mut self, name: impl Into<String>, body: impl FnOnce() + Send + 'static) {
        self.trials.push((name.into(), tree().err(), Box::new(body)));
    }

    /// Adds a test with a prerequisite besides the charm. An `Err` skips the test and says how to provide it.
    pub fn case_with<T>(
        &mut self,
        name: impl Into<String>,
        need: Result<T, String>,
        body: impl FnOnce() + Send + 'static,
    ) {
        self.trials.push((name.into(), tree().err().or_else(|| need.err()), Box::new(body)));
    }

    /// Adds the scenario of a fault that the charm once had, for Juju 3.6 and 4.0. Each runs in one hook order, or in
    /// twelve with `QUORATE_EXTENDED=1`.
    pub fn fault(&mut self, name: &str, body: fn(Version)) {
        self.fault_with(name, &Ok(()), body);
    }

    /// As [`Self::fault`], with a prerequisite as for [`Self::case_with`].
    pub fn fault_with(&mut self, name: &str, need: &Result<(), String>, body: fn(Version)) {
        for juju in [Version::V3_6, Version::V4_0] {
            for order in 0..if is_extended() { ORDERS_EXTENDED } else { 1 } {
                let name = format!("fault_{name}_juju_{}_order_{order:02}", juju.major);
                self.case_with(name, need.clone(), move || {
                    ORDER_OF_CASE.set(order);
                    body(juju);
                    ORDER_OF_CASE.set(0);
                });
            }
        }
    }

    /// Adds a slow test that runs only with `QUORATE_EXTENDED=1`.
    pub fn extended(&mut self, name: impl Into<String>, body: impl FnOnce() + Send + 'static) {
        self.case_with(name, extended_only(), body);
    }

    /// Adds a scenario for Juju 3.6, and for Juju 4.0 as a slow test.
    pub fn on_both_jujus(&mut self, name: &str, body: fn(Version)) {
        self.case(format!("{name}_juju_3"), move || body(Version::V3_6));
        self.extended(format!("{name}_juju_4"), move || body(Version::V4_0));
    }

    /// Lists a test as skipped, with the reason.
    pub fn skipped(&mut self, name: &str, reason: &str) {
        self.trials.push((name.to_owned(), Some(reason.to_owned()), Box::new(|| ())));
    }

    /// Runs what the command line asks for.
    pub fn main(self) -> ExitCode {
        let arguments = Arguments::from_args();
        std::panic::set_hook(Box::new(|panic| eprintln!("{panic}")));
        // nextest lists the tests twice and then runs each by its exact name. Print the skip reasons only once.
        let speak = if arguments.list { !arguments.ignored } else { !arguments.exact };
        let trials = self.trials.into_iter().map(|(name, skip, body)| {
            if let Some(reason) = skip.as_ref().filter(|_| speak) {
                eprintln!("skipped: {name}: {reason}");
            }
            let is_skipped = skip.is_some();
            let run = move || match skip {
                Some(reason) => Err(format!("cannot run here: {reason}").into()),
                None => {
                    body();
                    Ok(())
                }
            };
            Trial::test(name, run).with_ignored_flag(is_skipped)
        });
        libtest_mimic::run(&arguments, trials.collect()).exit_code()
    }
}

/// The prerequisite of a slow test.
pub fn extended_only() -> Result<(), String> {
    is_extended().then_some(()).ok_or_else(|| "long: set QUORATE_EXTENDED=1".to_owned())
}

/// Whether long tests were asked for.
pub fn is_extended() -> bool {
    std::env::var("QUORATE_EXTENDED").is_ok_and(|value| value == "1")
}
