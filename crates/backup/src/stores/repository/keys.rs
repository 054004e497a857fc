//! The age keys of encrypted backups: public keys to write them, private keys to read them.
//!
//! No error quotes its input, because a private key may have been given in the wrong place.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use age::stream::{StreamReader, StreamWriter};
use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use base64::prelude::{BASE64_STANDARD, Engine};

use super::key_error::{IdentityError, KeyFileError, RecipientError};
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::manifest::Manifest;
use crate::stores::error::{Error, Problem};
use crate::stores::location::scratch::random;

/// The variable that holds private keys, for callers that keep them out of files.
pub const IDENTITY_VARIABLE: &str = "QUORATE_BACKUP_IDENTITY";

const PUBLIC_PREFIX: &str = "age1";
const PRIVATE_PREFIX: &str = "AGE-SECRET-KEY-";

/// Each public key adds a copy of the sampled keys to every manifest.
const RECIPIENTS_MAX: usize = 16;
const KEY_FILE_BYTES_MAX: u64 = 1 << 20;

/// A manifest names a public key by this many characters: enough to recognize the key, too few to reconstruct it.
const LABEL_CHARS: usize = 16;

/// Public keys, by their text.
#[derive(Clone, Default)]
pub struct Recipients(BTreeMap<String, Arc<dyn age::Recipient + Send + Sync>>);

/// Private keys, each with its public key.
#[derive(Clone, Default)]
pub struct Identities(Vec<(String, Arc<dyn age::Identity + Send + Sync>)>);

impl Recipients {
    /// Reads the values of `--encrypt-to`. Each is a list of public keys, or the path of a file with one per line.
    pub fn parse(values: &[String]) -> Result<Self, Error> {
        let refuse = |cause: RecipientError| {
            key_error(
                format!("--encrypt-to: {cause}"),
                "pass public keys (age1...) as age-keygen -y prints them",
            )
        };
        let mut this = Self::default();
        for value in values {
            let is_list = words(value).next().is_some_and(|first| first.starts_with(PUBLIC_PREFIX));
            let text = if is_list && !Path::new(value).is_file() {
                value.clone()
            } else {
                read_key_file(Path::new(value))
                    .map_err(|error| refuse(RecipientError::File(error)))?
            };
            if words(&text).next().is_none() {
                return Err(refuse(RecipientError::EmptyFile(value.clone())));
            }
            words(&text).try_for_each(|word| this.add(word)).map_err(refuse)?;
        }
        this.encryptor().map_err(|_| refuse(RecipientError::MixedKeyTypes))?;
        Ok(this)
    }

    fn add(&mut self, word: &str) -> Result<(), RecipientError> {
        #[allow(deprecated, reason = "age-keygen makes X25519 keys by default")]
        let key: Arc<dyn age::Recipient + Send + Sync> =
            if let Ok(key) = word.parse::<age::x25519::Recipient>() {
                Arc::new(key)
            } else if let Ok(key) = word.parse::<age::pq::Recipient>() {
                Arc::new(key)
            } else if is_private(word) {
                return Err(RecipientError::PrivateKey);
            } else {
                return Err(RecipientError::Malformed { position: self.0.len() + 1 });
            };
        self.0.insert(word.to_owned(), key);
        if self.0.len() > RECIPIENTS_MAX {
            Err(RecipientError::TooMany { limit: RECIPIENTS_MAX })
        } else {
            Ok(())
        }
    }

    /// Whether `sealed` was made for exactly these keys.
    pub(crate) fn are_those_of(&self, sealed: &BTreeMap<String, String>) -> bool {
        self.0.keys().map(|key| label(key)).eq(sealed.keys().cloned())
    }

    /// Encrypts a stream. The caller must call `finish`.
    pub(crate) fn encrypt<W: Write>(&self, sink: W) -> io::Result<StreamWriter<W>> {
        self.encryptor().map_err(io::Error::other)?.wrap_output(sink)
    }

    /// Encrypts `state` once for each public key, with a secret derived from that key. The next backup has to read
    /// the state without a private key, and the store alone must not reveal it.
    pub(crate) fn seal(&self, state: &[u8]) -> io::Result<BTreeMap<String, String>> {
        let seal = |key: &String| {
            let (nonce, mut sealed) = (random::<NONCE_LEN>()?, state.to_vec());
            sealing_key(key)
                .seal_in_place_append_tag(
                    Nonce::assume_unique_for_key(nonce),
                    Aad::empty(),
                    &mut sealed,
                )
                .expect("a manifest is far below the cipher's limit");
            Ok((label(key), BASE64_STANDARD.encode([&nonce[..], &sealed].concat())))
        };
        self.0.keys().map(seal).collect()
    }

