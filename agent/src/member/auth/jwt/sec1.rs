//! Converts SEC1 EC private keys (from `openssl ecparam -genkey`) to PKCS#8, which ring requires.

use jsonwebtoken::Algorithm;

const SEQUENCE: u8 = 0x30;
const OCTET_STRING: u8 = 0x04;
/// Version 0.
const VERSION: &[u8] = &[0x02, 0x01, 0x00];
/// Algorithm identifiers of RFC 5480: a public key on a curve, and which curve.
const ON_P256: &[u8] = &[
    0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
    0xce, 0x3d, 0x03, 0x01, 0x07,
];
const ON_P384: &[u8] = &[
    0x30, 0x10, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x05, 0x2b, 0x81, 0x04,
    0x00, 0x22,
];

/// Wraps an `ECPrivateKey` (RFC 5915) into a `PrivateKeyInfo` (RFC 5958, section 2); `None` for an
/// algorithm that is no curve. Whether it is a key on that curve is seen when it is used.
pub(super) fn to_pkcs8(algorithm: Algorithm, sec1: &[u8]) -> Option<Vec<u8>> {
    let curve = match algorithm {
        Algorithm::ES256 => ON_P256,
        Algorithm::ES384 => ON_P384,
        _ => return None,
    };
    Some(tagged(SEQUENCE, &[VERSION, curve, &tagged(OCTET_STRING, &[sec1])]))
}

fn tagged(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut der = vec![tag];
    match u8::try_from(length) {
        Ok(short) if short < 0x80 => der.push(short),
        Ok(one) => der.extend([0x81, one]),
        // A file of keys is below 64 KiB.
        Err(_) => der.extend([0x82, (length >> 8) as u8, length as u8]),
    }
    parts.iter().for_each(|part| der.extend_from_slice(part));
    der
}
