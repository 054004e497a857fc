//! Enables authentication, and grants and revokes one user's permission after another while clients use that user.
//!
//! A change without a response may be applied at any later time, so its user is abandoned. All other clients log in as
//! root.

mod requests;
mod rights;
mod switching;
mod token_holders;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result};
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGrantPermissionRequest,
    AuthRoleRevokePermissionRequest, AuthUserAddRequest, AuthUserChangePasswordRequest,
    AuthUserDeleteRequest, AuthUserGrantRoleRequest, AuthUserRevokeRoleRequest,
    AuthenticateRequest, AuthenticateResponse, ResponseHeader,
};
use tokio::time::sleep;

use self::rights::{Change, Rights};
use self::token_holders::Holder;
use super::{has_text, unique_value};
use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::{Clients, Shared};
use crate::machine::clock::{self, seconds_between};
use crate::setup::{Setup, pick};
use crate::{lineage, trace};

pub const ROOT: &str = "root";
const PASSWORD: &str = "password";

/// The range that each user may read and write, keys within it, and keys just outside it.
const PERMITTED_RANGE: (&str, &str) = ("auth/b", "auth/d");
const PERMITTED_KEYS: [&str; 3] = ["auth/b", "auth/c", "auth/cz"];
const FORBIDDEN_KEYS: [&str; 2] = ["auth/az", "auth/d"];

/// Every user has this role, which may only read one key and only write another.
const ONE_WAY_ROLE: &str = "one-way";
const READ_ONLY_KEY: &str = "auth/r";
const WRITE_ONLY_KEY: &str = "auth/w";

const USER_CLIENTS: usize = 2;

/// The longest time between two changes of a user, in seconds.
const PHASE_MAX_S: f64 = 5.0;

/// Changes end before the faults do, because they could fail a login or a connection of the final checks.
const CHANGES_FOR: Duration = Duration::from_secs(105);

/// Every change outdates all JWTs, so these changes end before the faults of a short run too.
const CHANGES_WITH_JWTS_FOR: Duration = Duration::from_secs(45);

thread_local! {
    /// Whether this run may have enabled authentication.
    static IS_USED: Cell<bool> = const { Cell::new(false) };
    static CHANGES_ACKNOWLEDGED: Cell<u64> = const { Cell::new(0) };
}

