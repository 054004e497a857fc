//! The replicated state machine: keys with their history, leases, alarms, members, users and roles,
//! and the matching of watchers.
//!
//! Every member applies the same commands in the same order and must arrive at the same state, so nothing here may read
//! a clock, touch a file, draw a random number or wait: such inputs arrive inside the command or through [`History`].
//! `raft` supplies the commands, `storage` persists each [`Change`], and the agent serves reads.

mod alarm;
mod apply;
mod auth;
mod change;
mod check;
mod command;
mod compact;
mod cost;
mod hash;
mod history;
mod ids;
mod index;
mod key_range;
mod lease;
mod lease_checkpoint;
mod ledger;
mod lessor;
mod loader;
mod pins;
mod range;
mod read_error;
mod record;
mod response;
mod shared;
mod store;
mod transaction;
mod txn;
mod txn_size;
mod usage;
pub mod v2;
pub mod watch;

pub use alarm::WHOLE_CLUSTER;
pub use apply::{AuthReply, LEASE_TTL_S_MAX, Outcome, Reply};
pub use auth::{Auth, AuthChange, AuthInfo, AuthOp, Origin, PasswordHash, ROOT, Role, Token, User};
pub use change::{Change, MemberAttributes, Previous, Row, RowKind};
pub use check::{check_delete_range, check_put, check_range, check_txn};
pub use command::{COMMAND_VERSION, Command, CommandError, CommandId, CommandKind, Op};
pub use cost::{LEASE_COST_BYTES, put_cost, txn_cost};
pub use hash::HashKv;
pub use history::{History, HistoryError};
pub use ids::{LeaseId, MemberId, Revision};
pub use key_range::KeyRange;
pub use lease::{LeaseInfo, RevokedLease};
pub use lease_checkpoint::{CheckpointChange, LeaseCheckpoint, LeaseCheckpoints, LeaseClock};
pub use lessor::Lessor;
pub use loader::Loader;
pub use range::{QuickReadLimits, RangeChunks, RangePieces};
pub use read_error::ReadError;
pub use record::{MalformedRecord, Record, RecordView};
pub use response::{Deferred, Delivery, ResponsePieces};
pub use shared::SharedStore;
pub use store::{Options, Store};
pub use txn_size::check_txn_size;
pub use usage::KeyUsage;
