//! Keeps discovery tokens out of logs: whoever knows a token can become an initial member of its cluster.

use std::borrow::Cow;

/// In a v2 path or a v3 key, the name after this prefix is a discovery token.
const DISCOVERY_REGISTRY: &str = "/_etcd/registry/";

/// Stands for a discovery token.
const MASK: &str = "***";

/// Masks the tokens in a key or in an audit target. A token ends at the next `/`, or with its part of a target.
pub fn mask_discovery_tokens(text: Cow<'_, str>) -> Cow<'_, str> {
    if !text.contains(DISCOVERY_REGISTRY) {
        return text;
    }
    let mut parts = text.split(DISCOVERY_REGISTRY);
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = [part.find('/'), part.find(", ")].into_iter().flatten().min();
        let (token, rest) = part.split_at(end.unwrap_or(part.len()));
        // A lone `*` is the wildcard of a v2 permission.
        let shown = if matches!(token, "" | "*") { token } else { MASK };
        masked.extend([DISCOVERY_REGISTRY, shown, rest]);
    }
    masked.into()
}
