//! The replicated state machine: keys with their history, leases, alarms, members, users and roles,
//! and the matching of watchers.
//!
//! Every member applies the same commands in the same order and must arrive at the same state, so nothing here may read
//! a clock, touch a file, draw a random number or wait: such inputs arrive inside the command or through [`History`].
//! `raft` supplies the commands, `storage` persists each [`Change`], and the agent serves reads.
//!
//! The modules are layers. Each imports only from those above it in this table; `cargo xtask lint` checks that.
//!
//! | Layer | Holds |
//! |---|---|
//! | `model` | plain data and encodings: commands, changes, records; checks that need no state |
//! | `index` | the ordered in-memory index of all keys |
//! | `state` | the [`Store`] and its lock: leases, alarms, users and roles, limits, the v2 tree, compaction, loading |
//! | `read` | ranges, comparisons, hashes and responses |
//! | `write` | applying commands |
//! | [`watch`], [`v2`] | the watch hub; the v2 API's watchers and JSON encoding |

mod index;
mod model;
mod read;
mod state;
pub mod v2;
pub mod watch;
mod write;

pub use model::auth::{
    AuthChange, AuthInfo, AuthOp, Origin, PasswordHash, ROOT, Role, RolePermissions, Token, User,
};
pub use model::change::{Change, MemberAttributes, Previous, Row, RowKind};
pub use model::check::{check_delete_range, check_put, check_range, check_txn};
pub use model::command::{COMMAND_VERSION, Command, CommandError, CommandId, CommandKind, Op};
pub use model::cost::{LEASE_COST_BYTES, put_cost, txn_cost};
pub use model::history::{EncodedRowVisitor, History, HistoryError, ReadError};
pub use model::ids::{LeaseId, MemberId, Revision};
pub use model::key_range::KeyRange;
pub use model::lease_checkpoint::{CheckpointChange, LeaseCheckpoint, LeaseClock};
pub use model::record::{MalformedRecord, Record, RecordView};
pub use model::row_buffer::RowBuffer;
pub use model::tombstones::Tombstones;
pub use model::txn_size::check_txn_size;
pub use read::hash::HashKv;
pub use read::padding::Padding;
pub use read::range::{QuickReadLimits, RangeChunks, RangePieces};
pub use read::reply::{AuthReply, Outcome, Reply};
pub use read::response::{Deferred, Delivery, ResponsePieces};
pub use state::alarm::WHOLE_CLUSTER;
pub use state::auth::Auth;
pub use state::lease::{LeaseInfo, RevokedLease};
pub use state::lease_checkpoint::LeaseCheckpoints;
pub use state::lessor::Lessor;
pub use state::limits::{LimitTable, PrefixGrowth};
pub use state::loader::Loader;
pub use state::prefix_counters::PrefixUsage;
pub use state::row_lengths::{RowLength, TrimPause};
pub use state::shared::SharedStore;
pub use state::store::{Options, Store};
pub use state::usage::KeyUsage;
pub use write::apply::LEASE_TTL_S_MAX;
