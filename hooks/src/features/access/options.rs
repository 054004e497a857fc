//! Validates options `auth` and `system-users`. Messages never include a value, which may be a password.

use juju::{Config, SecretView};

use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::credentials::RedactedString;
use crate::model::options::values::{OptionTypeError, boolean, text};
use crate::model::status::AccessText;

/// bcrypt's limit.
const PASSWORD_BYTES_MAX: usize = 72;

/// The options of authentication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AuthOptions {
    /// `auth`.
    pub(super) is_on: bool,
    /// `system-users`; [`RootPassword::Unset`] while `auth` is off.
    pub(super) root: RootPassword,
}

/// Root's password according to option `system-users`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RootPassword {
    Unset,
    Given(RedactedString),
    /// The status message. The users of related applications are still kept up to date.
    Invalid(String),
}

/// Why the options of authentication cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AuthOptionError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    #[error("option auth needs secrets: upgrade to Juju 3, or reset the option")]
    SecretsUnsupported,
}

/// Why option `system-users` yields no password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RootPasswordError {
    #[error("use the URI that juju add-secret prints")]
    NotASecretUri,
    #[error("cannot read the secret: juju grant-secret it to this application")]
    UnreadableSecret,
    #[error("the secret has no key root: add it with juju update-secret")]
    MissingKey,
    #[error("root's password is invalid: use one line of 1 to 72 bytes")]
    InvalidPassword,
}

impl AuthOptions {
    pub(super) fn read(config: &Config, unit: &Unit) -> Result<Self, AuthOptionError> {
        let is_on = boolean(config, "auth", false)?;
        if is_on && !unit.has_secrets() {
            return Err(AuthOptionError::SecretsUnsupported);
        }
        let uri = text(config, "system-users", "")?;
        let root = if is_on && !uri.is_empty() {
            password(&uri, unit).map_or_else(
                |error| {
                    let text = AccessText::InvalidSystemUsers { error: &error.to_string() };
                    RootPassword::Invalid(text.to_string())
                },
                RootPassword::Given,
            )
        } else {
            RootPassword::Unset
        };
        Ok(Self { is_on, root })
    }
}

fn password(uri: &str, unit: &Unit) -> Result<RedactedString, RootPasswordError> {
    if !uri.starts_with("secret:") {
        return Err(RootPasswordError::NotASecretUri);
    }
    let secret = foreign_secret(unit, uri, SecretView::Refresh)
        .ok_or(RootPasswordError::UnreadableSecret)?;
    checked(secret.get("root").ok_or(RootPasswordError::MissingKey)?)
}

/// A value that came from a file may have a byte order mark and a line end.
pub(super) fn checked(value: &str) -> Result<RedactedString, RootPasswordError> {
    let password = bounded::text::without_bom(value).trim_end_matches(['\r', '\n']);
    if (1..=PASSWORD_BYTES_MAX).contains(&password.len()) && !password.contains(char::is_control) {
        Ok(RedactedString(password.to_owned()))
    } else {
        Err(RootPasswordError::InvalidPassword)
    }
}
