//! Keeps the credentials of URLs out of logs, errors and status.
//!
//! It works on finished text, so that it can be applied where text leaves a program, and also covers URLs that were
//! rejected as malformed.

use std::borrow::Cow;
use std::ops::Range;

/// Stands for a secret.
pub const HIDDEN: &str = "***";

/// Replaces `user:password` with `***` in every `scheme://user:password@host` and `user:password@host:port`.
///
/// A password with unescaped whitespace is not recognized.
pub fn hide_passwords(text: &str) -> Cow<'_, str> {
    if !text.contains('@') {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len());
    for word in text.split_inclusive(char::is_whitespace) {
        for (position, part) in word.split_inclusive("://").enumerate() {
            match credentials(part, position > 0) {
                Some(found) => shown.extend([&part[..found.start], HIDDEN, &part[found.end..]]),
                None => shown.push_str(part),
            }
        }
    }
    shown.into()
}

/// Where `user:password` is in `part`. It ends at the last `@`, because people do not escape `@` or `/` in passwords.
fn credentials(part: &str, follows_scheme: bool) -> Option<Range<usize>> {
    let (before, host) = part.rsplit_once('@')?;
    let mut colons = before.match_indices(':').map(|(at, _)| at);
    let colon = colons.find(|at| !is_port(&before[at + 1..]))?;
    let user = &before[..colon];
    let is_address = if follows_scheme {
        !user.starts_with('[')
    } else {
        host.split(':').skip(1).any(|port| port.starts_with(|c: char| c.is_ascii_digit()))
    };
    let start = user.rfind(['"', '=', ',', '(', '[']).map_or(0, |at| at + 1);
    (is_address && !user.contains('/')).then_some(start..before.len())
}

/// Whether the text after a colon is a port that a path or the next item of a list follows.
fn is_port(text: &str) -> bool {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
    rest.len() < text.len() && rest.starts_with(['/', ',', '"'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_hidden_wherever_the_url_stands() {
        for (text, expected) in [
            ("http://u:pw@a:2380", "http://***@a:2380"),
            ("https://:1234@a", "https://***@a"),
            ("s3://id:p/w@+:x@bucket/prod", "s3://***@bucket/prod"),
            ("http://u:pä@[::1]:1", "http://***@[::1]:1"),
            (
                r#"invalid "a=http://u:pw@a:1,b=http://b:1,c=http://u:pw@c:1": no"#,
                r#"invalid "a=http://***@a:1,b=http://b:1,c=http://***@c:1": no"#,
            ),
            (r#"endpoint "u:pw@a:2379" is down"#, r#"endpoint "***@a:2379" is down"#),
            ("a:1,u:pw@b:2", "a:1,***@b:2"),
        ] {
            assert_eq!(hide_passwords(text), expected);
        }
    }

    #[test]
    fn text_without_a_password_is_unchanged() {
        for text in [
            "http://a:2379/v2/keys/bob@example.com",
            "http://[::1]:2379/bob@example.com",
            "http://a/session:bob@example.com",
            "abfss://container@account.example/prod",
            "session:bob@example.com",
            "http://a:1: ask root@host:22",
            "unix://@abstract",
        ] {
            assert_eq!(hide_passwords(text), text);
        }
    }
}
