//! Kubernetes objects: values that a kube-apiserver has stored, with new names, settings, UIDs and times.
//!
//! `benches/objects/capture.py` writes the templates.

use std::sync::LazyLock;

use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng as _};
use serde::Deserialize;

/// The stored values, concatenated in the order of [`INDEX`].
const VALUES: &[u8] = include_bytes!("../../objects/templates.bin");
const INDEX: &str = include_str!("../../objects/templates.json");

/// Any this many neighbouring keys hold the exact mix.
const MIX_KEYS: usize = 100;

const HEX: &[u8; 16] = b"0123456789abcdef";
/// The characters of Kubernetes' generated names.
const NAME: &[u8; 27] = b"bcdfghjklmnpqrstvwxz2456789";
const LETTERS: &[u8; 26] = b"abcdefghijklmnopqrstuvwxyz";
const ENCRYPTED_PREFIX: &[u8] = b"k8s:enc:aescbc:v1:key1:";
const VARINT_CONTINUES: u8 = 0x80;

/// The template and the stored value for each of [`MIX_KEYS`] keys.
static MIX: LazyLock<Vec<(Template, &'static [u8])>> = LazyLock::new(|| {
    let templates: Vec<Template> = serde_json::from_str(INDEX).expect("the index is a constant");
    let (mut mix, mut offset) = (Vec::new(), 0);
    for template in templates {
        let value = &VALUES[offset..][..template.bytes];
        offset += template.bytes;
        let percent = template.percent;
        mix.extend(std::iter::repeat_n((template, value), percent));
    }
    assert_eq!((mix.len(), offset), (MIX_KEYS, VALUES.len()));
    mix
});

#[derive(Clone, Deserialize)]
struct Template {
    percent: usize,
    bytes: usize,
    /// The API server encrypts such objects, so only the length is used.
    is_encrypted: bool,
    variables: Vec<Variable>,
}

/// A text that differs between objects. Its length is fixed, so the protobuf encoding stays valid.
#[derive(Clone, Deserialize)]
struct Variable {
    kind: VariableKind,
    bytes: usize,
    /// Every occurrence in the value; never empty.
    offsets: Vec<usize>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum VariableKind {
    /// A UID or a digest.
    Hex,
    /// The generated part of a name.
    Name,
    /// A text that the application's authors chose, such as a setting.
    Word,
    /// The low bytes of a varint of seconds.
    Time,
}

/// The mean length of an object.
pub fn mean_bytes() -> usize {
    MIX.iter().map(|(_, value)| value.len()).sum::<usize>() / MIX_KEYS
}

/// A version of the object with this key number. Versions share their kind, names and UIDs; `rng` gives the rest.
pub fn generate(number: u64, rng: &mut SmallRng) -> Vec<u8> {
    let (template, stored) = &MIX[number as usize % MIX_KEYS];
    let mut value = stored.to_vec();
    if template.is_encrypted {
        rng.fill_bytes(&mut value);
        value[..ENCRYPTED_PREFIX.len()].copy_from_slice(ENCRYPTED_PREFIX);
        return value;
    }
    let mut identity = SmallRng::seed_from_u64(number);
    for variable in &template.variables {
        let first = variable.offsets[0]..variable.offsets[0] + variable.bytes;
        let text = &mut value[first.clone()];
        match variable.kind {
            VariableKind::Hex => randomize(text, &mut identity, |byte| pick(HEX, byte)),
            VariableKind::Name => randomize(text, &mut identity, |byte| pick(NAME, byte)),
            VariableKind::Word => randomize(text, &mut identity, |byte| pick(LETTERS, byte)),
            VariableKind::Time => randomize(text, rng, |byte| byte | VARINT_CONTINUES),
        }
        for &offset in &variable.offsets[1..] {
            value.copy_within(first.clone(), offset);
        }
    }
    value
}

/// Replaces every byte but the hyphens of a UID.
fn randomize(text: &mut [u8], rng: &mut SmallRng, encode: impl Fn(u8) -> u8) {
    for chunk in text.chunks_mut(size_of::<u64>()) {
        for (byte, random) in chunk.iter_mut().zip(rng.next_u64().to_le_bytes()) {
            if *byte != b'-' {
                *byte = encode(random);
            }
        }
    }
}

fn pick(alphabet: &[u8], random: u8) -> u8 {
    alphabet[usize::from(random) % alphabet.len()]
}

#[cfg(test)]
mod tests {
    use client::Fields;

    use super::*;

    /// Unknown.raw, the object's metadata, ObjectMeta.uid.
    fn uid(value: &[u8]) -> &[u8] {
        let envelope = value.strip_prefix(b"k8s\0").unwrap();
        [2, 1, 5].into_iter().try_fold(envelope, Fields::bytes).unwrap()
    }

    #[test]
    fn versions_differ_but_keep_their_uid_and_other_keys_have_another() {
        let mut rng = SmallRng::seed_from_u64(1);
        for number in 0..MIX_KEYS as u64 {
            let [first, second, other] =
                [number, number, number + MIX_KEYS as u64].map(|key| generate(key, &mut rng));
            assert_ne!(first, second);
            if !first.starts_with(ENCRYPTED_PREFIX) {
                assert_eq!(uid(&first), uid(&second));
                assert_ne!(uid(&first), uid(&other));
            }
        }
    }

    #[test]
    fn a_quarter_of_the_bytes_is_encrypted_and_keys_share_no_settings() {
        let mut rng = SmallRng::seed_from_u64(1);
        let values: Vec<_> = (0..MIX_KEYS as u64).map(|key| generate(key, &mut rng)).collect();
        let encrypted = values.iter().filter(|value| value.starts_with(ENCRYPTED_PREFIX));
        assert_eq!(encrypted.map(Vec::len).sum::<usize>() / mean_bytes(), 25);
        let has_setting = |bytes: &[u8]| bytes.windows(9).any(|text| text == b"LOG_LEVEL");
        assert!(has_setting(VALUES) && !has_setting(&values.concat()));
    }

    #[test]
    fn a_transaction_with_the_whole_mix_is_below_the_request_limit() {
        assert!(mean_bytes() * MIX_KEYS < 1 << 20);
    }
}
