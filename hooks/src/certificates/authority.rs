//! The application's built-in CA and the storage of its key.
//!
//! From Juju 3 on, the key is in an application secret, which all units can read. Juju 2.9 has no secrets, so
//! there the key is in the peer relation's application databag, which only this application's units and the
//! controller's administrators can read. The first leader with secret support moves it into a secret.

use std::collections::BTreeMap;

use juju::{Scope, SecretContent, Tools};
use serde::{Deserialize, Serialize};

use super::crypto::{self, CaKeyPair};
use super::owned_secret::OwnedSecret;
use crate::error::Error;

/// Labels of the secret.
const LABELS: [&str; 2] = ["quorate-authority", "quorate-authority-next"];

/// Key of the secret's only value.
const VALUE: &str = "authority";

/// Key in the application databag, for a Juju without secrets.
pub const BAG_KEY: &str = "tls-authority";

/// Validity of the CA certificate.
const CA_DAYS: u32 = 3650;

/// Validity of the certificates that the CA issues.
pub const CERTIFICATE_DAYS: u32 = 365;

const DAY_S: i64 = 24 * 3600;

/// The built-in CA and its creation time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuiltInCa {
    /// Certificate and key.
    pub pair: CaKeyPair,
    /// Creation time in Unix seconds.
    pub made_s: i64,
}

impl BuiltInCa {
    /// Generates a new CA.
    ///
    /// # Errors
    ///
    /// When the key or certificate cannot be generated.
    pub fn new(app: &str, now_s: i64) -> Result<Self, Error> {
        // The name includes the time, because some programs confuse two CAs that differ only in their keys.
        let app: String = app.chars().take(32).collect();
        let name = format!("{app} authority {now_s}");
        let pair = crypto::authority(&name, CA_DAYS, now_s)?;
        Ok(Self { pair, made_s: now_s })
    }

    /// True when the CA is due for replacement: a third of its validity is left, which is longer than any certificate
    /// it issues is valid.
    pub fn is_due_for_replacement(&self, now_s: i64) -> bool {
        let not_after = self.made_s.saturating_add(i64::from(CA_DAYS) * DAY_S);
        now_s >= tls::make::Validity { not_before: self.made_s, not_after }.renew_at()
    }

    fn text(&self) -> String {
        serde_json::to_string(self).expect("a CA always serializes to JSON")
    }

    fn from_text(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }
}

/// Loads the built-in CA during one hook. Only the Juju leader saves it.
#[derive(Debug)]
pub struct CaStore {
    secret: OwnedSecret,
    /// The CA as read or written in this hook.
    known: Option<BuiltInCa>,
    /// True once the CA has been looked up in Juju.
    is_read: bool,
    /// True if the CA is stored in the secret.
    has_secret: bool,
}

impl Default for CaStore {
    fn default() -> Self {
        let secret = OwnedSecret::new(LABELS, Scope::App);
        Self { secret, known: None, is_read: false, has_secret: false }
    }
}

impl CaStore {
    /// Returns the CA, if there is one.
    ///
    /// # Errors
    ///
    /// When the lookup fails. That must not be mistaken for a missing CA, or a second CA would be created.
    pub fn read(
        &mut self,
        tools: &Tools,
        has_secrets: bool,
        bag: &BTreeMap<String, String>,
    ) -> Result<Option<&BuiltInCa>, Error> {
        if !self.is_read {
            let in_bag = bag.get(BAG_KEY).and_then(|text| BuiltInCa::from_text(text));
            let content = if has_secrets { self.secret.read(tools)? } else { None };
            let in_secret =
                content.and_then(|content| content.get(VALUE)).and_then(BuiltInCa::from_text);
            self.has_secret = in_secret.is_some();
            self.known = in_secret.or(in_bag);
            self.is_read = true;
        }
        Ok(self.known.as_ref())
    }

    /// Saves a CA.
    ///
    /// # Errors
    ///
    /// When Juju rejects the write.
    pub fn write(
        &mut self,
        tools: &Tools,
        has_secrets: bool,
        authority: BuiltInCa,
    ) -> Result<(), Error> {
        if has_secrets {
            let content = [(VALUE.to_owned(), authority.text())].into();
            self.secret.write(tools, SecretContent::new(content)?)?;
            self.has_secret = true;
        }
        self.known = Some(authority);
        Ok(())
    }

    /// The value for [`BAG_KEY`] in the application databag. Moves the CA into a secret where Juju has secrets.
    ///
    /// # Errors
    ///
    /// When Juju rejects the secret.
    pub fn bag_text(&mut self, tools: &Tools, has_secrets: bool) -> Result<String, Error> {
        match (&self.known, has_secrets) {
            (Some(authority), false) => Ok(authority.text()),
            (Some(authority), true) if !self.has_secret => {
                let authority = authority.clone();
                self.write(tools, true, authority)?;
                Ok(String::new())
            }
            _ => Ok(String::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::credentials::RedactedString;
    use super::*;

    #[test]
    fn ca_is_replaced_before_its_certificates_expire() {
        let pair = CaKeyPair { certificate: "pem".to_owned(), key: RedactedString("k".to_owned()) };
        let authority = BuiltInCa { pair, made_s: 1000 };
        let life_s = i64::from(CA_DAYS) * DAY_S;
        assert!(!authority.is_due_for_replacement(1000 + life_s / 3 * 2 - 1));
        assert!(authority.is_due_for_replacement(1000 + life_s / 3 * 2));
        let left_days = i64::from(CA_DAYS) / 3;
        assert!(left_days > i64::from(CERTIFICATE_DAYS));
        assert_eq!(BuiltInCa::from_text(&authority.text()), Some(authority));
    }
}
