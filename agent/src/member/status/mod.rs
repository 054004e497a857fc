//! What a member reports about itself and its cluster.

pub mod database_size;
pub mod health;
pub mod limit_report;
pub mod report;
pub(crate) mod transfers;
