//! The discovery service's endpoints: `/new` creates a token, and a cluster's initial members register
//! under `/TOKEN`.
//!
//! Registrations stay for the lifetime of the token, so a used token cannot bootstrap a second cluster.

use std::sync::Arc;

use http::header::HOST;
use http::uri::Authority;
use http::{Method, Request, Response, StatusCode, Uri};
use hyper::body::Incoming;
use rand::RngExt;
use store::v2::{Error, ErrorCode, New, Path, Write};

use super::form::{Form, FormError};
use super::keys::{self, PutMode};
use super::{KEYS, answer, login, parse_key};
use crate::member::Member;
use crate::member::execute::v2::now;
use crate::member::identify::auth::Credentials;
use crate::member::model::audit_event::AuditClass;
use crate::member::model::caller::CallerId;
use crate::member::record::request::RequestContext;
use crate::routes::http::{drain_body, reply};
use crate::services::v2::{self, Permission, Principal, RequestedKeys};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::response_body::Answer;

/// Where tokens are stored: the same path that etcd users choose for manually created tokens.
const REGISTRY: &str = "/_etcd/registry";

const NEW: &str = "/new";

/// Digits of a token.
const TOKEN_DIGITS: usize = 32;

/// The default number of initial members.
const SIZE_DEFAULT: u32 = 3;

/// The maximum number of initial members.
const SIZE_MAX: u32 = 99;

/// The TTL of a token. An expired token can no longer bootstrap a cluster.
const LIFETIME_S: u64 = 7 * 24 * 3600;

/// Below a token: the record of its cluster, for members that take the service as their witness.
pub const FORMED: &str = "/_config/formed";

/// Clients may only read and create keys. Nothing can be deleted, and only [`FORMED`] can be updated.
const METHODS: [Method; 3] = [Method::HEAD, Method::GET, Method::PUT];
const ALLOWED: &str = "HEAD,GET,PUT";

/// Whether a path is one of those that only a discovery service has.
pub fn is_asked(path: &str) -> bool {
    path == NEW || token(path).is_some()
}

/// The key that a path with a token stands for; `None` for any other path.
pub(super) fn key_of(path: &str) -> Option<String> {
    token(path).map(|_| format!("{REGISTRY}{path}"))
}

/// The token that a path begins with.
fn token(path: &str) -> Option<&str> {
    let token = path.strip_prefix('/')?.split('/').next()?;
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    (token.len() == TOKEN_DIGITS && token.bytes().all(is_digit)).then_some(token)
}

/// Answers a request whose path [`is_asked`] knows.
pub(super) async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let Some(token) = token(request.uri().path()).map(str::to_owned) else {
        drain_body::arrive(&mut request).await;
        return new(member, connection, context, &request).await;
    };
    if !METHODS.contains(request.method()) {
        drain_body::arrive(&mut request).await;
        return answer::method_not_allowed(ALLOWED);
    }
    if leaves_token(request.uri().path(), &token) {
        drain_body::arrive(&mut request).await;
        return reply::not_found();
    }
    // A cluster can outlive its token and this service's disk, and its leader then rewrites the record.
    // That does not restore the token's size, so it cannot enable a new bootstrap.
    let is_record = request.uri().path()[1 + TOKEN_DIGITS..] == *FORMED;
    if !is_record && let Err(error) = check_known(member, &token).await {
        drain_body::arrive(&mut request).await;
        return answer::of_error(member, &error);
    }
    if let Some(uri) = as_keys(request.uri()) {
        *request.uri_mut() = uri;
    }
    // Registrations are create-only, so that no client can overwrite another's.
    let puts = if is_record { PutMode::AsAsked } else { PutMode::Create };
    keys::serve(member, connection, context, request, puts).await
}

/// Whether an encoded `..` leads out of the token's directory, for example to the list of all tokens.
fn leaves_token(path: &str, token: &str) -> bool {
    let Some(key) = key_of(path).and_then(|key| parse_key(&key)) else { return false };
    super::below(&format!("{REGISTRY}/{token}"), key.as_str()).is_none()
}

/// Handles `/new`: creates a token for the requested number of initial members.
async fn new(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    request: &Request<Incoming>,
) -> Response<Answer> {
    let size = match size(request.uri().query().unwrap_or_default()) {
        Ok(size) => size,
        Err(error) => return reply::error(StatusCode::BAD_REQUEST, &error.to_string()),
    };
    let caller = Caller { connection, headers: request.headers(), entry: Entry::Gateway };
    match register(member, context, &caller, size).await {
        // No trailing newline: the body is passed to --discovery as is.
        Ok(token) => reply::text(StatusCode::OK, format!("{}/{token}", base(connection, request))),
        Err(error) => answer::of_error(member, &error),
    }
}

