//! Stores a unit's credentials in its secret, one value per credential.
//!
//! The secret survives the loss of the disk. Client credentials are in the peer relation instead, see
//! [`super::app_databag`].

use std::collections::BTreeMap;

use juju::SecretContent;

use crate::model::credentials::{Credential, CredentialStore, MEMBER, OPERATOR};

/// Maximum size of a secret value before Juju 3.6.9, in bytes. A longer credential, with RSA keys and a long chain, is
/// split across several values.
const VALUE_BYTES_MAX: usize = 8 * 1024;

/// Key of the single value in which early charm revisions stored everything.
const LEGACY_KEY: &str = "certificates";

/// Encodes a unit's credentials as secret values; empty if there is nothing to store.
pub fn values(credentials: &BTreeMap<String, Credential>) -> BTreeMap<String, String> {
    let saved = [MEMBER, OPERATOR].into_iter().filter_map(|purpose| {
        let credential = credentials.get(purpose)?;
        let text =
            serde_json::to_string(credential).expect("a credential always serializes to JSON");
        Some(parts(&text).into_iter().enumerate().map(|(index, part)| (key(purpose, index), part)))
    });
    saved.flatten().collect()
}

/// Decodes the credentials in a unit's secret.
pub fn credentials(content: &SecretContent) -> BTreeMap<String, Credential> {
    if let Some(text) = content.get(LEGACY_KEY) {
        return CredentialStore::from_text(text).credentials;
    }
    let saved = [MEMBER, OPERATOR].into_iter().filter_map(|purpose| {
        let parts = (0..).map_while(|index| content.get(&key(purpose, index)));
        let credential = serde_json::from_str(&parts.collect::<String>()).ok()?;
        Some((purpose.to_owned(), credential))
    });
    saved.collect()
}

fn key(purpose: &str, index: usize) -> String {
    if index == 0 { purpose.to_owned() } else { format!("{purpose}-part{}", index + 1) }
}

/// Splits text at the size limit. Names and PEM are ASCII, but a multi-byte character is never split.
fn parts(text: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    for character in text.chars() {
        if parts.last().is_some_and(|part| part.len() + character.len_utf8() > VALUE_BYTES_MAX) {
            parts.push(String::new());
        }
        parts.last_mut().expect("parts is never empty").push(character);
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::credentials::{ActiveCertificate, Issuer, RedactedString, SubjectNames};

    fn credential(key: &str) -> Credential {
        let active = ActiveCertificate {
            issuer: Issuer::Provider,
            names: SubjectNames { common_name: "etcd.member".to_owned(), sans: vec![] },
            certificate: "pem".to_owned(),
            intermediates: vec![],
            authority: "root".to_owned(),
            key: RedactedString(key.to_owned()),
            has_asked_name: true,
            not_before_s: 1,
            not_after_s: 2,
        };
        Credential { active: Some(active), ..Credential::default() }
    }

    fn of_purposes(purposes: &[&str], key: &str) -> BTreeMap<String, Credential> {
        purposes.iter().map(|purpose| ((*purpose).to_owned(), credential(key))).collect()
    }

    #[test]
    fn each_credential_fits_the_secret_size_limit_of_every_juju() {
        for (length, count) in [(10, 2), (20_000, 6)] {
            let both = of_purposes(&[MEMBER, OPERATOR], &"k".repeat(length));
            let values = values(&both);
            assert_eq!(values.len(), count, "{:?}", values.keys());
            assert!(values.values().all(|value| value.len() <= VALUE_BYTES_MAX));
            let content = SecretContent::new(values).expect("the keys are valid Juju secret keys");
            assert_eq!(credentials(&content), both);
        }
    }

    #[test]
    fn original_single_value_format_is_read() {
        let credentials_then = of_purposes(&[MEMBER, "relation-4"], "k");
        let then =
            CredentialStore { credentials: credentials_then.clone(), ..CredentialStore::default() };
        let content = SecretContent::new([(LEGACY_KEY.to_owned(), then.text())].into()).unwrap();
        assert_eq!(credentials(&content), credentials_then);
    }

    #[test]
    fn client_credentials_are_not_stored_in_the_secret() {
        assert!(values(&of_purposes(&["relation-4"], "k")).is_empty());
    }
}
