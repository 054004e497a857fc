//! v2 credentials: the `Authorization: Basic` header or, without it, the client certificate.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::HeaderMap;
use http::header::AUTHORIZATION;

use crate::member::identify::auth::passwords::Password;
use crate::services::v2::auth::BasicLogin;
use transport::rpc::caller::Connection;

const BASIC: &str = "basic ";

/// Extracts the credentials of a request. As in etcd, an empty header counts as none.
pub fn of(connection: &Connection, headers: &HeaderMap) -> BasicLogin {
    let Some(header) = headers.get(AUTHORIZATION).filter(|header| !header.is_empty()) else {
        return match &connection.common_name {
            Some(name) => BasicLogin::Certificate(name.clone()),
            None => BasicLogin::Nobody,
        };
    };
    let read = || {
        let text = header.to_str().ok()?;
        let (kind, rest) = text.split_at_checked(BASIC.len())?;
        if !kind.eq_ignore_ascii_case(BASIC) {
            return None;
        }
        let bytes = BASE64_STANDARD.decode(rest.trim()).ok()?;
        let text = String::from_utf8(bytes).ok()?;
        let (name, password) = text.split_once(':')?;
        Some(BasicLogin::User(name.to_owned(), Password::new(password.to_owned())))
    };
    read().unwrap_or(BasicLogin::Malformed)
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn read(header: Option<&'static str>) -> BasicLogin {
        let header = header.map(|text| (AUTHORIZATION, HeaderValue::from_static(text)));
        of(&Connection::default(), &header.into_iter().collect())
    }

    #[test]
    fn basic_auth_header_is_parsed() {
        for header in ["Basic YTpiOmM=", "basic YTpiOmM="] {
            let BasicLogin::User(name, _) = read(Some(header)) else { panic!("{header}") };
            assert_eq!(name, "a");
        }
        for header in ["Basic x", "Basic YQ==", "Bearer x", "a"] {
            assert!(matches!(read(Some(header)), BasicLogin::Malformed), "{header}");
        }
        assert!(matches!(read(None), BasicLogin::Nobody));
        assert!(matches!(read(Some("")), BasicLogin::Nobody));
        let connection =
            Connection { common_name: Some("a".into()), is_secure: true, ..Default::default() };
        assert!(matches!(of(&connection, &HeaderMap::new()), BasicLogin::Certificate(_)));
    }
}
