//! The commands that back up, restore, migrate and recover a cluster's data.

pub mod backup;
pub mod migrate;
pub mod recover;
