//! Decodes the Huffman code of HPACK (RFC 7541, section 5.2).
//!
//! The code is canonical: codes are assigned in order of length, and then of byte value. The lengths define it.

const CODE_BITS_MIN: usize = 5;
const CODE_BITS_MAX: usize = 30;

/// The length of each byte's code (appendix B). The one code that remains, 30 ones, must not occur in a string.
const CODE_BITS: [u8; 256] = [
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
    28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5,
    5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
    7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6,
    6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22,
    23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22,
    21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20,
    22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19,
    21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22,
    22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
];

static CODE: CanonicalCode = CanonicalCode::new();

/// Returns `None` if `coded` is not a sequence of codes followed by at most seven ones.
pub fn decode(coded: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::with_capacity(coded.len() * 8 / CODE_BITS_MIN);
    // The lowest `bits` bits of `pending` are not decoded yet, and the others are zero.
    let (mut pending, mut bits) = (0_u64, 0);
    for byte in coded {
        pending = pending << 8 | u64::from(*byte);
        bits += 8;
        while let Some((decoded, code_bits)) = CODE.first(pending, bits) {
            text.push(decoded);
            bits -= code_bits;
            pending &= (1 << bits) - 1;
        }
        if bits >= CODE_BITS_MAX {
            return None;
        }
    }
    let is_padding = bits < 8 && pending == (1 << bits) - 1;
    is_padding.then_some(text)
}

struct CanonicalCode {
    /// All bytes, in the order of their codes.
    bytes: [u8; 256],
    /// The number of codes of each length.
    counts: [u64; CODE_BITS_MAX + 1],
}

impl CanonicalCode {
    const fn new() -> Self {
        let mut code = Self { bytes: [0; 256], counts: [0; CODE_BITS_MAX + 1] };
        let (mut filled, mut bits) = (0, CODE_BITS_MIN);
        while bits <= CODE_BITS_MAX {
            let mut byte = 0;
            while byte < CODE_BITS.len() {
                if CODE_BITS[byte] as usize == bits {
                    code.bytes[filled] = byte as u8;
                    code.counts[bits] += 1;
                    filled += 1;
                }
                byte += 1;
            }
            bits += 1;
        }
        code
    }

    /// The byte whose code begins the lowest `bits` bits of `pending`, and the length of that code.
    fn first(&self, pending: u64, bits: usize) -> Option<(u8, usize)> {
        let (mut lowest_code, mut shorter_codes) = (0, 0);
        for code_bits in CODE_BITS_MIN..=bits.min(CODE_BITS_MAX) {
            let count = self.counts[code_bits];
            let rank = (pending >> (bits - code_bits)) - lowest_code;
            if rank < count {
                return Some((self.bytes[(shorter_codes + rank) as usize], code_bits));
            }
            shorter_codes += count;
            lowest_code = (lowest_code + count) << 1;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn example_of_the_rfc_is_decoded() {
        let coded = b"\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff";
        assert_eq!(decode(coded).unwrap(), b"www.example.com");
    }

    #[test]
    fn wrong_padding_and_the_end_code_are_errors() {
        assert_eq!(decode(b"\x1f").unwrap(), b"a");
        for coded in [&b"\x1e"[..], b"\x1f\xff", b"\xff\xff\xff\xff"] {
            assert_eq!(decode(coded), None, "{coded:x?}");
        }
    }
}
