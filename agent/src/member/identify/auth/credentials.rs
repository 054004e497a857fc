//! The credentials that a client presents.

use std::sync::Arc;

use http::{HeaderMap, HeaderValue};

use transport::rpc::caller::{Caller, Entry};

/// Metadata keys that carry a token; `token` takes precedence.
const TOKEN: &str = "token";
const AUTHORIZATION: &str = "authorization";
/// Optional token prefix; etcd strips it under either key.
const BEARER: &str = "Bearer ";

/// The credentials that a client presents, not yet validated.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// No credentials.
    Nobody,
    /// A token, exactly as in the metadata.
    Token(HeaderValue),
    /// A client certificate with this common name. As in etcd, an empty name matches no user but is not
    /// anonymous: key access is denied as for an unknown user.
    Certificate(Arc<str>),
}

impl Credentials {
    /// Prefers a token to a certificate, as etcd does: a valid certificate does not make up for a bad
    /// token.
    pub fn of(caller: &Caller<'_>) -> Self {
        if let Some(token) = token(caller.headers) {
            // Keeps the token out of debug output.
            let mut token = token.clone();
            token.set_sensitive(true);
            return Self::Token(token);
        }
        match &caller.connection.common_name {
            // The JSON gateway needs a token. Otherwise a reverse proxy would lend its certificate to all its
            // clients, and a browser to any web page.
            Some(name) if caller.entry != Entry::Gateway => Self::Certificate(name.clone()),
            _ => Self::Nobody,
        }
    }

    /// The token without its `Bearer ` prefix; `None` if there is no token or it is not text.
    pub fn token(&self) -> Option<&str> {
        let Self::Token(value) = self else { return None };
        let text = value.to_str().ok()?;
        Some(text.strip_prefix(BEARER).unwrap_or(text))
    }
}

fn token(headers: &HeaderMap) -> Option<&HeaderValue> {
    headers.get(TOKEN).or_else(|| headers.get(AUTHORIZATION))
}

#[cfg(test)]
mod tests {
    use super::*;
    use transport::rpc::caller::Connection;

    fn shown(entry: Entry, name: Option<&str>, metadata: &[(&'static str, &str)]) -> Credentials {
        let connection = Connection { common_name: name.map(Arc::from), ..Default::default() };
        let mut headers = HeaderMap::new();
        for (name, value) in metadata {
            headers.append(*name, value.parse().expect("a header value"));
        }
        Credentials::of(&Caller { connection: &connection, headers: &headers, entry })
    }

    #[test]
    fn token_takes_precedence_over_authorization_header_and_both_over_certificate() {
        let both = [("authorization", "Bearer b"), ("token", "a")];
        assert_eq!(shown(Entry::Grpc, Some("cn"), &both).token(), Some("a"));
        assert_eq!(shown(Entry::Grpc, Some("cn"), &both[..1]).token(), Some("b"));
        assert_eq!(shown(Entry::Gateway, None, &[("authorization", "b")]).token(), Some("b"));
        let certificate = shown(Entry::Grpc, Some("cn"), &[]);
        assert!(matches!(certificate, Credentials::Certificate(name) if &*name == "cn"));
    }

    #[test]
    fn client_certificate_does_not_authenticate_gateway_requests() {
        assert!(matches!(shown(Entry::Gateway, Some("cn"), &[]), Credentials::Nobody));
        assert!(matches!(shown(Entry::Gateway, Some(""), &[]), Credentials::Nobody));
        assert!(matches!(shown(Entry::Grpc, None, &[]), Credentials::Nobody));
    }

    #[test]
    fn certificate_without_common_name_is_not_anonymous() {
        let shown = shown(Entry::Grpc, Some(""), &[]);
        assert!(matches!(shown, Credentials::Certificate(name) if name.is_empty()));
    }

    #[test]
    fn credentials_are_not_printed() {
        let shown = format!("{:?}", shown(Entry::Grpc, None, &[("token", "secret.7")]));
        assert!(!shown.contains("secret"), "{shown}");
    }
}
