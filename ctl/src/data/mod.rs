//! The commands that back up, restore, migrate and recover a cluster's data, and limit its use.

pub mod backup;
pub mod limit;
pub mod migrate;
pub mod recover;