    /// Reverses [`Self::seal`]; `None` if `sealed` was made for none of these keys.
    pub(crate) fn unseal(&self, sealed: &BTreeMap<String, String>) -> Option<Vec<u8>> {
        unseal(self.0.keys(), sealed)
    }

    fn encryptor(&self) -> Result<age::Encryptor, age::EncryptError> {
        age::Encryptor::with_recipients(self.0.values().map(|key| &**key as &dyn age::Recipient))
    }
}

impl Identities {
    /// Reads the private keys in `files` and in [`IDENTITY_VARIABLE`].
    pub fn read(files: &[PathBuf]) -> Result<Self, Error> {
        let refuse =
            |cause| key_error(cause, "use the file that age-keygen wrote, without a passphrase");
        let mut this = Self::default();
        for file in files {
            let text =
                read_key_file(file).map_err(|why| refuse(format!("identity file: {why}")))?;
            this.add(&text)
                .map_err(|why| refuse(format!("identity file {} {why}", file.display())))?;
        }
        if let Some(text) = std::env::var(IDENTITY_VARIABLE).ok().filter(|it| !it.trim().is_empty())
        {
            this.add(&text)
                .map_err(|why| refuse(format!("the identity in {IDENTITY_VARIABLE} {why}")))?;
        }
        Ok(this)
    }

    /// Whether there is no private key.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn add(&mut self, text: &str) -> Result<(), IdentityError> {
        words(text).next().ok_or(IdentityError::Empty)?;
        for word in words(text) {
            self.0.push(if let Ok(key) = word.parse::<age::x25519::Identity>() {
                (key.to_public().to_string(), Arc::new(key))
            } else if let Ok(key) = word.parse::<age::pq::Identity>() {
                (key.to_public().to_string(), Arc::new(key))
            } else if word.starts_with(PUBLIC_PREFIX) {
                return Err(IdentityError::PublicKey);
            } else {
                return Err(IdentityError::Malformed);
            });
        }
        Ok(())
    }

    /// Fails unless one of these keys can decrypt `entry`, whose manifest has `sealed`.
    pub(crate) fn check(
        &self,
        entry: &Entry,
        sealed: &BTreeMap<String, String>,
    ) -> Result<(), Error> {
        if self.0.iter().any(|(public, _)| sealed.contains_key(&label(public))) {
            return Ok(());
        }
        let given = if self.is_empty() {
            "no private key was given".to_owned()
        } else {
            format!("the private key given is for {}", listed(self.0.iter().map(|it| &it.0)))
        };
        let cause = format!(
            "backup {:016x} is encrypted to {}, and {given}",
            entry.id,
            listed(sealed.keys())
        );
        Err(key_error(cause, "pass the matching private key with --identity-file"))
    }

    /// Puts the tail and the samples back into an encrypted backup's manifest, if one of these keys fits.
    pub(crate) fn unseal(&self, mut manifest: Manifest) -> Manifest {
        let state = unseal(self.0.iter().map(|(public, _)| public), &manifest.sealed);
        if let Some(state) = state.and_then(|state| serde_json::from_slice(&state).ok()) {
            (manifest.tail, manifest.samples) = state;
        }
        manifest
    }

    /// Decrypts a stream.
    pub(crate) fn decrypt<R: Read>(&self, source: R) -> io::Result<StreamReader<R>> {
        let keys = self.0.iter().map(|(_, key)| &**key as &dyn age::Identity);
        age::Decryptor::new(source).and_then(|it| it.decrypt(keys)).map_err(io::Error::other)
    }
}

fn unseal<'a>(
    mut public_keys: impl Iterator<Item = &'a String>,
    sealed: &BTreeMap<String, String>,
) -> Option<Vec<u8>> {
    public_keys.find_map(|key| {
        let mut bytes = BASE64_STANDARD.decode(sealed.get(&label(key))?).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        Some(sealing_key(key).open_in_place(nonce, Aad::empty(), rest).ok()?.to_vec())
    })
}

fn key_error(cause: String, remedy: &'static str) -> Error {
    Error::Key(Problem { cause, remedy })
}

fn read_key_file(path: &Path) -> Result<String, KeyFileError> {
    if is_private(&path.to_string_lossy()) {
        return Err(KeyFileError::PrivateKeyAsPath);
    }
    let bytes = bounded::read_file(path, KEY_FILE_BYTES_MAX);
    let bytes = bytes.map_err(|error| KeyFileError::Unreadable { path: path.to_owned(), error })?;
    Ok(bounded::text::decode_lossy(&bytes).into_owned())
}

