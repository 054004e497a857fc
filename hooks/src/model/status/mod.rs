//! The texts of unit and application statuses, one enum for each feature.
//!
//! A text gives the cause and then the remedy, in Juju's terms. The remedy is the last clause, after `: ` or `; `.

mod access;
mod backup;
mod data;
mod member;
mod release;
mod tls;

pub(crate) use access::{AccessText, AuthChange};
pub(crate) use backup::BackupText;
pub(crate) use data::DataText;
pub(crate) use member::MemberText;
pub(crate) use release::{ReleaseRemedy, ReleaseText};
pub(crate) use tls::{TlsChange, TlsText};
