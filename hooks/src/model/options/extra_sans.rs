//! Option `certificate-extra-sans`: further names in the member certificates, for example a load balancer's.
//!
//! The names grant nothing on the peer port, which accepts a certificate by its common name, and no client certificate
//! gets them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use juju::{Config, UnitName};

use super::values::{OptionTypeError, shown, text};
use crate::model::credentials::{CredentialStore, MEMBER, SubjectNames};

const OPTION: &str = "certificate-extra-sans";

/// Maximum number of names. Every CSR and certificate passes through a databag.
const NAMES_MAX: usize = 32;

/// Longest DNS name and longest label, in characters (RFC 1035, section 2.3.4).
const NAME_CHARS_MAX: usize = 253;
const LABEL_CHARS_MAX: usize = 63;

/// The names in their canonical spelling, or what is wrong with the option.
pub type ExtraSans = Result<BTreeSet<String>, ExtraSansError>;

/// Why `certificate-extra-sans` is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExtraSansError {
    /// The value has the wrong type.
    #[error(transparent)]
    WrongType(#[from] OptionTypeError),
    /// The list exceeds its limit.
    #[error("option {OPTION} has too many names: use at most {NAMES_MAX}")]
    TooManyNames,
    /// An entry is neither a DNS name nor an IP address.
    #[error(
        "option {OPTION} contains `{}`: use DNS names or IP addresses, without *, scheme or port",
        shown(name)
    )]
    InvalidName {
        /// The first such entry.
        name: String,
    },
}

/// Reads the option, with `{unit}` replaced by the unit's number.
///
/// # Errors
///
/// One line for the first name that is invalid.
pub fn read(config: &Config, unit: &UnitName) -> ExtraSans {
    let list = text(config, OPTION, "")?;
    let words = list.split(|c: char| c == ',' || c.is_whitespace()).filter(|word| !word.is_empty());
    if words.clone().count() > NAMES_MAX {
        return Err(ExtraSansError::TooManyNames);
    }
    let name = |word: &str| {
        canonical(&word.replace("{unit}", &unit.number().to_string()))
            .ok_or_else(|| ExtraSansError::InvalidName { name: word.to_owned() })
    };
    words.map(name).collect()
}

fn canonical(word: &str) -> Option<String> {
    if let Ok(address) = word.parse::<IpAddr>() {
        return Some(address.to_string());
    }
    let name = word.strip_suffix('.').unwrap_or(word);
    let is_label = |label: &str| {
        (1..=LABEL_CHARS_MAX).contains(&label.len())
            && label.trim_matches('-') == label
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    // A name that ends in a number is a mistyped address.
    let is_numeric = name.rsplit('.').next()?.chars().all(|c| c.is_ascii_digit());
    (name.len() <= NAME_CHARS_MAX && name.split('.').all(is_label) && !is_numeric)
        .then(|| name.to_ascii_lowercase())
}

/// Adds the extra names to `member`. While the option is invalid, the names that were last requested stay.
pub(crate) fn add(member: &mut SubjectNames, extra: &ExtraSans, store: &CredentialStore) {
    let mut sans: BTreeSet<String> = member.sans.drain(..).collect();
    let requested = store.credentials.get(MEMBER).and_then(|one| one.request.as_ref());
    match (extra, requested) {
        (Ok(extra), _) => sans.extend(extra.iter().cloned()),
        (Err(_), Some(request)) => sans.extend(request.names.sans.iter().cloned()),
        (Err(_), None) => {}
    }
    member.sans = sans.into_iter().collect();
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn of(list: &str) -> ExtraSans {
        let config = Config::from_config(serde_json::from_value(json!({ OPTION: list })).unwrap());
        read(&config, &"etcd/7".parse().unwrap())
    }

    #[test]
    fn names_are_read_in_their_canonical_spelling() {
        let names = of("\u{feff}LB.example.com., etcd-{unit}.example.com\r\n10.0.0.9,,FD00:0::1\n");
        let expected = ["10.0.0.9", "etcd-7.example.com", "fd00::1", "lb.example.com"];
        assert_eq!(names, Ok(expected.map(str::to_owned).into()));
        assert_eq!(of(""), Ok(BTreeSet::new()));
    }

    #[test]
    fn an_invalid_name_is_refused_in_one_line() {
        let (long, many) = ("a".repeat(64), "a,".repeat(NAMES_MAX + 1));
        let short =
            "*.example.com https://lb lb:2379 10.0.0.256 10.0.0.0/8 a..b -a {app} bücher . a\0";
        for list in short.split(' ').chain([long.as_str(), many.as_str()]) {
            let line = of(list).unwrap_err().to_string();
            assert!(line.starts_with("option certificate-extra-sans "), "{line}");
            assert!(!line.contains(char::is_control), "{line}");
        }
    }
}