/// Why the query of `/new` gives no cluster size.
#[derive(Debug, thiserror::Error)]
enum SizeError {
    #[error(transparent)]
    Query(#[from] FormError),
    #[error("size must be the number of initial members, 1 to {SIZE_MAX}, not {0:?}")]
    Invalid(String),
}

fn size(query: &str) -> Result<u32, SizeError> {
    let mut form = Form::default();
    form.add(query.as_bytes())?;
    match form.get("size") {
        None | Some("") => Ok(SIZE_DEFAULT),
        Some(text) => text
            .parse()
            .ok()
            .filter(|size| (1..=SIZE_MAX).contains(size))
            .ok_or_else(|| SizeError::Invalid(text.to_owned())),
    }
}

/// The scheme and host that the client used.
fn base<B>(connection: &Connection, request: &Request<B>) -> String {
    let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    let host = host.or_else(|| request.uri().authority().map(Authority::as_str));
    let scheme = if connection.is_secure { "https" } else { "http" };
    format!("{scheme}://{}", host.unwrap_or("localhost"))
}

async fn register(
    member: &Arc<Member>,
    context: &mut RequestContext<'_>,
    caller: &Caller<'_>,
    size: u32,
) -> Result<String, Error> {
    context.describe(|event| {
        event.class = AuditClass::Write;
        event.add_target("new discovery token for size", size);
    });
    let token = format!("{:032x}", rand::rng().random::<u128>());
    let directory = Path::parse(&format!("{REGISTRY}/{token}"))?;
    let login = login::of(caller.connection, caller.headers);
    let keys =
        RequestedKeys { path: directory.clone(), has_trailing_slash: false, recursive: true };
    let permission = Permission::Key { keys: &keys, writes: true };
    let principal =
        Principal::admit(member, context, &Credentials::of(caller), &login, permission).await?;
    let place = directory.child("_config").child("size");
    let expires = now().after_s(LIFETIME_S);
    let lasting = New { directory: true, expires, ..New::default() };
    let caller_id = CallerId::of(&context.client);
    v2::write(
        member,
        &principal,
        Some(permission),
        caller_id,
        Write::Create(directory, lasting),
        false,
    )
    .await?;
    let value = New { value: size.to_string().into(), ..New::default() };
    v2::write(member, &principal, Some(permission), caller_id, Write::Create(place, value), false)
        .await?;
    Ok(token)
}

/// Rejects an unknown or expired token. The read is linearizable, so a token just created through another
/// member is found.
async fn check_known(member: &Arc<Member>, token: &str) -> Result<(), Error> {
    member.read_index().await?;
    let directory = Path::parse(&format!("{REGISTRY}/{token}"))?;
    let (is_known, index) =
        member.store.read(|store| (store.v2().is_directory(&directory), store.v2().index()));
    if is_known {
        Ok(())
    } else {
        Err(Error::new(ErrorCode::KeyNotFound, format!("/{token}"), index))
    }
}

/// Maps a token URI to the URI of the v2 key that stores it.
fn as_keys(uri: &Uri) -> Option<Uri> {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    format!("{KEYS}{REGISTRY}{}{query}", uri.path()).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn token_paths_are_distinguished_from_other_paths() {
        for path in ["/new", &format!("/{TOKEN}"), &format!("/{TOKEN}/_config/size")] {
            assert!(is_asked(path), "{path}");
        }
        for path in ["/", "/new/", "/v2/keys", "/health", &TOKEN[1..], &format!("/{TOKEN}0")] {
            assert!(!is_asked(path), "{path}");
        }
        assert!(!is_asked(&format!("/{}", TOKEN.to_uppercase())));
    }

    #[test]
    fn size_must_be_a_number_in_range() {
        let size = |query: &str| size(query).map_err(|error| error.to_string());
        assert_eq!((size(""), size("size=5&x=1"), size("size=")), (Ok(3), Ok(5), Ok(3)));
        for wrong in ["size=0", "size=100", "size=-1", "size=three"] {
            assert!(size(wrong).unwrap_err().contains("1 to 99"), "{wrong}");
        }
    }

    #[test]
    fn registration_path_maps_to_a_key() {
        for query in ["", "?prevExist=false"] {
            let uri: Uri = format!("/{TOKEN}/ab{query}").parse().expect("a path");
            let key = as_keys(&uri).expect("a path").to_string();
            assert_eq!(key, format!("/v2/keys/_etcd/registry/{TOKEN}/ab{query}"));
        }
    }
}
