//! Enables v2 authentication, and gives one user after another a directory and then revokes that access.
//!
//! A member checks v2 credentials against its own state. So a request is judged only if it follows a quorum read on the
//! same process. A change without a response may be applied at any later time, so its user is abandoned.

use std::rc::Rc;

use anyhow::{Context, Result, ensure};
use http::StatusCode;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::request::{self, HttpRequest, HttpResponse, Login};
use super::{DIRECTORY, KEYS, ttls};
use crate::clients::held::Held;
use crate::clients::optional::unique_value;
use crate::clients::{Shared, findings};
use crate::machine::clock::seconds_between;
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::trace;

const PASSWORD: &str = "password";
pub const ROOT: Login<'static> = Login { name: "root", password: PASSWORD };

const PAUSE_MAX_S: f64 = 4.0;

#[derive(Clone, Copy, Debug)]
enum Revocation {
    NewPassword,
    RevokeRole,
    RevokePermission,
    DeleteUser,
}

const REVOCATIONS: [Revocation; 4] = [
    Revocation::NewPassword,
    Revocation::RevokeRole,
    Revocation::RevokePermission,
    Revocation::DeleteUser,
];

/// A user with a role and a directory of the same name. No name is used twice.
struct User<'a> {
    shared: &'a Shared,
    name: String,
    /// The cluster that has acknowledged every change of this user.
    cluster_id: u64,
}

pub async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let _abandoned = manage_user(&shared).await;
        sleep(seconds_between(0.5, PAUSE_MAX_S)).await;
    }
}

async fn manage_user(shared: &Shared) -> Result<()> {
    let server = pick(&shared.servers.borrow());
    let status = send_as_root(shared, server, "GET", "auth/enable", None).await?;
    if serde_json::from_str::<Value>(&status.body)?["enabled"] != true {
        return enable(shared, server).await;
    }
    let user = User { shared, name: unique_value(), cluster_id: status.cluster_id()? };
    let (name, rules) = (&user.name, user.rules());
    user.change("PUT", "roles", Some(json!({ "role": name, "permissions": rules }))).await?;
    let record = json!({ "user": name, "password": PASSWORD, "roles": [name] });
    user.change("PUT", "users", Some(record)).await?;
    let (own, other) = (user.key(), format!("keys/users/{name}x/key"));
    let _unknown = user.check_access(Some(user.login()), &own, true).await;
    let wrong_password = Login { password: "wrong", ..user.login() };
    let (login, path) =
        pick(&[(None, &own), (Some(wrong_password), &own), (Some(user.login()), &other)]);
    let _unknown = user.check_access(login, path, false).await;
    user.revoke_during_watch(pick(&REVOCATIONS)).await?;
    user.check_access(Some(user.login()), &own, false).await
}

/// The other v2 clients continue as guests.
async fn enable(shared: &Shared, server: MachineId) -> Result<()> {
    let patterns = [format!("{DIRECTORY}*"), format!("{}*", ttls::DIRECTORY)];
    let rules = json!({ "kv": { "read": patterns, "write": patterns } });
    let steps = [
        ("auth/roles/guest", Some(json!({ "role": "guest", "permissions": rules }))),
        ("auth/users/root", Some(json!({ "user": ROOT.name, "password": ROOT.password }))),
        ("auth/enable", None),
    ];
    for (path, body) in steps {
        let status = send_as_root(shared, server, "PUT", path, body).await?.status;
        ensure!(status.is_success() || status == StatusCode::CONFLICT, "{status}");
    }
    trace::note("v2 authentication is enabled");
    Ok(())
}

