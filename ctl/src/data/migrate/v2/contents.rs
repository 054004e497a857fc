//! Reads one side's v2 data: from a snapshot if the server puts it there, otherwise through the v2 API.

use std::collections::{BTreeMap, BTreeSet};

use ::api::etcdserverpb::AuthStatusRequest;
use ::api::v2_backup::{V2Query, V2Request};
use backup::{BackupFile, V2Node};
use client::v2::Node;
use http::{Method, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::api::V2Api;
use crate::data::migrate::seed::download_with;
use crate::data::migrate::side::AttemptError;
use crate::data::migrate::{blocking, failed};
use crate::process::now_s;
use crate::session::v2::{EndpointError, Request};

/// TTLs are whole seconds and are read at different times, so expiry times this close count as equal.
const EXPIRY_TOLERANCE_S: u64 = 2;

/// The role that every cluster has and nobody can change.
const ROOT: &str = "root";

/// The v2 data of a cluster.
#[derive(Default)]
pub struct Contents {
    /// By path, so a directory comes before its contents.
    pub keys: BTreeMap<String, Key>,
    /// The users, by name.
    pub users: BTreeMap<String, User>,
    /// The roles by name, excluding the root role.
    pub roles: BTreeMap<String, Patterns>,
    /// v2 authentication is on.
    pub has_auth: bool,
    /// Hidden keys and password hashes are included. The v2 API reveals neither.
    pub is_complete: bool,
    /// There is no sign that the cluster has used the v2 API.
    pub is_unused: bool,
}

/// A file or directory.
pub struct Key {
    /// `None` for a directory.
    pub value: Option<String>,
    /// The key's expiry time, in seconds since the Unix epoch.
    pub expires_s: Option<i64>,
}

/// A v2 user.
#[derive(PartialEq)]
pub struct User {
    /// The password hash, if it is known.
    pub hash: Option<String>,
    /// The names of the user's roles.
    pub roles: BTreeSet<String>,
}

/// The keys that a role may read, and those that it may write.
pub type Patterns = [BTreeSet<String>; 2];

/// Why a side's v2 data cannot be read, however often that is tried.
pub enum Unreadable {
    /// The server does not serve the v2 API.
    Disabled,
    /// The credentials lack the v2 root role.
    Unauthorized,
    /// The endpoints serve only gRPC.
    NoHttp(String),
}

type Reading<T> = Result<Result<T, Unreadable>, AttemptError>;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Response {
    node: Node,
    enabled: bool,
    users: Option<Vec<UserJson<RoleJson>>>,
    roles: Option<Vec<RoleJson>>,
}

/// A stored user has the names of its roles, and a listed one has the roles themselves.
#[derive(Deserialize)]
struct UserJson<R> {
    user: String,
    password: Option<String>,
    roles: Option<Vec<R>>,
}

#[derive(Deserialize)]
struct RoleJson {
    role: String,
    #[serde(default)]
    permissions: BTreeMap<String, BTreeMap<String, Option<BTreeSet<String>>>>,
}

impl Contents {
    /// Reads all v2 data into memory.
    pub async fn read(api: &mut V2Api<'_>) -> Reading<Self> {
        let query =
            V2Query { is_v2_only: true, ..V2Query::with_login(api.side.session.v2_login.as_ref()) };
        match api.side.ask(&V2Request::from(query.clone())).await?.status {
            None => Self::list(api).await,
            Some(status) if status.is_withheld => Ok(Err(Unreadable::Unauthorized)),
            Some(status) if status.position.index == 0 => {
                Ok(Ok(Self { is_complete: true, is_unused: true, ..Self::default() }))
            }
            Some(_) => Self::download(api, query).await.map(Ok),
        }
    }

    /// Whether this is `earlier` without some keys that may have expired.
    pub fn is_left_of(&self, earlier: &Self) -> bool {
        let may_expire = |path: &str| {
            let mut paths = path.match_indices('/').map(|(end, _)| &path[..end]).chain([path]);
            paths.any(|path| earlier.keys.get(path).is_some_and(|key| key.expires_s.is_some()))
        };
        (self.has_auth, &self.users, &self.roles)
            == (earlier.has_auth, &earlier.users, &earlier.roles)
            && self
                .keys
                .iter()
                .all(|(path, key)| earlier.keys.get(path).is_some_and(|it| it.is_like(key)))
            && earlier.keys.keys().all(|path| self.keys.contains_key(path) || may_expire(path))
    }

    async fn download(api: &V2Api<'_>, query: V2Query) -> Result<Self, AttemptError> {
        let file = download_with(api.side, api.beside, "v2", query).await?;
        let nodes = blocking(move || {
            BackupFile::open(file.path()).and_then(|it| it.v2_nodes()).map_err(failed)
        });
        let Some(nodes) = nodes.await? else {
            return Err(AttemptError::Retry(format!("{} sent no v2 data", api.side.name)));
        };
        let mut contents = Self { is_complete: true, ..Self::default() };
        let mut admits_guests = true;
        for node in nodes {
            match node {
                V2Node::Key { path, value, expires_ns } => {
                    let expires_s = expires_ns.map(|ns| ns / 1_000_000_000 + 1);
                    contents.keys.insert(path, Key { value, expires_s });
                }
                V2Node::User(json) => {
                    contents.add_user(parse(json.as_bytes())?, |name: String| name)
                }
                V2Node::Role(json) => contents.add_role(parse(json.as_bytes())?),
                V2Node::AuthEnabled { by_earlier_release } => {
                    contents.has_auth = true;
                    admits_guests =
                        !by_earlier_release || !api.side.ask(&AuthStatusRequest {}).await?.enabled;
                }
            }
        }
        if !admits_guests {
            // The source ignores this role (docs/reference/v2.md), and the target would not.
            contents.roles.remove("guest");
        }
        Ok(contents)
    }

    async fn list(api: &mut V2Api<'_>) -> Reading<Self> {
        let mut contents = Self::default();
        for path in ["keys/?recursive=true&quorum=true", "auth/enable", "auth/users", "auth/roles"]
        {
            let reply = match api.send(&Request::new(Method::GET, format!("/v2/{path}"))).await {
                Ok((status, reply)) if status.is_success() => reply,
                Ok((StatusCode::NOT_FOUND, _)) => return Ok(Err(Unreadable::Disabled)),
                Ok((StatusCode::UNAUTHORIZED, _)) => return Ok(Err(Unreadable::Unauthorized)),
                // What a gRPC server says to HTTP/1.1, if anything.
                Ok((
                    status @ (StatusCode::UNSUPPORTED_MEDIA_TYPE
                    | StatusCode::NOT_IMPLEMENTED
                    | StatusCode::HTTP_VERSION_NOT_SUPPORTED),
                    _,
                )) => {
                    return Ok(Err(Unreadable::NoHttp(status.to_string())));
                }
                Ok((status, reply)) => return Err(api.refusal(status, &reply)),
                Err(EndpointError::Deadline) => {
                    let text = "listing the v2 keys timed out; raise --command-timeout";
                    return Err(AttemptError::fatal(format!("{}: {text}", api.side.name)));
                }
                // If the cluster itself is down, the attempt is retried.
                Err(cause) => {
                    return api
                        .side
                        .revision()
                        .await
                        .map(|_| Err(Unreadable::NoHttp(cause.to_string())));
                }
            };
            contents.add(parse(&reply.body)?);
        }
        contents.is_unused =
            contents.keys.is_empty() && contents.users.is_empty() && contents.roles.is_empty();
        Ok(Ok(contents))
    }

    fn add(&mut self, response: Response) {
        self.has_auth |= response.enabled;
        response.users.into_iter().flatten().for_each(|user| self.add_user(user, |role| role.role));
        response.roles.into_iter().flatten().for_each(|role| self.add_role(role));
        let (mut nodes, now_s) = (response.node.nodes.unwrap_or_default(), now_s());
        while let Some(node) = nodes.pop() {
            nodes.extend(node.nodes.into_iter().flatten());
            let expires_s = node.expiration.map(|_| now_s.saturating_add(node.ttl));
            self.keys.insert(node.key, Key { value: (!node.dir).then_some(node.value), expires_s });
        }
    }

    fn add_user<R>(&mut self, user: UserJson<R>, name: fn(R) -> String) {
        let mut roles: BTreeSet<String> = user.roles.into_iter().flatten().map(name).collect();
        if user.user == ROOT {
            roles.insert(ROOT.to_owned());
        }
        self.users.insert(user.user, User { hash: user.password, roles });
    }

    fn add_role(&mut self, mut role: RoleJson) {
        let mut kv = role.permissions.remove("kv").unwrap_or_default();
        let patterns = ["read", "write"].map(|side| kv.remove(side).flatten().unwrap_or_default());
        if role.role != ROOT {
            self.roles.insert(role.role, patterns);
        }
    }
}

impl Key {
    /// Whether both have the same content and about the same expiry time.
    pub fn is_like(&self, other: &Self) -> bool {
        self.value == other.value
            && match (self.expires_s, other.expires_s) {
                (Some(one), Some(other)) => one.abs_diff(other) <= EXPIRY_TOLERANCE_S,
                (one, other) => one == other,
            }
    }
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, AttemptError> {
    serde_json::from_slice(json)
        .map_err(|error| AttemptError::fatal(format!("cannot decode the v2 data: {error}")))
}
