//! What a process can be.

pub mod boot;
mod discovery_token;
mod logged;
pub mod member;
pub mod proxy;
pub mod recover;
mod web_client;
