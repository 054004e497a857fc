//! Access to v2 data through the Status and Snapshot RPCs ([`api::v2_backup`]).
//!
//! While v2 authentication is on, the v3 root role grants no access to v2 data, here as on `/v2/keys`.

use api::v2_backup::{V2Position, V2Query, V2Response, V2Status};
use backup::v2_position_of;
use store::v2::Tree;
use transport::rpc::caller::{Caller, Entry};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use crate::member::Member;
use crate::member::identify::auth::passwords::Password;
use crate::services::v2::auth::{self, BasicLogin};
use crate::services::v2::{Permission, Principal};

/// The caller as a v2 user, if it is one with the root role and v2 authentication is on. The backup certificate counts
/// as the user root, so use the result only to read.
pub(in crate::services) async fn v2_root(
    member: &Member,
    caller: &Caller<'_>,
    query: &V2Query,
) -> Option<Principal> {
    if !auth::is_enabled(member) {
        return None;
    }
    let password = (!query.user.is_empty())
        .then(|| BasicLogin::User(query.user.clone(), Password::new(query.password.clone())));
    // A gateway connection may carry requests of many users.
    let name =
        if caller.entry == Entry::Gateway { None } else { caller.connection.common_name.clone() };
    let is_backup = |name: &str| member.authenticator.is_backup_certificate(name);
    let name = name.map(|name| if is_backup(&name) { store::ROOT.into() } else { name });
    for login in [name.map(BasicLogin::Certificate), password].into_iter().flatten() {
        let Some(user) = login.user(member).await else { continue };
        let principal = Principal::User { name: user.user, password_hash: user.password };
        if principal.check(member, Permission::Root).is_ok() {
            return Some(principal);
        }
    }
    None
}

/// Answers a Status call that asks about v2 data.
pub(super) async fn status(
    member: &Member,
    caller: &Caller<'_>,
    query: &V2Query,
) -> Result<Frame, Failure> {
    member.read_index().await?;
    let is_root = v2_root(member, caller, query).await.is_some();
    let status = if is_root || !auth::is_enabled(member) {
        member.store.read(|store| compare(store.v2(), query.since.unwrap_or_default()))
    } else {
        V2Status { is_withheld: true, ..V2Status::default() }
    };
    Ok(Frame::encode(&V2Response { status: Some(status) }))
}

fn compare(tree: &Tree, since: V2Position) -> V2Status {
    let mut positions = tree.events().rev().map(|event| v2_position_of(event)).peekable();
    let position = positions.peek().copied().unwrap_or_default();
    let diverges = since.index > position.index
        || positions.any(|known| known.index == since.index && known != since);
    V2Status { position, is_withheld: false, diverges }
}
