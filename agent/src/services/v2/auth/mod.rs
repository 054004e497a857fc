//! Users and roles of the v2 API. They are separate from v3's and grant no access to v3 keys.
//!
//! - [`mod@roles`]: the permissions of a role
//! - [`mod@users`]: users and their roles
//! - [`mod@records`]: where both are kept
//! - [`mod@login`]: the credentials of a request

mod login;
mod records;
mod roles;
mod users;

pub use self::login::BasicLogin;
pub use self::records::{
    admits_guests, disable, enable, enabled_root, is_enabled, is_enabled_in, is_hidden,
};
pub use self::roles::{ReadWritePatterns, Role, Rules};
pub use self::users::User;

use std::borrow::Cow;

use thiserror::Error;

/// The role that may do everything.
pub const ROOT: &str = "root";

/// The role of unauthenticated clients.
pub const GUEST: &str = "guest";

/// An error response of the v2 auth API.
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
