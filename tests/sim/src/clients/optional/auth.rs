//! Enables authentication, and grants and revokes one user's permission after another while clients use that user.
//!
//! A request is judged only if no change was in progress between its start and its response. A change without a response
//! may be applied at any later time, so its user is abandoned. All other clients log in as root.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGrantPermissionRequest,
    AuthRoleRevokePermissionRequest, AuthUserAddRequest, AuthUserChangePasswordRequest,
    AuthUserDeleteRequest, AuthUserGrantRoleRequest, AuthUserRevokeRoleRequest,
    AuthenticateRequest, AuthenticateResponse, PutRequest, RangeRequest,
};
use tokio::time::sleep;

use super::{has_text, unique_value};
use crate::clients::grpc::Connection;
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, seconds_between};
use crate::setup::pick;
use crate::trace;

const ROOT: &str = "root";
const PASSWORD: &str = "password";

/// The key that each user may read and write.
const KEY: &str = "auth/key";

const USER_CLIENTS: usize = 2;
const PAUSE_MAX_S: f64 = 1.0;
const RECONNECT_PROBABILITY: f64 = 0.05;

/// The longest time between two changes of a user, in seconds.
const PHASE_MAX_S: f64 = 5.0;

/// Changes end before the faults do, because they could fail a login or a connection of the final checks.
const CHANGES_FOR: Duration = Duration::from_secs(105);

thread_local! {
    /// Whether this run may have enabled authentication.
    static IS_USED: Cell<bool> = const { Cell::new(false) };
}

/// A user with a role of the same name. No name is used twice.
struct User {
    name: String,
    token: String,
    /// The epoch in which the user was created.
    epoch: usize,
    /// `None` while a change has no response.
    phase: Cell<Option<Phase>>,
}

/// The time after an acknowledged change.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Phase {
    change: Change,
    since: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    GrantPermission,
    GrantRole,
    RevokePermission,
    RevokeRole,
    DeleteRole,
    DeleteUser,
    NewPassword,
}

/// What happens to a user who has the permission. The last change revokes it.
const SEQUENCES: [&[Change]; 7] = [
    &[Change::RevokePermission],
    &[Change::RevokeRole],
    &[Change::DeleteRole],
    &[Change::DeleteUser],
    &[Change::NewPassword],
    &[Change::RevokePermission, Change::GrantPermission, Change::RevokeRole],
    &[Change::RevokeRole, Change::GrantRole, Change::RevokePermission],
];

type NewestUser = RefCell<Option<Rc<User>>>;

pub fn start(clients: &Clients) {
    IS_USED.set(true);
    let newest = Rc::default();
    drop(clients.process.spawn(administer(clients.shared.clone(), Rc::clone(&newest))));
    for _ in 0..USER_CLIENTS {
        drop(clients.process.spawn(use_key(clients.shared.clone(), Rc::clone(&newest))));
    }
}

/// Gives a new connection a token of root, if authentication is enabled. Tokens do not survive a member's restart.
pub async fn log_in(mut connection: Connection) -> Result<Connection> {
    if IS_USED.get() {
        match authenticate(&connection, ROOT).await {
            Ok(token) => connection.token = Some(token),
            Err(error) if has_text(&error, "authentication is not enabled") => {}
            Err(error) => return Err(error),
        }
    }
    Ok(connection)
}

async fn authenticate(connection: &Connection, name: &str) -> Result<String> {
    let request = AuthenticateRequest { name: name.to_owned(), password: PASSWORD.to_owned() };
    let response: AuthenticateResponse = connection.unary("Auth/Authenticate", &request).await?;
    Ok(response.token)
}

async fn administer(shared: Rc<Shared>, newest: Rc<NewestUser>) {
    let end = clock::now() + CHANGES_FOR;
    loop {
        let connection = shared.connect().await;
        if clock::now() >= end {
            return;
        }
        if connection.token.is_some() {
            let _abandoned = manage_user(&connection, &newest, shared.epoch()).await;
        } else {
            let _unknown = enable(&connection).await;
        }
        sleep(seconds_between(0.5, PHASE_MAX_S)).await;
    }
}

async fn enable(connection: &Connection) -> Result<()> {
    // An earlier attempt may have added root.
    let _exists = add_user(connection, ROOT).await;
    Change::GrantRole.send(connection, ROOT).await?;
    connection.unary::<()>("Auth/AuthEnable", &()).await?;
    trace::note("authentication is enabled");
    Ok(())
}

async fn add_user(connection: &Connection, name: &str) -> Result<()> {
    let request = AuthUserAddRequest {
        name: name.to_owned(),
        password: PASSWORD.to_owned(),
        ..AuthUserAddRequest::default()
    };
    connection.unary("Auth/UserAdd", &request).await
}

