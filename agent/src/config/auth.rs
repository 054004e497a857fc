//! Tokens and passwords: `--auth-token`, `--auth-token-ttl`, `--bcrypt-cost`, and root's initial password.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use zeroize::Zeroizing;

use super::build::FlagReader;
use super::error::ConfigError;
use super::jwt_algorithm::JwtAlgorithm;

/// The TTL for `--auth-token-ttl` 0, and the default TTL of a JWT.
const TTL_DEFAULT: Duration = Duration::from_secs(300);

/// A JWT's expiry is in whole seconds.
const JWT_TTL_MIN: Duration = Duration::from_secs(1);

/// bcrypt ignores bytes beyond this length.
const PASSWORD_BYTES_MAX: usize = 72;

/// Authentication settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthSettings {
    /// The type of token that a login returns.
    pub tokens: TokenSettings,
    /// Hashing a password takes 2 to the power of this rounds; from 4 to 31.
    pub bcrypt_cost: u32,
    /// If set, the member enables authentication before it serves clients.
    pub root_password: Option<RootPassword>,
    /// `--backup-cert-cn`; never empty.
    pub backup_common_name: Option<String>,
    /// `--join-password-file`, which may not exist yet.
    pub join_password_file: Option<PathBuf>,
    /// `--join-without-proof`.
    pub admits_without_proof: bool,
}

/// Leaves space for line ends and for UTF-16.
const PASSWORD_FILE_BYTES_MAX: u64 = 4096;

/// The password that the user root gets when a member enables authentication. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct RootPassword {
    text: Zeroizing<String>,
    /// The password's file, which the process reads again whenever it restarts itself.
    pub file: Option<PathBuf>,
    /// When this password changes, root's changes too.
    pub is_followed: bool,
}

/// Why root's initial password is unusable. No variant holds the password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RootPasswordError {
    #[error("the password is longer than {bytes_max} bytes; use a shorter password")]
    TooLong { bytes_max: usize },
    #[error("cannot read {}: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{} is empty; write the password into it", .0.display())]
    EmptyFile(PathBuf),
}

/// Why the value of `--auth-token` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum AuthTokenError {
    #[error(
        "expected simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>"
    )]
    UnknownType,
    #[error("expected name=value, found {0}")]
    NoEqualsSign(String),
    #[error("{0} is given twice")]
    DuplicateOption(String),
    #[error("jwt needs sign-method=<method>")]
    NoSignMethod,
    #[error(
        "unknown sign-method {0}: expected an RS, PS, ES or HS algorithm such as RS256, or EdDSA"
    )]
    UnknownSignMethod(String),
    #[error("jwt needs priv-key=<file>, or pub-key=<file> to verify only")]
    NoKey,
    #[error("expected a ttl such as 5m, found {0}")]
    InvalidTtl(String),
}

impl RootPassword {
    /// Fails, with the reason and the remedy, for a password that bcrypt would truncate.
    pub(crate) fn new(text: String, file: Option<PathBuf>) -> Result<Self, RootPasswordError> {
        if text.len() > PASSWORD_BYTES_MAX {
            return Err(RootPasswordError::TooLong { bytes_max: PASSWORD_BYTES_MAX });
        }
        Ok(Self { text: Zeroizing::new(text), file, is_followed: false })
    }

    /// The password that the file holds now, or the reason why it holds none. Blocks.
    pub(crate) fn reread(self) -> Result<Self, RootPasswordError> {
        let Some(path) = self.file.clone() else { return Ok(self) };
        Self::read(path)
    }

    /// The password in the file at `path`, or the reason why it holds none. Blocks.
    pub(crate) fn read(path: PathBuf) -> Result<Self, RootPasswordError> {
        let text = super::read_text(&path, PASSWORD_FILE_BYTES_MAX).map(Zeroizing::new);
        let text =
            text.map_err(|error| RootPasswordError::Unreadable { path: path.clone(), error })?;
        match super::environment::text(&text) {
            "" => Err(RootPasswordError::EmptyFile(path)),
            text => Self::new(text.to_owned(), Some(path)),
        }
    }

    /// The plaintext password. Use only for hashing.
    pub fn expose(&self) -> &str {
        &self.text
    }
}

impl fmt::Debug for RootPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RootPassword")
    }
}

/// `--auth-token`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenSettings {
    /// Random strings that the members store.
    Simple {
        /// Idle time after which a token expires; never zero.
        ttl: Duration,
    },
    /// Signed tokens.
    Jwt(JwtSettings),
}

/// The options of `--auth-token jwt`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwtSettings {
    /// The algorithm that signs tokens; no other algorithm is accepted.
    pub algorithm: JwtAlgorithm,
    /// File of the verification keys; by default the public key of `private_key` is used.
    pub public_key: Option<PathBuf>,
    /// File of the key that signs, or of the secret of an HMAC; without it this member only
    /// verifies.
    pub private_key: Option<PathBuf>,
    /// How long a token is valid; never zero.
    pub ttl: Duration,
}

/// Reads the flags.
pub(super) fn auth(get: &FlagReader<'_>) -> Result<AuthSettings, ConfigError> {
    let text = get.text("auth-token")?;
    let ttl = match get.count("auth-token-ttl")? {
        0 => TTL_DEFAULT,
        seconds => Duration::from_secs(seconds),
    };
    let tokens = tokens(&text, ttl, &|warning| get.warn("auth-token", warning))
        .map_err(|error| get.settings.invalid("auth-token", error.to_string()))?;
    let bcrypt_cost =
        u32::try_from(get.count("bcrypt-cost")?).expect("substitutes.rs limits the bcrypt cost");
    let backup_common_name = Some(get.text("backup-cert-cn")?).filter(|name| !name.is_empty());
    Ok(AuthSettings {
        tokens,
        bcrypt_cost,
        root_password: None,
        backup_common_name,
        join_password_file: get.path("join-password-file")?,
        admits_without_proof: get.bool("join-without-proof")?,
    })
}

