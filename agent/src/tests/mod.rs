//! Tests of a real member's services over real connections.

mod admin;
mod auth;
mod authority;
pub(crate) mod client;
mod failover;
pub(crate) mod fake_member;
pub(crate) mod forwarder;
mod gateway;
mod health;
mod http;
mod kv;
mod lease;
mod limits;
mod memory;
mod metrics;
mod noise;
mod queues;
mod readers;
mod space;
mod status;
mod transport;
mod v2;
