//! Validates options `auth` and `system-users`. Messages never include a value, which may be a password.

use juju::{Config, SecretView};

use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::credentials::RedactedString;
use crate::model::options::values::{boolean, text};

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

impl AuthOptions {
    pub(super) fn read(config: &Config, unit: &Unit) -> Result<Self, String> {
        let is_on = boolean(config, "auth", false)?;
        if is_on && !unit.has_secrets() {
            return Err(
                "option auth needs secrets: upgrade to Juju 3, or reset the option".to_owned()
            );
        }
        let uri = text(config, "system-users", "")?;
        let root = if is_on && !uri.is_empty() {
            password(&uri, unit).map_or_else(
                |remedy| RootPassword::Invalid(format!("option system-users: {remedy}")),
                RootPassword::Given,
            )
        } else {
            RootPassword::Unset
        };
        Ok(Self { is_on, root })
    }
}

fn password(uri: &str, unit: &Unit) -> Result<RedactedString, &'static str> {
    if !uri.starts_with("secret:") {
        return Err("use the URI that juju add-secret prints");
    }
    let secret = foreign_secret(unit, uri, SecretView::Refresh)
        .ok_or("cannot read the secret: juju grant-secret it to this application")?;
    checked(secret.get("root").ok_or("the secret has no key root: add it with juju update-secret")?)
}

/// A value that came from a file may have a byte order mark and a line end.
pub(super) fn checked(value: &str) -> Result<RedactedString, &'static str> {
    let password = value.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if (1..=PASSWORD_BYTES_MAX).contains(&password.len()) && !password.contains(char::is_control) {
        Ok(RedactedString(password.to_owned()))
    } else {
        Err("root's password must be one line of 1 to 72 bytes")
    }
}
