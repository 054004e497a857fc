//! Plain data, encodings and the traits that the agent implements. Nothing here opens a file or a socket.

pub(crate) mod codec;
pub(crate) mod condition;
pub(crate) mod conflict;
pub(crate) mod controller_config;
pub(crate) mod durations;
pub(crate) mod fail_point;
pub(crate) mod hooks;
pub(crate) mod ids;
pub(crate) mod join_guard;
pub(crate) mod join_request;
pub(crate) mod lineage;
pub(crate) mod marker;
pub(crate) mod member_info;
pub(crate) mod milestone;
pub(crate) mod observers;
pub(crate) mod operation;
pub(crate) mod owner;
pub(crate) mod participation;
pub(crate) mod runtime;
pub(crate) mod stop_reason;
pub(crate) mod timers;
pub(crate) mod types;
pub(crate) mod url;
pub(crate) mod url_match;
pub(crate) mod waits;
pub(crate) mod witness;