/// A user with a role of the same name. No name is used twice.
struct User {
    name: String,
    token: String,
    /// The cluster in which the user is created and changed.
    cluster: u64,
    created_at: Duration,
    rights: RefCell<Rights>,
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

pub fn start(clients: &Clients, setup: &Setup) {
    note_use(setup);
    let end = clock::now() + if setup.uses_jwts { CHANGES_WITH_JWTS_FOR } else { CHANGES_FOR };
    let newest = Rc::<NewestUser>::default();
    drop(clients.process.spawn(administer(clients.shared.clone(), Rc::clone(&newest), end)));
    for _ in 0..USER_CLIENTS {
        drop(clients.process.spawn(requests::use_keys(clients.shared.clone(), Rc::clone(&newest))));
    }
    drop(clients.process.spawn(requests::watch_keys(clients.shared.clone(), newest)));
}

/// Starts the clients of [`switching`] and [`token_holders`]. They exclude those of [`start`], which need authentication to stay on.
pub fn start_token_holders(clients: &Clients, setup: &Setup) {
    note_use(setup);
    let (shared, knowledge) = (clients.shared.clone(), Rc::default());
    drop(clients.process.spawn(switching::administer(shared.clone(), Rc::clone(&knowledge))));
    let holder = Holder { shared, knowledge, uses_jwts: setup.uses_jwts };
    drop(clients.process.spawn(holder.clone().use_keys()));
    drop(clients.process.spawn(holder.watch_keys()));
}

fn note_use(setup: &Setup) {
    IS_USED.set(true);
    if setup.uses_jwts {
        trace::count("run with JWTs");
    }
}

/// Whether a failed call says that the client must log in. Such a call has changed nothing.
pub fn is_token_refused(error: &anyhow::Error) -> bool {
    use api::Error::{AuthOldRevision, InvalidAuthToken, UserEmpty};
    [InvalidAuthToken, AuthOldRevision, UserEmpty].iter().any(|it| has_text(error, it.text()))
}

/// How many changes of users and roles have been acknowledged in this run.
pub fn changes_acknowledged() -> u64 {
    CHANGES_ACKNOWLEDGED.get()
}

fn count_change() {
    CHANGES_ACKNOWLEDGED.set(changes_acknowledged() + 1);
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

pub async fn authenticate(connection: &Connection, name: &str) -> Result<String> {
    let request = AuthenticateRequest { name: name.to_owned(), password: PASSWORD.to_owned() };
    let response: AuthenticateResponse =
        connection.unary_once("Auth/Authenticate", &request).await?;
    Ok(response.token)
}

async fn administer(shared: Rc<Shared>, newest: Rc<NewestUser>, end: Duration) {
    loop {
        let connection = shared.connect().await;
        if clock::now() >= end {
            return;
        }
        if connection.token.is_some() {
            let _abandoned = manage_user(&shared, &connection, &newest).await;
        } else if add_one_way_role(&connection).await.is_ok() {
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

async fn add_one_way_role(connection: &Connection) -> Result<()> {
    let _exists = add_role(connection, ONE_WAY_ROLE).await;
    for (access, key) in [(Type::Read, READ_ONLY_KEY), (Type::Write, WRITE_ONLY_KEY)] {
        let perm = Permission { perm_type: access.into(), key: key.into(), ..Default::default() };
        let request =
            AuthRoleGrantPermissionRequest { name: ONE_WAY_ROLE.to_owned(), perm: Some(perm) };
        connection.unary::<()>("Auth/RoleGrantPermission", &request).await?;
    }
    Ok(())
}

async fn add_role(connection: &Connection, name: &str) -> Result<()> {
    connection.unary("Auth/RoleAdd", &AuthRoleAddRequest { name: name.to_owned() }).await
}

async fn grant_role(connection: &Connection, user: &str, role: &str) -> Result<()> {
    let request = AuthUserGrantRoleRequest { user: user.to_owned(), role: role.to_owned() };
    connection.unary::<()>("Auth/UserGrantRole", &request).await?;
    count_change();
    Ok(())
}

/// Creates a user, hands it to the clients, and changes its rights.
async fn manage_user(shared: &Shared, connection: &Connection, newest: &NewestUser) -> Result<()> {
    let (name, created_at) = (unique_value(), clock::now());
    add_user(connection, &name).await?;
    count_change();
    add_role(connection, &name).await?;
    count_change();
    grant_role(connection, &name, ONE_WAY_ROLE).await?;
    // A change of a role must reach all of its users.
    if rand::random() {
        grant_role(connection, ROOT, &name).await?;
    }
    let cluster = Change::GrantPermission.send(connection, &name).await?.cluster_id;
    let token = authenticate(connection, &name).await?;
    let user = Rc::new(User { cluster, created_at, name, token, rights: RefCell::default() });
    user.change(shared, connection, Change::GrantRole).await?;
    *newest.borrow_mut() = Some(user.clone());
    for change in pick(&SEQUENCES) {
        sleep(seconds_between(0.5, PHASE_MAX_S)).await;
        user.change(shared, connection, *change).await?;
    }
    Ok(())
}

impl User {
    /// Root then writes a key, so that a watch which has wrongly outlived a revocation gets an event.
    async fn change(&self, shared: &Shared, connection: &Connection, change: Change) -> Result<()> {
        self.rights.borrow_mut().begin_change();
        let header = change.send(connection, &self.name).await?;
        self.rights.borrow_mut().end_change(change, header.revision);
        self.judge_uses(shared);
        trace::count("client change of rights");
        connection.unary("KV/Put", &requests::put(pick(&PERMITTED_KEYS))).await
    }

    /// Judges an access that a later cluster has permitted by the users and roles that it has inherited.
    fn judge_in_successor(&self, shared: &Shared, cluster: u64, what: &str, is_forbidden: bool) {
        let (Some(kept), Some(origin)) =
            (lineage::kept(self.cluster, cluster), lineage::origin(cluster))
        else {
            return;
        };
        if !origin.contents.is_auth_enabled && kept != lineage::Kept::ALL {
            return;
        }
        if is_forbidden || !origin.contents.has_permission(&self.name) {
            self.report(shared, &format!("the later cluster {cluster:x} has permitted {what}"));
        }
    }

    /// Whether a later cluster has not inherited the user's permission. A denial does not name its cluster.
    fn may_have_lost_permission(&self) -> bool {
        lineage::successors(self.cluster).iter().any(|it| !it.contents.has_permission(&self.name))
    }

    fn judge_uses(&self, shared: &Shared) {
        if let Err(violation) = self.rights.borrow_mut().judge_uses() {
            self.report(shared, &violation);
        }
    }

    fn report(&self, shared: &Shared, violation: &str) {
        let text = format!("for user {}, {violation}", self.name);
        shared.record.borrow_mut().violation_unless_forked(self.created_at, text);
    }
}

impl Change {
    async fn send(self, connection: &Connection, name: &str) -> Result<ResponseHeader> {
        let (name, role) = (name.to_owned(), name.to_owned());
        let (key, range_end) = (PERMITTED_RANGE.0.into(), PERMITTED_RANGE.1.into());
        let response: Result<AnyResponse> = match self {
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
        };
        let header = response?.header.context("no header")?;
        count_change();
        Ok(header)
    }
}
