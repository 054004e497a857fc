//! The cases of a suite. Without a charm they are listed as skipped, by name and with the reason.

use std::cell::Cell;

use model::Version;

use super::tree;

/// Hook orders of a fault scenario in an extended run.
const ORDERS_EXTENDED: u64 = 12;

thread_local! {
    /// The hook order of the fault scenario that this thread runs. It is added to the seed of its model.
    pub(super) static ORDER_OF_CASE: Cell<u64> = const { Cell::new(0) };
/// Whether this thread deploys the charm in process.
static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
}

/// Adds cases that need the charm to a suite of the harness.
pub struct Suite<'a>(pub &'a mut quorate_tests::Suite);

impl Suite<'_> {
    /// Adds a test, which fails by panicking.
    pub fn case(&mut self, name: impl Into<String>, body: impl FnOnce() + Send + 'static) {
        self.0.blocking_case(name, tree().err(), body);
    }

    /// Adds a test with a prerequisite besides the charm. An `Err` skips the test and says how to provide it.
    pub fn case_with<T>(
        &mut self,
        name: impl Into<String>,
        need: Result<T, String>,
        body: impl FnOnce() + Send + 'static,
    ) {
        self.0.blocking_case(name, tree().err().or_else(|| need.err()), body);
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

    /// Adds a test whose hooks run in this process, against fake members. It needs no built charm.
    pub fn simulated(&mut self, name: impl Into<String>, body: impl FnOnce() + Send + 'static) {
        self.0.blocking_case(name, None, || {
            IS_SIMULATED.set(true);
            body();
            IS_SIMULATED.set(false);
        });
    }

    /// Adds a simulated scenario for Juju 3.6 and 4.0. Each runs in one hook order, or in twelve with `QUORATE_EXTENDED=1`.
    pub fn scenario(&mut self, name: &str, body: fn(Version)) {
        for juju in [Version::V3_6, Version::V4_0] {
            self.simulated(format!("{name}_juju_{}", juju.major), move || {
                for order in (0..if is_extended() { ORDERS_EXTENDED } else { 1 }).rev() {
                    ORDER_OF_CASE.set(order);
                    body(juju);
                }
            });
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
}

/// The prerequisite of a slow test.
pub fn extended_only() -> Result<(), String> {
    quorate_tests::extended().map_or(Ok(()), Err)
}

/// Whether long tests were asked for.
pub fn is_extended() -> bool {
    quorate_tests::extended().is_none()
}

/// Whether the running case was added with [`Suite::simulated`].
pub fn is_simulated() -> bool {
    IS_SIMULATED.get()
}
