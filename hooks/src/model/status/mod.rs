//! The texts of unit and application statuses, one enum for each feature.
//!
//! A text gives the cause and then the remedy, in Juju's terms. The remedy is the last clause, after `: ` or `; `.
//! If normal operations cause the same fault, the remedy begins with `if this lasts, `, and `advice` withholds it.
//! With ordinary names a text fits into `juju status`; otherwise `StatusWidth` shortens its cause. So a value of
//! unknown length belongs at the end of the cause. `tests/status_texts` checks every variant.

mod access;
mod advice;
mod backup;
mod data;
mod foreign;
mod member;
mod release;
mod tls;
mod unit;
mod width;

pub(crate) use access::{AccessText, AuthChange};
pub use advice::ObservedFault;
#[cfg(test)]
pub(crate) use advice::with_advice;
pub(crate) use backup::BackupText;
pub(crate) use data::DataText;
pub use foreign::cause_in;
pub(crate) use foreign::in_juju_terms;
pub(crate) use member::MemberText;
pub(crate) use release::{ReleaseRemedy, ReleaseText};
pub(crate) use tls::{TlsChange, TlsText};
pub(crate) use unit::UnitText;
pub(crate) use width::{StatusWidth, split_remedy, with_unit_prefix};
