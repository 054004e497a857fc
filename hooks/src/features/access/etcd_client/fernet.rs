//! Decrypts Fernet tokens (<https://github.com/fernet/spec>). The `fernet` crate would need OpenSSL or a second
//! generation of the RustCrypto crates.
//!
//! ```text
//! token = base64url(0x80 | timestamp: 8 | IV: 16 | AES-128-CBC ciphertext | HMAC-SHA256: 32)
//! key   = base64url(signing key: 16 | encryption key: 16)
//! ```

use aes::Aes128;
use aes::cipher::block_padding::Pkcs7;
use aes::cipher::{BlockModeDecrypt, KeyIvInit};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::machine::host::random_bytes;
use crate::model::error::FileError;

const VERSION: u8 = 0x80;
const BLOCK_BYTES: usize = 16;

/// A new key.
pub(super) fn new_key() -> Result<String, FileError> {
    Ok(URL_SAFE.encode(random_bytes::<32>()?))
}

/// `None` unless the token is intact and made with `key`. Its age is ignored: it is never renewed in the databag.
pub(super) fn decrypt(key: &str, token: &str) -> Option<String> {
    let (key, token) = (URL_SAFE.decode(key).ok()?, URL_SAFE.decode(token.trim()).ok()?);
    let (signing_key, encryption_key) = key.split_at_checked(BLOCK_BYTES)?;
    let (signed, tag) = token.split_last_chunk::<32>()?;
    Hmac::<Sha256>::new_from_slice(signing_key)
        .ok()?
        .chain_update(signed)
        .verify_slice(tag)
        .ok()?;
    let (iv, ciphertext) =
        signed.strip_prefix(&[VERSION])?.get(8..)?.split_at_checked(BLOCK_BYTES)?;
    let cipher = cbc::Decryptor::<Aes128>::new_from_slices(encryption_key, iv).ok()?;
    String::from_utf8(cipher.decrypt_padded::<Pkcs7>(&mut ciphertext.to_vec()).ok()?.to_vec()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Made with Python's `cryptography`.
    const KEY: &str = "sNQlxzsOlJ86SYZgX1KIPtIw9GgxLoP-2IEvYW36r5k=";
    const TOKEN: &str = "gAAAAABrLxoRPg7Z30AFdrZV-dH7a1c_MqOBXPr4QQFQVKZlzntmukGGJeowoX7ow5VyJUWve1dGTogpJ1yttRwJ7KJzqdeRI94zb59v_7DDlALs00mo3HM=";

    #[test]
    fn only_an_intact_token_with_the_right_key_is_decrypted() {
        assert_eq!(decrypt(KEY, TOKEN).as_deref(), Some("more than one block of text"));
        assert_eq!(decrypt(&new_key().unwrap(), TOKEN), None);
        let bytes = URL_SAFE.decode(TOKEN).unwrap();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decrypt(KEY, &URL_SAFE.encode(changed)), None, "byte {at}");
            assert_eq!(decrypt(KEY, &URL_SAFE.encode(&bytes[..at])), None, "{at} bytes");
        }
    }
}
