//! Authentication and authorization, tested through a member's handlers.

mod advisories;
mod audit;
mod diagnostics;
mod gap;
mod keys;
mod lagging;
mod login;
mod methods;
mod revoked_tokens;
mod signed;
mod v2;
mod watches;
mod world;
