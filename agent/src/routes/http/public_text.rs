//! Prepares a member's messages for pages that need no credentials.

use client::redact::{HIDDEN, hide_passwords};

use crate::member::record::request::mask_discovery_tokens;

/// How messages introduce the value of `--discovery-token`.
const QUOTED_TOKEN: &str = "token \"";

/// Hides passwords and discovery tokens. A token is a key prefix of the discovery service, and whoever knows it can
/// become an initial member. It may be the path of any HTTP URL, so all of those paths are hidden.
pub fn public_text(text: &str) -> String {
    let text = mask_discovery_tokens(hide_passwords(text));
    let words = text.split(' ').map(without_path).collect::<Vec<_>>().join(" ");
    let mut parts = words.split(QUOTED_TOKEN);
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.find('"').map_or("", |end| &part[end..]);
        shown.extend([QUOTED_TOKEN, HIDDEN, rest]);
    }
    shown
}

fn without_path(word: &str) -> String {
    let url = word.trim_end_matches([':', ';', ',', '.', ')', '"']);
    let found = url.rsplit_once("://").and_then(|(scheme, rest)| {
        let is_http = scheme.ends_with("http") || scheme.ends_with("https");
        rest.split_once('/').map(|(_, path)| path).filter(|path| is_http && !path.is_empty())
    });
    match found {
        Some(path) => [&url[..url.len() - path.len()], HIDDEN, &word[url.len()..]].concat(),
        None => word.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_discovery_tokens_are_hidden() {
        for (text, expected) in [
            ("cannot read https://u:p@d/t0k/_config: no", "cannot read https://***@d/***: no"),
            (r#"1 of 3 members at token "t0 k"; wait"#, r#"1 of 3 members at token "***"; wait"#),
            ("no /_etcd/registry/t0k/_config", "no /_etcd/registry/***/_config"),
            (
                "m2 at http://m2:2380,http://m:1, see /a/b",
                "m2 at http://m2:2380,http://m:1, see /a/b",
            ),
        ] {
            assert_eq!(public_text(text), expected);
        }
    }
}