fn tokens(text: &str, ttl: Duration, warn: &dyn Fn(&str)) -> Result<TokenSettings, AuthTokenError> {
    let mut words = text.split(',');
    match words.next().map(str::to_ascii_lowercase).as_deref() {
        Some("simple") => {
            if words.next().is_some() {
                warn("options have no effect on simple tokens; --auth-token-ttl sets their TTL");
            }
            Ok(TokenSettings::Simple { ttl })
        }
        Some("jwt") => jwt(words, warn).map(TokenSettings::Jwt),
        _ => Err(AuthTokenError::UnknownType),
    }
}

fn jwt<'a>(
    words: impl Iterator<Item = &'a str>,
    warn: &dyn Fn(&str),
) -> Result<JwtSettings, AuthTokenError> {
    let mut options = BTreeMap::new();
    for word in words {
        let (name, value) =
            word.split_once('=').ok_or_else(|| AuthTokenError::NoEqualsSign(word.to_owned()))?;
        if !["sign-method", "pub-key", "priv-key", "ttl"].contains(&name) {
            warn(&format!("the unknown jwt option {name} has no effect"));
        }
        if options.insert(name, value).is_some() {
            return Err(AuthTokenError::DuplicateOption(name.to_owned()));
        }
    }
    let get = |name| options.get(name).copied().filter(|value| !value.is_empty());
    let path = |name| get(name).map(PathBuf::from);
    let method = get("sign-method").ok_or(AuthTokenError::NoSignMethod)?;
    let settings = JwtSettings {
        algorithm: JwtAlgorithm::parse(method)
            .ok_or_else(|| AuthTokenError::UnknownSignMethod(method.to_owned()))?,
        public_key: path("pub-key"),
        private_key: path("priv-key"),
        ttl: get("ttl").map_or(Ok(TTL_DEFAULT), |text| parse_ttl(text, warn))?,
    };
    if settings.public_key.is_none() && settings.private_key.is_none() {
        return Err(AuthTokenError::NoKey);
    }
    Ok(settings)
}

fn parse_ttl(text: &str, warn: &dyn Fn(&str)) -> Result<Duration, AuthTokenError> {
    let nanoseconds =
        duration::parse(text).ok_or_else(|| AuthTokenError::InvalidTtl(text.to_owned()))?;
    let ttl = Duration::from_nanos(u64::try_from(nanoseconds).unwrap_or(0));
    if ttl < JWT_TTL_MIN {
        warn(&format!("ttl={text} is out of range, using 1s"));
    }
    Ok(ttl.max(JWT_TTL_MIN))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TTL: Duration = Duration::from_secs(9);

    fn parsed(text: &str) -> Result<TokenSettings, AuthTokenError> {
        tokens(text, TTL, &|_| {})
    }

    #[test]
    fn password_file_is_read_exactly_or_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |content: &[u8]| {
            std::fs::write(file.path(), content).unwrap();
            let password = RootPassword::new(String::new(), Some(file.path().into())).unwrap();
            password.reread().map(|password| password.expose().to_owned())
        };
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let marked = "\u{feff}pä ss \r\n";
        assert_eq!(read(marked.as_bytes()).unwrap(), "pä ss ");
        assert_eq!(read(&utf16(marked)).unwrap(), "pä ss ");
        for not_text in [&b"p\xe4ss"[..], &utf16("pass")] {
            let error = read(not_text).unwrap_err().to_string();
            assert!(error.contains("save the file as UTF-8"), "{error}");
        }
    }

    #[test]
    fn simple_token_ttl_comes_from_its_flag() {
        assert_eq!(parsed("simple"), Ok(TokenSettings::Simple { ttl: TTL }));
        assert_eq!(parsed("simple,ttl=5m"), parsed("simple"));
        assert!(parsed("").is_err() && parsed("jot").is_err());
    }

    #[test]
    fn jwt_options_are_accepted_in_any_order() {
        let text = "jwt,priv-key=/k,ttl=10m,pub-key=/p,sign-method=RS512";
        let expected = JwtSettings {
            algorithm: JwtAlgorithm::RS512,
            public_key: Some("/p".into()),
            private_key: Some("/k".into()),
            ttl: Duration::from_secs(600),
        };
        assert_eq!(parsed(text), Ok(TokenSettings::Jwt(expected)));
    }

    #[test]
    fn invalid_jwt_options_give_a_one_line_error() {
        for (text, part) in [
            ("jwt", "needs sign-method"),
            ("jwt,sign-method=RS256", "needs priv-key"),
            ("jwt,sign-method=none,priv-key=/k", "unknown sign-method"),
            ("jwt,sign-method=HS256,priv-key=/k,ttl=x", "expected a ttl"),
            ("jwt,sign-method=HS256,priv-key", "name=value"),
            ("jwt,sign-method=HS256,key=/k", "needs priv-key"),
            ("jwt,sign-method=HS256,priv-key=/k,priv-key=/l", "twice"),
        ] {
            let error = parsed(text).unwrap_err().to_string();
            assert!(error.contains(part) && !error.contains('\n'), "{text}: {error}");
        }
    }
}
