//! Shared test helpers: an in-memory history, a test member, a reference model and request generators.

pub mod history;
pub mod member;
pub mod model;
pub mod requests;
