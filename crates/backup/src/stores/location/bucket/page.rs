//! Checks one page of a bucket's listing before `object_store` parses it.
//!
//! `object_store` rejects a whole page for one name with an empty segment, a `.` or `..` segment, or a control
//! character. Buckets allow such names, and no backup has one.

use object_store::path::Path as Key;

/// The XML elements that describe an object or a folder, each with the child that holds the name.
const ITEMS: [(&str, &str); 4] =
    [("Contents", "Key"), ("CommonPrefixes", "Prefix"), ("Blob", "Name"), ("BlobPrefix", "Name")];

/// Whether the document's root is that of a listing of S3 and GCS, or of Azure.
pub fn is_bucket_listing(document: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&document[..document.len().min(1024)]);
    ["ListBucket", "EnumerationResults"].iter().any(|root| start.contains(root))
}

/// Whether an S3 listing has more pages but no token for the next one, as from a server without `ListObjectsV2`.
pub fn is_cut_short(document: &str) -> bool {
    let content = |element: &str| split_at_element(document, element).map(|(_, it, _)| it.trim());
    content("IsTruncated") == Some("true")
        && content("NextContinuationToken").is_none_or(str::is_empty)
}

/// Removes the items whose names `object_store` cannot represent. Keeps an item if in doubt: it may be a backup.
pub fn without_illegal_names(document: &str) -> String {
    let mut page = document.to_owned();
    for (item, child) in ITEMS {
        let (mut kept, mut rest) = (String::with_capacity(page.len()), page.as_str());
        while let Some((before, content, after)) = split_at_element(rest, item) {
            let name = split_at_element(content, child).map(|(_, name, _)| name);
            let end =
                if name.is_none_or(is_legal) { rest.len() - after.len() } else { before.len() };
            kept.push_str(&rest[..end]);
            rest = after;
        }
        kept.push_str(rest);
        page = kept;
    }
    page
}

/// The text before, inside and after the first `element`.
fn split_at_element<'a>(text: &'a str, element: &str) -> Option<(&'a str, &'a str, &'a str)> {
    let (before, rest) = text.split_once(&format!("<{element}>"))?;
    let (content, after) = rest.split_once(&format!("</{element}>"))?;
    Some((before, content, after))
}

fn is_legal(escaped: &str) -> bool {
    // The XML parser may trim the name.
    unescape(escaped).is_some_and(|name| Key::parse(&name).and(Key::parse(name.trim())).is_ok())
}

/// Resolves numeric character references; `None` if one is invalid. Named ones stand for legal characters.
fn unescape(escaped: &str) -> Option<String> {
    let mut pieces = escaped.split("&#");
    let mut name = pieces.next()?.to_owned();
    for piece in pieces {
        let (number, rest) = piece.split_once(';')?;
        let (digits, radix) = number.strip_prefix('x').map_or((number, 10), |digits| (digits, 16));
        name.push(char::from_u32(u32::from_str_radix(digits, radix).ok()?)?);
        name.push_str(rest);
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_page_needs_a_token() {
        let page = |is_truncated: bool, element: &str, token: &str| {
            format!("<IsTruncated>{is_truncated}</IsTruncated><{element}>{token}</{element}>")
        };
        assert!(is_cut_short(&page(true, "NextMarker", "a")));
        assert!(is_cut_short(&page(true, "NextContinuationToken", "")));
        assert!(!is_cut_short(&page(true, "NextContinuationToken", "a")));
        assert!(!is_cut_short(&page(false, "NextContinuationToken", "")));
    }

    #[test]
    fn only_items_with_illegal_names_are_removed() {
        let legal = ["p/1.json", "p/folder/", "it&#39;s/a &amp; b/é", "p&#x2F;1"];
        let illegal =
            ["p//", "p//a", "p/../a", "p/.. ", "p/a\tb", "p/Icon&#xD;", "&#1;", "&#xD800;"];
        for (item, child) in ITEMS {
            let page = |names: &[&str]| {
                let element = |name: &&str| format!("<{item}><{child}>{name}</{child}></{item}>");
                let items: Vec<String> = names.iter().map(element).collect();
                format!("<Root><Prefix>p/</Prefix>{}<Next>p//</Next></Root>", items.concat())
            };
            let all = [&illegal[..], &legal[..], &illegal[..]].concat();
            assert_eq!(without_illegal_names(&page(&all)), page(&legal));
        }
    }
}
