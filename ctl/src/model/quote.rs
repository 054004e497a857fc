//! Go-style string quoting, used by the `fields` output format and by `txn` input.

use std::fmt::Write;

use icu_properties::CodePointMapData;
use icu_properties::props::{GeneralCategory, GeneralCategoryGroup};

/// Wraps bytes in double quotes and escapes all unprintable characters.
pub fn quoted(bytes: impl AsRef<[u8]>) -> String {
    let mut text = String::from("\"");
    for chunk in bytes.as_ref().utf8_chunks() {
        chunk.valid().chars().for_each(|letter| push(&mut text, letter));
        for byte in chunk.invalid() {
            push_hex(&mut text, *byte);
        }
    }
    text + "\""
}

fn push(text: &mut String, letter: char) {
    match letter {
        '"' | '\\' => text.extend(['\\', letter]),
        '\x07' => text.push_str("\\a"),
        '\x08' => text.push_str("\\b"),
        '\x0c' => text.push_str("\\f"),
        '\n' => text.push_str("\\n"),
        '\r' => text.push_str("\\r"),
        '\t' => text.push_str("\\t"),
        '\x0b' => text.push_str("\\v"),
        ' '..='~' => text.push(letter),
        '\0'..='\x7f' => push_hex(text, letter as u8),
        _ if is_visible(letter) => text.push(letter),
        '\u{80}'..='\u{ffff}' => {
            write!(text, "\\u{:04x}", letter as u32).expect("writing to a string cannot fail")
        }
        _ => write!(text, "\\U{:08x}", letter as u32).expect("writing to a string cannot fail"),
    }
}

fn push_hex(text: &mut String, byte: u8) {
    write!(text, "\\x{byte:02x}").expect("writing to a string cannot fail");
}

/// Whether Go prints a character that is not ASCII: a letter, mark, number, punctuation or symbol.
fn is_visible(letter: char) -> bool {
    let category = CodePointMapData::<GeneralCategory>::new().get(letter);
    !GeneralCategoryGroup::Other.union(GeneralCategoryGroup::Separator).contains(category)
}

/// Parses the quoted string at the start of `text`, and returns it with the remaining text. Escapes apply within double
/// quotes but not within backquotes.
pub fn unquoted(text: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let (&quote, mut rest) = text.split_first()?;
    let mut bytes = Vec::new();
    match quote {
        b'`' => {
            let end = rest.iter().position(|&byte| byte == b'`')?;
            Some((rest[..end].to_vec(), &rest[end + 1..]))
        }
        b'"' => loop {
            match rest.split_first()? {
                (b'"', after) => return Some((bytes, after)),
                (b'\\', after) => rest = escape(after, &mut bytes)?,
                (b'\n', _) => return None,
                (&byte, after) => {
                    bytes.push(byte);
                    rest = after;
                }
            }
        },
        _ => None,
    }
}

/// Decodes the escape after a backslash into `bytes`, and returns the remaining text.
fn escape<'a>(text: &'a [u8], bytes: &mut Vec<u8>) -> Option<&'a [u8]> {
    let (&kind, rest) = text.split_first()?;
    let plain = match kind {
        b'a' => 0x07,
        b'b' => 0x08,
        b'f' => 0x0c,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'v' => 0x0b,
        b'\\' | b'"' => kind,
        b'x' => return number(rest, 2, 16, |code| bytes.push(code as u8)),
        b'0'..=b'7' => return number(text, 3, 8, |code| bytes.push(code as u8)),
        b'u' => return letter(rest, 4, bytes),
        b'U' => return letter(rest, 8, bytes),
        _ => return None,
    };
    bytes.push(plain);
    Some(rest)
}

fn letter<'a>(text: &'a [u8], digits: usize, bytes: &mut Vec<u8>) -> Option<&'a [u8]> {
    let mut found = None;
    let rest = number(text, digits, 16, |code| found = char::from_u32(code))?;
    bytes.extend(found?.to_string().bytes());
    Some(rest)
}

fn number(text: &[u8], digits: usize, base: u32, take: impl FnOnce(u32)) -> Option<&[u8]> {
    let (digits, rest) = text.split_at_checked(digits)?;
    let digits = std::str::from_utf8(digits).ok().filter(|digits| !digits.starts_with('+'))?;
    take(u32::from_str_radix(digits, base).ok()?);
    Some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unprintable_characters_are_escaped() {
        let text = "k\u{1}\u{7f}\u{e9}e\u{301}\u{2028}\u{a0}\u{1f600} \"q\" \\\t";
        let expected = "\"k\\x01\\x7f\u{e9}e\u{301}\\u2028\\u00a0\u{1f600} \\\"q\\\" \\\\\\t\"";
        assert_eq!(quoted(text), expected);
        assert_eq!(quoted(b"\xff\x00a"), r#""\xff\x00a""#);
    }

    #[test]
    fn quoting_round_trips() {
        let bytes = b"a\xff\x00\"\\\n\xe2\x80\xa8z";
        let text = quoted(bytes) + ") rest";
        assert_eq!(unquoted(text.as_bytes()), Some((bytes.to_vec(), &b") rest"[..])));
        assert_eq!(unquoted(br#"`a\x`b"#), Some((br"a\x".to_vec(), &b"b"[..])));
        assert_eq!(unquoted(br#""\101\U0001F600""#).map(|(bytes, _)| bytes), {
            Some("A\u{1f600}".as_bytes().to_vec())
        });
    }

    #[test]
    fn malformed_quotes_are_rejected() {
        for text in
            [&b""[..], b"a", b"\"a", b"\"\\", b"\"\\x4\"", b"\"\\q\"", b"\"\\ud800\"", b"`a"]
        {
            assert_eq!(unquoted(text), None, "{text:?}");
        }
    }
}
