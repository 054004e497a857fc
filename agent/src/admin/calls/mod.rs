//! The handlers of the admin API.

mod auth;
mod compact;
mod confirm_move;
mod defragment;
mod disarm;
mod diverged;
mod leave;
mod limits;
mod operator_lock;
mod recovery;
mod remove;
mod reset_password;
mod restore;
mod snapshot;
mod usage;

use std::sync::Arc;

pub use auth::{change_auth, list_auth};
pub use compact::compact;
pub use confirm_move::confirm_move;
pub use defragment::defragment;
pub use disarm::disarm;
pub use diverged::{choose, lost_keys};
use http::StatusCode;
use json_types::error_code;
use json_types::requests::Empty;
pub use leave::leave;
pub use limits::{list_limits, remove_limit, set_limit};
pub use operator_lock::{release_lock, take_lock};
pub use recovery::{plan_recovery, recover};
pub use remove::remove;
pub use reset_password::reset_password;
pub use restore::restore;
pub use snapshot::snapshot;
pub use usage::usage;

use super::error::AdminError;
use crate::member::Member;
use crate::member::lifecycle::Lifecycle;

/// Returns the running member, or an error if there is none.
fn member(lifecycle: &Lifecycle) -> Result<Arc<Member>, AdminError> {
    lifecycle.member().ok_or_else(|| {
        let stage = lifecycle.stage();
        let mut error =
            format!("no member is running in this process: the state is {}", stage.state.as_str());
        if !stage.reason.is_empty() {
            error = format!("{error} ({})", stage.reason);
        }
        AdminError::new(StatusCode::SERVICE_UNAVAILABLE, error_code::NO_MEMBER, error)
    })
}
