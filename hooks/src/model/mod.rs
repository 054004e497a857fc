//! Plain data without I/O: options, databags, stored state, statuses, limits and errors. What one feature needs from
//! another is a value in this layer.

pub mod agent;
pub(crate) mod auth;
pub mod credentials;
pub mod data;
pub mod databag;
pub mod error;
pub mod facts;
pub mod health;
pub mod limits;
pub mod options;
pub mod paths;
pub mod pem;
pub mod phase;
pub mod plan;
pub mod restore;
pub mod security;
pub mod settings;
pub mod status;
pub mod stored_state;
pub mod trial;
pub(crate) mod watch;
