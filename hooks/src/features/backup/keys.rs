//! Options `backup-encrypt-to` and `backup-identity`. No error quotes their values: either may hold a private key.

use juju::{Config, SecretView};

use super::{BackupOptionError, RecipientsError};
use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::options::values::text;

/// The value of `backup-encrypt-to` that stops encrypting a store.
pub(super) const NO_ENCRYPTION: &str = "none";

/// What to do when the public keys are missing or wrong.
pub(super) const RECIPIENTS_REMEDY: &str = "set option backup-encrypt-to to age keys or none";

/// quoratectl's limit.
const RECIPIENTS_MAX: usize = 16;

/// The characters of Bech32, in the order of their values.
const BECH32: &[u8; 32] = b"qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const BECH32_GENERATOR: [u32; 5] =
    [0x3b6a_57b2, 0x2650_8e6d, 0x1ea1_19fa, 0x3d42_33dd, 0x2a14_62b3];

/// Reads `backup-encrypt-to` as one public key per line, or as [`NO_ENCRYPTION`]. A mistyped key is refused here, so
/// that the service keeps running with its last good settings.
pub(super) fn recipients(config: &Config) -> Result<Option<String>, BackupOptionError> {
    let given = text(config, "backup-encrypt-to", "")?;
    let lines = given.lines().filter_map(|line| line.split('#').next());
    let words = lines.flat_map(|line| line.split([',', ' ', '\t'])).filter(|word| !word.is_empty());
    let keys: Vec<&str> = words.collect();
    let is_post_quantum = |key: &&str| key.starts_with("age1pq1");
    let why = match keys[..] {
        [] if given.is_empty() => return Ok(None),
        [] => RecipientsError::Empty,
        [NO_ENCRYPTION] => return Ok(Some(NO_ENCRYPTION.to_owned())),
        _ if !keys.iter().all(|key| is_public_key(key)) => RecipientsError::InvalidKey,
        _ if keys.len() > RECIPIENTS_MAX => RecipientsError::TooMany,
        _ if keys.iter().any(is_post_quantum) != keys.iter().all(is_post_quantum) => {
            RecipientsError::MixedKinds
        }
        _ => return Ok(Some(keys.join("\n"))),
    };
    Err(BackupOptionError::InvalidRecipients(why))
}

/// Reads the private keys in the secret that `backup-identity` names.
pub(super) fn identity(config: &Config, unit: &Unit) -> Result<Option<String>, BackupOptionError> {
    let uri = text(config, "backup-identity", "")?;
    if uri.is_empty() {
        return Ok(None);
    }
    let secret = foreign_secret(unit, &uri, SecretView::Peek);
    let identity = secret.as_ref().and_then(|secret| secret.get("identity"));
    identity.map(|keys| Some(keys.to_owned())).ok_or(BackupOptionError::UnusableIdentitySecret)
}

/// Checks the prefix and the Bech32 checksum (BIP 173).
fn is_public_key(key: &str) -> bool {
    let Some((prefix @ ("age" | "age1pq"), data)) = key.rsplit_once('1') else { return false };
    let value = |it| BECH32.iter().position(|known| *known == it).map(|place| place as u8);
    let Some(data) = data.bytes().map(value).collect::<Option<Vec<u8>>>() else { return false };
    let (high, low) = (prefix.bytes().map(|it| it >> 5), prefix.bytes().map(|it| it & 31));
    let step = |sum: u32, value: u8| {
        let terms =
            BECH32_GENERATOR.iter().enumerate().filter(|(bit, _)| sum >> (25 + bit) & 1 == 1);
        terms.fold(((sum & 0x1ff_ffff) << 5) ^ u32::from(value), |sum, (_, term)| sum ^ term)
    };
    high.chain([0]).chain(low).chain(data).fold(1, step) == 1
}

#[cfg(test)]
mod tests {
    use serde_json::Map;

    use super::*;

    const KEY: &str = "age1emuvhhjgcrr9nhplhy4c9a3arzks8hz43szuf3uats008jj4lglsa3tgjh";

    fn config(name: &str, value: &str) -> Config {
        Config::from_config(Map::from_iter([(name.to_owned(), value.into())]))
    }

    #[test]
    fn public_keys_are_checked_and_errors_never_quote_them() {
        let read = |given: &str| recipients(&config("backup-encrypt-to", given));
        assert_eq!(read(""), Ok(None));
        assert_eq!(read("none"), Ok(Some("none".to_owned())));
        assert_eq!(read(&format!("# ops\r\n{KEY}, {KEY}\r\n")), Ok(Some(format!("{KEY}\n{KEY}"))));
        for bad in [&KEY[..61], "AGE-SECRET-KEY-1QQQ", "/etc/passwd", &format!("none {KEY}")] {
            assert!(!read(bad).unwrap_err().to_string().contains(bad));
        }
    }

    #[test]
    fn a_private_key_is_accepted_only_in_a_secret() {
        let unit = crate::tests::fixture::scripted(|_| (1, String::new()));
        let error = identity(&config("backup-identity", "AGE-SECRET-KEY-1QQQ"), &unit)
            .unwrap_err()
            .to_string();
        assert!(error.contains("grant-secret") && !error.contains("QQQ"));
    }
}