/// Creates a user, hands it to the clients, and changes its rights.
async fn manage_user(connection: &Connection, newest: &NewestUser, epoch: usize) -> Result<()> {
    let name = unique_value();
    add_user(connection, &name).await?;
    connection.unary::<()>("Auth/RoleAdd", &AuthRoleAddRequest { name: name.clone() }).await?;
    Change::GrantPermission.send(connection, &name).await?;
    let token = authenticate(connection, &name).await?;
    let user = Rc::new(User { epoch, name, token, phase: Cell::new(None) });
    user.change(connection, Change::GrantRole).await?;
    *newest.borrow_mut() = Some(user.clone());
    for change in pick(&SEQUENCES) {
        sleep(seconds_between(0.5, PHASE_MAX_S)).await;
        user.change(connection, *change).await?;
    }
    Ok(())
}

/// Stays on a server for as long as it responds, whether or not it permits the requests.
async fn use_key(shared: Rc<Shared>, newest: Rc<NewestUser>) {
    loop {
        let mut connection = shared.connect().await;
        while !rand::random_bool(RECONNECT_PROBABILITY) {
            sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
            if shared.is_read_only.get() {
                return;
            }
            let Some(user) = newest.borrow().clone() else { continue };
            connection.token = Some(user.token.clone());
            if user.request(&shared, &connection).await.is_err() {
                break;
            }
        }
    }
}

impl User {
    async fn change(&self, connection: &Connection, change: Change) -> Result<()> {
        self.phase.set(None);
        change.send(connection, &self.name).await?;
        self.phase.set(Some(Phase { change, since: clock::now() }));
        trace::count("client change of rights");
        Ok(())
    }

    /// Sends a put or a linearizable read, and judges the response. An invalid token is never a violation, because a
    /// member forgets its tokens when it restarts or installs a snapshot.
    async fn request(&self, shared: &Shared, connection: &Connection) -> Result<()> {
        let (phase, sent) = (self.phase.get(), clock::now());
        let (method, outcome) = if rand::random() {
            let value = unique_value().into();
            let put = PutRequest { key: KEY.into(), value, ..PutRequest::default() };
            ("put", connection.unary::<()>("KV/Put", &put).await)
        } else {
            let range = RangeRequest { key: KEY.into(), ..RangeRequest::default() };
            ("read", connection.unary::<()>("KV/Range", &range).await)
        };
        let is_permitted = match outcome {
            Ok(()) => true,
            Err(error) if has_text(&error, "permission denied") => false,
            Err(error) if has_text(&error, "invalid auth token") => return Ok(()),
            Err(error) => return Err(error),
        };
        let verdict = if is_permitted { "permitted" } else { "denied" };
        trace::count(format!("client {verdict} request"));
        if let Some(Phase { change, since }) = phase.filter(|_| phase == self.phase.get())
            && is_permitted != matches!(change, Change::GrantPermission | Change::GrantRole)
        {
            shared.record.borrow_mut().violation_unless_writes_are_lost(self.epoch, format!(
                "server {} {verdict} a {method} that user {} sent at {sent:.2?}, although {change:?} was acknowledged \
                 at {since:.2?}",
                connection.server, self.name
            ));
        }
        Ok(())
    }
}

impl Change {
    async fn send(self, connection: &Connection, name: &str) -> Result<()> {
        let (name, role) = (name.to_owned(), name.to_owned());
        let (key, range_end) = (KEY.into(), Default::default());
        match self {
            Self::GrantPermission => {
                let perm = Some(Permission { perm_type: Type::Readwrite.into(), key, range_end });
                let request = AuthRoleGrantPermissionRequest { name, perm };
                connection.unary("Auth/RoleGrantPermission", &request).await
            }
            Self::GrantRole => {
                let request = AuthUserGrantRoleRequest { user: name, role };
                connection.unary("Auth/UserGrantRole", &request).await
            }
            Self::RevokePermission => {
                let request = AuthRoleRevokePermissionRequest { role, key, range_end };
                connection.unary("Auth/RoleRevokePermission", &request).await
            }
            Self::RevokeRole => {
                let request = AuthUserRevokeRoleRequest { name, role };
                connection.unary("Auth/UserRevokeRole", &request).await
            }
            Self::DeleteRole => {
                connection.unary("Auth/RoleDelete", &AuthRoleDeleteRequest { role }).await
            }
            Self::DeleteUser => {
                connection.unary("Auth/UserDelete", &AuthUserDeleteRequest { name }).await
            }
            Self::NewPassword => {
                let (password, hashed_password) = (unique_value(), String::new());
                let request = AuthUserChangePasswordRequest { name, password, hashed_password };
                connection.unary("Auth/UserChangePassword", &request).await
            }
        }
    }
}
