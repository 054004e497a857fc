//! Hidden v2 names, which begin with `_`. Listings omit them, so clients use them as secrets, such as discovery tokens.

/// The part of `path` before its first hidden name, with the final `/`; `None` if no name in it is hidden.
pub fn before_hidden_name(path: &str) -> Option<&str> {
    path.find("/_").map(|separator| &path[..=separator])
}
