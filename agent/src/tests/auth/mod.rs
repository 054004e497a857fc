//! Users over the member's own calls: who is let in, and what they may do then.

mod advisories;
mod gap;
mod keys;
mod lagging;
mod login;
mod methods;
mod signed;
mod v2;
mod voided;
mod watches;
mod world;
