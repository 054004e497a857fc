//! RSA key generation, for CAs that sign only RSA keys. ring can use RSA keys but cannot generate them.

use getrandom::SysRng;
use rsa::PrivateKey;
use rsa::pkcs8::{EncodePrivateKey, LineEnding};

use crate::Error;

/// A size that every CA accepts; a longer key slows each handshake.
const BITS: usize = 2048;

/// A new RSA key of 2048 bits, PKCS#8 PEM. Takes up to a second.
///
/// # Errors
///
/// [`Error::Material`] if the system's random number generator fails.
pub fn new_rsa_key() -> Result<String, Error> {
    let failed = |error: &dyn std::fmt::Display| {
        Error::Material(format!("cannot generate an RSA key: {error}"))
    };
    let key = PrivateKey::new(&mut SysRng, BITS).map_err(|error| failed(&error))?;
    let text = key.to_pkcs8_pem(LineEnding::LF).map_err(|error| failed(&error))?;
    Ok(text.to_string())
}
