//! The KV service: reads answered from the store, writes proposed to the log.

mod compact;
mod delete_range;
mod long_range;
mod put;
mod range;
mod range_stream;
mod response;
mod txn;

pub use compact::{compact, compact_to};
pub use delete_range::delete_range;
pub use long_range::LongRange;
pub use put::put;
pub use range::{range, range_whole};
pub use range_stream::range_stream;
pub use response::whole_txn;
pub use txn::txn;
