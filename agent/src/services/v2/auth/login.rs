//! The credentials of a v2 request: a name and password, or a client certificate.

use std::sync::Arc;

use super::User;
use crate::member::Member;
use crate::member::identify::auth::passwords::Password;

/// The unverified credentials of a v2 request.
#[derive(Clone, Debug)]
pub enum BasicLogin {
    /// No credentials.
    Nobody,
    /// Credentials that cannot be parsed as a name and password.
    Malformed,
    /// A name and a password.
    User(String, Password),
    /// A client certificate with this common name, which replaces name and password.
    Certificate(Arc<str>),
}

impl BasicLogin {
    /// Returns the v2 user if the credentials are valid.
    pub async fn user(&self, member: &Member) -> Option<User> {
        match self {
            Self::Nobody | Self::Malformed => None,
            Self::Certificate(name) => User::find(member, name),
            Self::User(name, password) => {
                let user = User::find(member, name);
                let hash = user.as_ref().map(|user| user.password.as_str());
                let passwords = &member.authenticator.passwords;
                let is_valid = passwords.verify_v2_password(name, hash, password.clone()).await;
                if is_valid == Ok(true) { user } else { None }
            }
        }
    }
}
