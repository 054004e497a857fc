//! The Election service: one leader at a time, with a value that everybody can read.

mod campaign;
mod leader;
mod observe;
mod proclaim;
mod resign;

use tonic::Code;

pub use campaign::campaign;
pub use leader::leader;
pub use observe::observe;
pub use proclaim::proclaim;
pub use resign::resign;

use transport::rpc::status::Failure;

/// There is no candidate (the Go client's text).
fn no_leader() -> Failure {
    Failure::new(Code::Unknown, "election: no leader")
}

/// The leader key was deleted or recreated (the Go client's text).
fn not_leader() -> Failure {
    Failure::new(Code::Unknown, "election: not leader")
}

/// The request has no leader key (etcd's text).
fn leader_missing() -> Failure {
    Failure::new(Code::Unknown, "\"leader\" field must be provided")
}