impl User<'_> {
    /// The watch must not get the event of a write that follows the revocation.
    async fn revoke_during_watch(&self, revocation: Revocation) -> Result<()> {
        let (server, key) = (pick(&self.shared.servers.borrow()), self.key());
        let (path, value) = (format!("{key}?wait=true"), unique_value());
        let watch =
            HttpRequest { method: "GET", path: &path, login: Some(self.login()), body: None };
        let revoking = async {
            sleep(seconds_between(0.2, PAUSE_MAX_S)).await;
            self.revoke(revocation).await?;
            let server = pick(&self.shared.servers.borrow());
            send_as_root(self.shared, server, "PUT", &format!("{key}?value={value}"), None).await
        };
        let (watched, revoked) = tokio::join!(watch.send(self.shared, server), revoking);
        revoked?;
        if let Ok(watched) = watched
            && watched.cluster_id().ok() == Some(self.cluster_id)
        {
            trace::count("client v2 watch across a revocation");
            if watched.body.contains(&value) {
                findings::report(format!(
                    "a v2 watch on server {server} got {} after {revocation:?}",
                    watched.body
                ));
            }
        }
        Ok(())
    }

    async fn revoke(&self, revocation: Revocation) -> Result<()> {
        let name = &self.name;
        let (collection, body) = match revocation {
            Revocation::NewPassword => ("users", json!({ "user": name, "password": "new" })),
            Revocation::RevokeRole => ("users", json!({ "user": name, "revoke": [name] })),
            Revocation::RevokePermission => {
                ("roles", json!({ "role": name, "revoke": self.rules() }))
            }
            Revocation::DeleteUser => return self.change("DELETE", "users", None).await,
        };
        self.change("PUT", collection, Some(body)).await
    }

    async fn change(&self, method: &str, collection: &str, body: Option<Value>) -> Result<()> {
        let (server, path) =
            (pick(&self.shared.servers.borrow()), format!("auth/{collection}/{}", self.name));
        let response = send_as_root(self.shared, server, method, &path, body).await?;
        ensure!(response.status.is_success(), "{}", response.body);
        ensure!(response.cluster_id()? == self.cluster_id, "the cluster has changed");
        Ok(())
    }

    /// Reads or writes `path` on any member.
    async fn check_access(
        &self,
        login: Option<Login<'_>>,
        path: &str,
        is_allowed: bool,
    ) -> Result<()> {
        let (server, held) = (pick(&self.shared.servers.borrow()), Held::begin("v2 password"));
        let quorum_read = format!("{}?quorum=true", KEYS[0]);
        let read = request::send(self.shared, server, "GET", &quorum_read).await?;
        let has_caught_up = read.node.is_some() || read.error_code == Some(super::KEY_NOT_FOUND);
        ensure!(has_caught_up && read.cluster_id == self.cluster_id, "the member may lag");
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        let method = pick(&["GET", "PUT"]);
        let response = HttpRequest { method, path, login, body: None }.send(self.shared, server);
        let status = response.await?.status;
        let was_allowed = status.is_success() || status == StatusCode::NOT_FOUND;
        ensure!(was_allowed || status == StatusCode::UNAUTHORIZED, "the outcome is unknown");
        ensure!(held.has_kept_its_memory(server).await, "the member may lag");
        trace::count(if was_allowed { "client v2 user admitted" } else { "client v2 user denied" });
        if was_allowed != is_allowed {
            findings::report(format!(
                "server {server} has responded with {status} to {method} {path} of {login:?}"
            ));
        }
        Ok(())
    }

    fn login(&self) -> Login<'_> {
        Login { name: &self.name, password: PASSWORD }
    }

    fn key(&self) -> String {
        format!("keys/users/{}/key", self.name)
    }

    fn rules(&self) -> Value {
        let patterns = [format!("/users/{}/*", self.name)];
        json!({ "kv": { "read": patterns, "write": patterns } })
    }
}

async fn send_as_root(
    shared: &Shared,
    server: MachineId,
    method: &str,
    path: &str,
    body: Option<Value>,
) -> Result<HttpResponse> {
    ensure!(!shared.is_read_only.get(), "the clients have stopped writing");
    let request = HttpRequest { method, path, login: Some(ROOT), body };
    request.send(shared, server).await.context("root's request has failed")
}
