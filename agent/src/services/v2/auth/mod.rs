//! Users and roles of the v2 API. They are its own: v3 knows nothing of them, and keeps its keys for itself.
//!
//! - [`mod@roles`]: what a role may touch
//! - [`mod@users`]: who has which roles
//! - [`mod@records`]: where both are kept
//! - [`mod@login`]: the credentials of a request

mod login;
mod records;
mod roles;
mod users;

pub use self::login::BasicLogin;
pub use self::records::{admits_guests, disable, enable, is_enabled, is_hidden};
pub use self::roles::{Role, Rules, Sides};
pub use self::users::User;

use std::borrow::Cow;

use thiserror::Error;

/// The role that may do everything.
pub const ROOT: &str = "root";

/// The role of those who do not say who they are.
pub const GUEST: &str = "guest";

/// What is answered instead of what was asked for.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{text}")]
pub struct Refusal {
    /// The HTTP status.
    pub status: u16,
    /// etcd's text.
    pub text: Cow<'static, str>,
}

impl Refusal {
    fn new(status: u16, text: String) -> Self {
        Self { status, text: format!("auth: {text}").into() }
    }
}

impl From<store::v2::Error> for Refusal {
    fn from(error: store::v2::Error) -> Self {
        Self { status: 500, text: error.to_string().into() }
    }
}

impl From<api::Error> for Refusal {
    fn from(error: api::Error) -> Self {
        Self { status: 500, text: error.text().to_owned().into() }
    }
}
