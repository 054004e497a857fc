//! The roles that a process can run, such as member or proxy.

mod bind;
pub mod boot;
mod discovery;
mod discovery_token;
mod logged;
pub mod member;
pub mod proxy;
pub mod recover;
mod web_client;
