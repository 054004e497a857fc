//! Status texts about scheduled backups. Invalid options and relations are shown as their errors.

use std::fmt;

use super::foreign::cause_in;
use super::width::split_remedy;

/// The starts of the remedies that the charm has put into a problem. Any other remedy is that of `quoratectl`.
const OWN_REMEDIES: [&str; 3] = ["set option ", "check the bucket ", "see journalctl "];

/// Why scheduled backups do not arrive.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BackupText<'a> {
    /// `problem` is the stored result of the last check, which an earlier charm may have written.
    Failing { problem: &'a str },
}

impl fmt::Display for BackupText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Failing { problem } = *self;
        let (cause, last_clause) = split_remedy(problem);
        let remedy = last_clause.trim_start_matches([':', ';', ' ']);
        if OWN_REMEDIES.iter().any(|own| remedy.starts_with(own)) {
            return write!(f, "backups are failing: {}; {remedy}", cause_in(cause));
        }
        write!(f, "backups are failing: {}; run action list-backups", cause_in(problem))
    }
}
