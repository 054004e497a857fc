//! Wait queues for locks and elections: keys under a prefix, ordered by creation revision. The first key
//! holds the lock or leadership. The layout matches the Go client's recipes, so a lock taken there excludes
//! one taken here.
//!
//! A waiter's key is named after a lease and attached to it, so a dead holder loses the key when the lease
//! expires. Each waiter watches only its own key and the preceding one, so a release wakes one waiter.

mod cancel_guard;
mod keys;
mod requests;
mod session;
mod waiter;

pub use keys::Queue;
pub use requests::{
    delete, delete_if_created_at, first_of, modified_at, op, put_if_created_at, unmapped,
};
pub use session::{SESSION_TTL_S, session};
pub use waiter::Waiter;
