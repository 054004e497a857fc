//! Redirects paths with extra slashes to their clean form, as Go's HTTP library does. Joining
//! `http://member:2379/` and `/metrics` produces such a path.

use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode, Uri};

use transport::rpc::response_body::Answer;

/// The path without empty, `.` and `..` segments; `None` if it is already clean.
pub fn path(path: &str) -> Option<String> {
    let relative = path.strip_prefix('/')?;
    let directories = relative.rsplit_once('/').map(|(directories, _)| directories);
    let is_needed = |part: &str| !matches!(part, "" | "." | "..");
    if !matches!(relative.rsplit('/').next(), Some("." | ".."))
        && directories.is_none_or(|directories| directories.split('/').all(is_needed))
    {
        return None;
    }
    let mut parts = Vec::new();
    for part in relative.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    let mut clean = format!("/{}", parts.join("/"));
    if path.ends_with('/') && !parts.is_empty() {
        clean.push('/');
    }
    (clean != path).then_some(clean)
}

/// Sends the client to the clean path, with the same query.
pub fn moved(uri: &Uri) -> Option<Response<Answer>> {
    let path = path(uri.path())?;
    let location = match uri.query() {
        Some(query) => format!("{path}?{query}"),
        None => path,
    };
    let mut response = Response::new(Answer::Empty);
    *response.status_mut() = StatusCode::MOVED_PERMANENTLY;
    response.headers_mut().insert(LOCATION, HeaderValue::from_bytes(location.as_bytes()).ok()?);
    Some(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_cleaning_removes_only_redundant_segments() {
        for clean in ["/", "/metrics", "/v3/kv/range", "/v3/", "/a..b/.c", "*", ""] {
            assert_eq!(path(clean), None, "{clean}");
        }
        for (unclean, expected) in [
            ("//metrics", "/metrics"),
            ("/v3//kv/range", "/v3/kv/range"),
            ("/v3/./kv/../kv/range/", "/v3/kv/range/"),
            ("/../..//", "/"),
        ] {
            assert_eq!(path(unclean).as_deref(), Some(expected), "{unclean}");
        }
    }

    /// Without the redirect, the unclean path would reach the handlers.
    #[test]
    fn path_with_raw_utf8_is_redirected() {
        let uri: Uri = "/v2/keys/a/../\u{e4}".parse().expect("raw UTF-8 is accepted");
        let response = moved(&uri).expect("the path needs cleaning");
        assert_eq!(response.headers()[LOCATION].as_bytes(), "/v2/keys/\u{e4}".as_bytes());
    }

    #[test]
    fn redirect_keeps_the_query() {
        let response = moved(&Uri::from_static("http://a//health?serializable=true"));
        let response = response.expect("the path needs cleaning");
        assert_eq!(response.status(), StatusCode::MOVED_PERMANENTLY);
        assert_eq!(response.headers()[LOCATION], "/health?serializable=true");
    }
}
