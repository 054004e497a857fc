//! The commands that set up and change a deployment. `hosts` is the command `cluster`.

pub mod hosts;
pub mod takeover;
pub mod tls;
