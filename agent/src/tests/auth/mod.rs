//! Authentication and authorization, tested through a member's handlers.

mod advisories;
mod audit;
mod caller_limits;
mod diagnostics;
mod fairness;
mod flood;
mod gap;
mod keys;
mod lagging;
mod limit_enforcement;
mod limit_service;
mod login;
mod methods;
mod revoked_tokens;
mod signed;
mod v2;
mod watches;
mod world;
