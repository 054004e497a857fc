//! A place outside the members' disks that remembers that a cluster was founded: one text, which is only
//! ever changed by compare-and-swap.

use std::time::Duration;

use futures::future::BoxFuture;

/// Keeps the marker of one cluster. Errors are one line for a person, and never mean absence.
pub trait Witness: Send + Sync {
    /// Where it is, for a person.
    fn place(&self) -> String;

    /// What it holds now.
    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, String>>;

    /// Stores `text` if it still holds what was `seen`; false when it does not.
    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, String>>;
}

/// What a witness held at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WitnessReading {
    /// The marker; `None` when it is certain that there is none.
    pub text: Option<String>,
    /// Why it proves nothing that there is no marker, in one line.
    pub doubt: Option<String>,
    /// How long it has been running, if a restart makes it forget; `None` when it is durable.
    pub volatile_uptime: Option<Duration>,
}