/// The keys in a text, without comments.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter_map(|line| bounded::text::without_bom(line).split('#').next());
    let is_separator = |it: char| it.is_whitespace() || it == ',';
    lines.flat_map(move |line| line.split(is_separator)).filter(|word| !word.is_empty())
}

fn is_private(text: &str) -> bool {
    text.to_ascii_uppercase().contains(PRIVATE_PREFIX)
}

fn label(public_key: &str) -> String {
    public_key.chars().take(LABEL_CHARS).collect()
}

fn listed<'a>(labels: impl Iterator<Item = &'a String>) -> String {
    let shown = labels.take(RECIPIENTS_MAX).map(|it| format!("{}...", label(it).escape_debug()));
    shown.collect::<Vec<_>>().join(" and ")
}

fn sealing_key(public_key: &str) -> LessSafeKey {
    let context = hmac::Key::new(hmac::HMAC_SHA256, b"quorate backup manifest");
    let key =
        UnboundKey::new(&CHACHA20_POLY1305, hmac::sign(&context, public_key.as_bytes()).as_ref());
    LessSafeKey::new(key.expect("a SHA-256 has the length of a key"))
}

#[cfg(test)]
pub(crate) mod tests {
    use age::secrecy::ExposeSecret;

    use super::*;

    /// A new public key and its private key.
    #[allow(deprecated, reason = "the default key type of age-keygen")]
    pub(in crate::stores) fn pair() -> (String, String) {
        let key = age::x25519::Identity::generate();
        (key.to_public().to_string(), key.to_string().expose_secret().to_owned())
    }

    pub(in crate::stores) fn identities(private: &str) -> Identities {
        let mut identities = Identities::default();
        identities.add(private).expect("a private key");
        identities
    }

    /// Pins the stored format. The sealed text was computed with OpenSSL's HMAC-SHA256 and ChaCha20-Poly1305.
    #[test]
    fn sealed_state_has_a_fixed_format() {
        let key = "age1example".to_owned();
        let sealed = "AAECAwQFBgcICQoLwSzMnWGFoInEnFm17E1LSctVRygx".to_owned();
        let sealed = BTreeMap::from([(label(&key), sealed)]);
        assert_eq!(unseal([&key].into_iter(), &sealed).expect("it opens"), b"state");
    }

    #[test]
    fn key_files_may_have_comments_and_a_byte_order_mark() {
        let ((one, private), (two, _)) = (pair(), pair());
        let place = tempfile::tempdir().expect("a directory");
        let path = place.path().join("keys");
        let text = format!("\u{feff}# operators\r\n{one}\r\n\r\n{two}");
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let latin1 = [b"# K\xf6ln\n", one.as_bytes()].concat();
        for content in [text.into_bytes(), utf16, latin1] {
            std::fs::write(&path, content).expect("written");
            let parsed = Recipients::parse(&[path.display().to_string(), format!("{one}, {two}")]);
            assert_eq!(parsed.expect("two keys").0.len(), 2);
        }
        std::fs::write(&path, format!("\u{feff}# public key: {one}\r\n{private}\r\n"))
            .expect("written");
        assert_eq!(Identities::read(&[path]).expect("a key").0[0].0, one);
    }

    #[test]
    fn a_misplaced_private_key_is_refused_and_never_quoted() {
        let (public, private) = pair();
        let errors = [
            Recipients::parse(std::slice::from_ref(&private)).err(),
            Recipients::parse(&[format!("{public},{private}")]).err(),
            Identities::read(&[private.clone().into()]).err(),
        ];
        for error in errors.map(|error| error.expect("refused").to_string()) {
            assert!(error.contains("a private key was given") && !error.contains(&private[20..]));
        }
        assert!(Recipients::parse(&[public[..40].to_owned()]).is_err());
        assert!(Recipients::parse(&[String::new()]).is_err());
    }

    #[test]
    fn sealed_state_opens_with_any_of_its_public_keys_and_no_other() {
        let keys = [pair().0, pair().0, pair().0];
        let set = |keys: &[String]| Recipients::parse(keys).expect("public keys");
        let sealed = set(&keys[..2]).seal(b"state").expect("sealed");
        assert_eq!(set(&keys[1..]).unseal(&sealed).as_deref(), Some(&b"state"[..]));
        assert_eq!(set(&keys[2..]).unseal(&sealed), None);
        assert!(set(&keys[..2]).are_those_of(&sealed) && !set(&keys[1..]).are_those_of(&sealed));
    }
}
