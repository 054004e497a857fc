//! `/v2/auth`: users, roles, and enabling or disabling authentication.

use std::sync::Arc;

use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use serde::Serialize;
use serde::de::DeserializeOwned;
use store::v2::{Error, ErrorCode};

use super::{answer, login, percent};
use crate::member::Member;
use crate::member::identify::auth::Credentials;
use crate::member::model::audit_event::AuditEvent;
use crate::member::record::request::RequestContext;
use crate::routes::http::drain_body;
use crate::services::v2::auth::{self, Refusal, Role, Rules, User};
use crate::services::v2::{Permission, Principal};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::response_body::Answer;

/// Maximum request body size; a body holds one user or role.
const BODY_BYTES_MAX: usize = 64 * 1024;

/// Where a path leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    Enable,
    Users,
    User(String),
    Roles,
    Role(String),
}

impl Page {
    /// Returns the page for `rest`, the part of the path after `/v2/auth`.
    pub fn of(rest: &str) -> Option<Self> {
        let mut parts = rest.strip_prefix('/')?.splitn(2, '/');
        let name = |kind: fn(String) -> Self, all: Self, name: Option<&str>| match name {
            None | Some("") => Some(all),
            Some(name) => {
                let name = percent::decode(name.as_bytes(), percent::Plus::Plus).ok()?;
                // Reject names that are not a single path segment.
                (!matches!(name.as_str(), "." | "..") && !name.contains('/')).then(|| kind(name))
            }
        };
        match (parts.next()?, parts.next()) {
            ("enable", None) => Some(Self::Enable),
            ("users", rest) => name(Self::User, Self::Users, rest),
            ("roles", rest) => name(Self::Role, Self::Roles, rest),
            _ => None,
        }
    }

    fn allowed(&self) -> (&'static [Method], &'static str) {
        match self {
            Self::Users | Self::Roles => (&[Method::GET], "GET"),
            _ => (&[Method::GET, Method::PUT, Method::DELETE], "GET,PUT,DELETE"),
        }
    }
}

/// Users with their roles in full.
#[derive(Serialize)]
struct Listed {
    user: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    roles: Vec<Role>,
}

impl Listed {
    fn new(user: User, roles: Vec<Role>) -> Self {
        Self { user: user.user, roles }
    }
}

/// All users. As in etcd, no users is `null`, not an empty list.
#[derive(Serialize)]
struct Users {
    users: Option<Vec<Listed>>,
}

#[derive(Serialize)]
struct Roles {
    roles: Vec<Role>,
}

type Outcome = Result<(StatusCode, Answer), Refusal>;

/// Answers a request for users and roles.
pub async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    page: Page,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let (methods, allowed) = page.allowed();
    if !methods.contains(request.method()) {
        drain_body::arrive(&mut request).await;
        return answer::method_not_allowed(allowed);
    }
    let method = request.method().clone();
    if method != Method::PUT {
        drain_body::arrive(&mut request).await;
    }
    let outcome = if page == Page::Enable && method == Method::GET {
        show(member, page).await
    } else {
        match admit_root(member, connection, context, request.headers()).await {
            Ok(root) if method == Method::PUT => {
                change(member, context, &root, page, request).await
            }
            Ok(root) if method == Method::DELETE => remove(member, &root, page).await,
            Ok(_) => show(member, page).await,
            Err(error) => {
                if method == Method::PUT {
                    drain_body::arrive(&mut request).await;
                }
                if error.code == ErrorCode::Unauthorized {
                    return unauthorized();
                }
                Err(error.into())
            }
        }
    };
    match outcome {
        Ok((status, body)) => {
            let mut response = answer::with_json(member, status, body);
            answer::set_json(&mut response);
            response
        }
        Err(Refusal { status, text }) => {
            let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            answer::with_json(member, status, answer::message(&text))
        }
    }
}

/// Checks for the root role, and again after catching up: a lagging member may not know yet that
/// authentication was enabled.
async fn admit_root(
    member: &Member,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    headers: &HeaderMap,
) -> Result<Principal, Error> {
    let credentials = Credentials::of(&Caller { connection, headers, entry: Entry::Gateway });
    let login = login::of(connection, headers);
    let root = Principal::admit(member, context, &credentials, &login, Permission::Root).await?;
    member.read_index().await?;
    root.check(member, Permission::Root)?;
    Ok(root)
}

/// The response to a request without the required permission.
pub fn unauthorized() -> Response<Answer> {
    answer::of_json(StatusCode::UNAUTHORIZED, answer::message("Insufficient credentials"))
}

async fn show(member: &Arc<Member>, page: Page) -> Outcome {
    member.read_index().await?;
    let body = match page {
        Page::Enable => json(&serde_json::json!({ "enabled": auth::is_enabled(member) })),
        Page::Users => {
            let listed = |user: User| {
                let roles = user.names().filter_map(|name| Role::find(member, name));
                let roles = roles.collect();
                Listed::new(user, roles)
            };
            let users: Vec<Listed> = User::all(member).into_iter().map(listed).collect();
            json(&Users { users: Some(users).filter(|users| !users.is_empty()) })
        }
        Page::User(name) => {
            let user = User::named(member, &name)?;
            let roles = user.names().map(|name| Role::named(member, name));
            let roles = roles.collect::<Result<_, _>>()?;
            json(&Listed::new(user, roles))
        }
        Page::Roles => json(&Roles { roles: Role::all(member) }),
        Page::Role(name) => json(&Role::named(member, &name)?),
    };
    Ok((StatusCode::OK, body))
}

