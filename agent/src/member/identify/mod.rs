//! Who sends a request, and what that client may do: certificates, HTTP rules, tokens, passwords and permissions.

pub mod auth;
pub mod certificates;
pub(crate) mod http_rules;
