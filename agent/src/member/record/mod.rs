//! What a member keeps about its requests, its keys and its backups.

pub mod audit;
pub mod backup_space;
pub mod largest_prefixes;
pub mod last_backup;
pub mod request;
pub mod traffic;
