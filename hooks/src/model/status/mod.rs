//! The texts of unit and application statuses, one enum for each feature.
//!
//! A text gives the cause and then the remedy, in Juju's terms. The remedy is the last clause, after `: ` or `; `.
//! With ordinary names a text fits into `juju status`; otherwise `StatusWidth` shortens its cause. So a value of
//! unknown length belongs at the end of the cause. `tests/status_texts` checks every variant.

mod access;
mod backup;
mod data;
mod foreign;
mod member;
mod release;
mod tls;
mod unit;
mod width;

pub(crate) use access::{AccessText, AuthChange};
pub(crate) use backup::BackupText;
pub(crate) use data::DataText;
pub use foreign::cause_in;
pub(crate) use foreign::in_juju_terms;
pub(crate) use member::MemberText;
pub(crate) use release::{ReleaseRemedy, ReleaseText};
pub(crate) use tls::{TlsChange, TlsText};
pub(crate) use unit::UnitText;
#[cfg(test)]
pub(crate) use width::split_remedy;
pub(crate) use width::{StatusWidth, with_unit_prefix};
