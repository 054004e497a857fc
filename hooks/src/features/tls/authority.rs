//! The application's built-in CA and the storage of its key.
//!
//! From Juju 3 on, the key is in an application secret, which all units can read. Juju 2.9 has no secrets, so
//! there the key is in the peer relation's application databag, which only this application's units and the
//! controller's administrators can read. The first leader with secret support moves it into a secret.

use juju::{Scope, SecretContent};
use serde::{Deserialize, Serialize};

use super::crypto::{self, CaKeyPair};
use crate::machine::secrets::OwnedSecret;
use crate::machine::unit::Unit;
use crate::model::error::Error;
use crate::model::facts::PeerRelation;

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

/// The place of the built-in CA during one hook. Only the Juju leader writes it.
#[derive(Debug)]
pub struct CaStore(OwnedSecret);

impl Default for CaStore {
    fn default() -> Self {
        Self(OwnedSecret::new(LABELS, Scope::App))
    }
}

impl CaStore {
    /// Returns the CA, if there is one.
    pub fn read(
        &mut self,
        unit: &Unit,
        peer: Option<&PeerRelation>,
    ) -> Result<Option<BuiltInCa>, Error> {
        let content = if unit.has_secrets() { self.0.read(&unit.tools)? } else { None };
        let text = content.and_then(|content| content.get(VALUE)).or_else(|| peer?.app(BAG_KEY));
        Ok(text.and_then(BuiltInCa::from_text))
    }

    /// Saves the CA in the secret where Juju has secrets. Returns the value for [`BAG_KEY`].
    pub fn write(&mut self, unit: &Unit, authority: &BuiltInCa) -> Result<String, Error> {
        if !unit.has_secrets() {
            return Ok(authority.text());
        }
        self.0.write(
            &unit.tools,
            SecretContent::new([(VALUE.to_owned(), authority.text())].into())?,
        )?;
        Ok(String::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::credentials::RedactedString;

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