async fn change(
    member: &Arc<Member>,
    context: &mut RequestContext<'_>,
    root: &Principal,
    page: Page,
    mut request: Request<Incoming>,
) -> Outcome {
    match page {
        Page::User(name) => {
            let user: User = read(&mut request).await?;
            check_name("User", &name, &user.user)?;
            context.describe(|event| {
                let granted = user.names().chain(user.grant.iter().map(String::as_str));
                granted.for_each(|role| event.add_target("grant role", role));
                user.revoke.iter().for_each(|role| event.add_target("revoke role", role));
            });
            let (user, is_new) = put_user(member, root, user).await?;
            Ok((status(is_new), json(&user.shown())))
        }
        Page::Role(name) => {
            let role: Role = read(&mut request).await?;
            check_name("Role", &name, &role.role)?;
            context.describe(|event| {
                add_rules(event, "grant", &role.permissions);
                role.grant.iter().for_each(|rules| add_rules(event, "grant", rules));
                role.revoke.iter().for_each(|rules| add_rules(event, "revoke", rules));
            });
            if role.is_change() {
                Ok((StatusCode::OK, json(&role.change(member, root).await?)))
            } else {
                Ok((StatusCode::CREATED, json(&role.create(member, root).await?)))
            }
        }
        Page::Enable | Page::Users | Page::Roles => {
            drain_body::arrive(&mut request).await;
            auth::enable(member, root).await?;
            Ok((StatusCode::OK, Answer::Empty))
        }
    }
}

/// Adds each pattern to the audit line's target, for example `grant read /app/*`.
fn add_rules(event: &mut AuditEvent, verb: &str, rules: &Rules) {
    for (access, patterns) in [("read", &rules.kv.read), ("write", &rules.kv.write)] {
        for pattern in patterns.iter().flatten() {
            event.add_target(verb, format_args!("{access} {pattern}"));
        }
    }
}

/// Creates or updates a user. A body with roles creates one; a body with only a password does either. The
/// flag selects status 201, which etcd returns only in the password-only case.
async fn put_user(
    member: &Arc<Member>,
    root: &Principal,
    user: User,
) -> Result<(User, bool), Refusal> {
    let is_change = !user.grant.is_empty() || !user.revoke.is_empty();
    if is_change && user.names().next().is_some() {
        return Err(bad("User JSON contains both roles and grant/revoke"));
    }
    if is_change {
        return Ok((user.change(member, root).await?, false));
    }
    if user.names().next().is_some() {
        return Ok((user.create(member, root).await?, false));
    }
    member.read_index().await?;
    match User::find(member, &user.user) {
        Some(_) => Ok((user.change(member, root).await?, false)),
        None => Ok((user.create(member, root).await?, true)),
    }
}

async fn remove(member: &Arc<Member>, root: &Principal, page: Page) -> Outcome {
    match page {
        Page::User(name) => User::delete(member, root, &name).await?,
        Page::Role(name) => Role::delete(member, root, &name).await?,
        Page::Enable | Page::Users | Page::Roles => auth::disable(member, root).await?,
    }
    Ok((StatusCode::OK, Answer::Empty))
}

async fn read<T: DeserializeOwned>(request: &mut Request<Incoming>) -> Result<T, Refusal> {
    let body = Limited::new(request.body_mut(), BODY_BYTES_MAX).collect().await;
    let body = body.map_err(|_| bad("Invalid JSON in request body."))?.to_bytes();
    serde_json::from_slice(&body).map_err(|_| bad("Invalid JSON in request body."))
}

fn check_name(what: &str, name: &str, given: &str) -> Result<(), Refusal> {
    if name == given {
        Ok(())
    } else {
        Err(bad(format!("{what} JSON name does not match the name in the URL")))
    }
}

fn bad(text: impl Into<std::borrow::Cow<'static, str>>) -> Refusal {
    Refusal { status: 400, text: text.into() }
}

fn status(is_new: bool) -> StatusCode {
    if is_new { StatusCode::CREATED } else { StatusCode::OK }
}

fn json(told: &impl Serialize) -> Answer {
    let text = serde_json::to_string(told).expect("names are JSON");
    Answer::Full((text + "\n").into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_lead_to_users_and_roles() {
        for (rest, expected) in [
            ("/enable", Some(Page::Enable)),
            ("/users", Some(Page::Users)),
            ("/users/", Some(Page::Users)),
            ("/users/a", Some(Page::User("a".to_owned()))),
            ("/users/a%20b", Some(Page::User("a b".to_owned()))),
            ("/roles/root", Some(Page::Role("root".to_owned()))),
            ("/roles/a/b", None),
            ("/roles/%2E%2E", None),
            ("/enable/", None),
            ("/x", None),
            ("", None),
        ] {
            assert_eq!(Page::of(rest), expected, "{rest}");
        }
    }
}
