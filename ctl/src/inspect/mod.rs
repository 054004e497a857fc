//! The commands that only observe a cluster or its audit logs.

pub mod audit;
pub mod status;
pub mod top;
pub mod usage;
