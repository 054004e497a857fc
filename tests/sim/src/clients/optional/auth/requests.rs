//! The clients that act as the newest user.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseHeader, TxnRequest,
    WatchCreateRequest, WatchRequest, WatchResponse,
};
use tokio::time::{sleep, timeout};

use super::rights::Use;
use super::{FORBIDDEN_KEYS, PERMITTED_KEYS, PERMITTED_RANGE, READ_ONLY_KEY, WRITE_ONLY_KEY};
use super::{NewestUser, User};
use crate::clients::grpc::{AnyResponse, Connection};
use crate::clients::optional::{has_text, unique_value};
use crate::clients::{Shared, mix};
use crate::machine::clock::{self, seconds_between};
use crate::setup::pick;
use crate::trace;

const PAUSE_MAX_S: f64 = 0.7;
const RECONNECT_PROBABILITY: f64 = 0.05;

/// The share of the requests that name a key that the user may not use in that way.
const FORBIDDEN_PROBABILITY: f64 = 0.25;

/// Long enough for a watch to meet a change of its user's rights.
const WATCH_FOR: Duration = Duration::from_secs(6);

#[derive(Clone, Copy)]
enum Kind {
    Put,
    Read,
    Delete,
    /// These also read the key's previous value.
    PutWithPrevious,
    DeleteWithPrevious,
    /// A transaction that writes a permitted key, and names another key in one more place.
    TxnWithComparison,
    TxnWithUntakenBranch,
}

const KINDS: [(&str, u32, Kind); 7] = [
    ("user's put", 4, Kind::Put),
    ("user's read", 4, Kind::Read),
    ("user's deletion", 1, Kind::Delete),
    ("user's put with the previous value", 1, Kind::PutWithPrevious),
    ("user's deletion with the previous value", 1, Kind::DeleteWithPrevious),
    ("user's transaction with a comparison", 1, Kind::TxnWithComparison),
    ("user's transaction with two branches", 1, Kind::TxnWithUntakenBranch),
];

impl Kind {
    /// A key outside the user's range, or one for which the user has only the other right.
    fn forbidden_key(self) -> &'static str {
        if rand::random() {
            return pick(&FORBIDDEN_KEYS);
        }
        match self {
            Self::Put | Self::Delete | Self::TxnWithUntakenBranch => READ_ONLY_KEY,
            Self::Read | Self::TxnWithComparison => WRITE_ONLY_KEY,
            Self::PutWithPrevious | Self::DeleteWithPrevious => {
                pick(&[READ_ONLY_KEY, WRITE_ONLY_KEY])
            }
        }
    }
}

/// Stays on a server for as long as it responds, whether or not it permits the requests.
pub(super) async fn use_keys(shared: Rc<Shared>, newest: Rc<NewestUser>) {
    loop {
        let mut connection = shared.connect().await;
        while !rand::random_bool(RECONNECT_PROBABILITY) {
            sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
            if shared.is_read_only.get() {
                return;
            }
            let Some(user) = newest.borrow().clone() else { continue };
            connection.use_token(user.token.clone(), Some(&user.name));
            if request(&shared, &user, &connection).await.is_err() {
                break;
            }
        }
    }
}

/// Sends one request, and judges the response. An invalid token is never a violation, because a member forgets its
/// tokens when it restarts or installs a snapshot.
async fn request(shared: &Shared, user: &User, connection: &Connection) -> Result<()> {
    let (kind, is_forbidden) = (mix::choose(&KINDS), rand::random_bool(FORBIDDEN_PROBABILITY));
    let key = if is_forbidden { kind.forbidden_key() } else { pick(&PERMITTED_KEYS) };
    let (settled, sent_at, server) =
        (user.rights.borrow().settled(), clock::now(), connection.server);
    let (what, outcome) = send(connection, kind, key).await;
    let header = match outcome {
        Ok(response) => Some(response.header.context("no header")?),
        Err(error) if has_text(&error, "permission denied") => None,
        Err(error) if super::is_token_refused(&error) => return Ok(()),
        Err(error) => return Err(error),
    };
    let verdict = if header.is_some() { "permitted" } else { "denied" };
    trace::count(format!("client {verdict} request"));
    if let Some(header) = header
        && header.cluster_id != user.cluster
    {
        user.judge_in_successor(
            shared,
            header.cluster_id,
            &format!("{what} of {key}"),
            is_forbidden,
        );
        return Ok(());
    }
    if is_forbidden {
        if header.is_some() {
            user.report(shared, &format!("server {server} has permitted {what} of {key}"));
        }
        return Ok(());
    }
    if header.is_none() && user.may_have_lost_permission() {
        return Ok(());
    }
    if let Some(in_effect) = settled
        && settled == user.rights.borrow().settled()
        && header.is_some() != in_effect.change.is_grant()
    {
        let violation = format!(
            "server {server} has {verdict} {what} that was sent at {sent_at:.2?}, although {:?} was acknowledged at {:.2?}",
            in_effect.change, in_effect.at
        );
        user.report(shared, &violation);
    }
    if let Some(ResponseHeader { revision, .. }) = header {
        // A deletion may find no key.
        let is_write = !matches!(kind, Kind::Read | Kind::Delete | Kind::DeleteWithPrevious);
        user.rights.borrow_mut().add_use(Use { server, what, revision, is_write });
        user.judge_uses(shared);
    }
    Ok(())
}

async fn send(
    connection: &Connection,
    kind: Kind,
    key: &'static str,
) -> (&'static str, Result<AnyResponse>) {
    let write = |key| vec![RequestOp { request: Some(Request::RequestPut(put(key))) }];
    let own_write = || write(pick(&PERMITTED_KEYS));
    match kind {
        Kind::Put => ("a put", connection.unary("KV/Put", &put(key)).await),
        Kind::Read => {
            let range = RangeRequest { key: key.into(), ..RangeRequest::default() };
            ("a read", connection.unary("KV/Range", &range).await)
        }
        Kind::PutWithPrevious => {
            ("a put", connection.unary("KV/Put", &PutRequest { prev_kv: true, ..put(key) }).await)
        }
        Kind::Delete | Kind::DeleteWithPrevious => {
            let prev_kv = matches!(kind, Kind::DeleteWithPrevious);
            let delete = DeleteRangeRequest { key: key.into(), prev_kv, ..Default::default() };
            ("a deletion", connection.unary("KV/DeleteRange", &delete).await)
        }
        Kind::TxnWithComparison => {
            let compare = vec![Compare { key: key.into(), ..Compare::default() }];
            let txn = TxnRequest { compare, success: own_write(), failure: own_write() };
            ("a transaction with a comparison", connection.unary("KV/Txn", &txn).await)
        }
        Kind::TxnWithUntakenBranch => {
            let txn = TxnRequest { compare: Vec::new(), success: own_write(), failure: write(key) };
            ("a transaction with an untaken put", connection.unary("KV/Txn", &txn).await)
        }
    }
}

pub(super) fn put(key: &'static str) -> PutRequest {
    PutRequest { key: key.into(), value: unique_value().into(), ..PutRequest::default() }
}

pub(super) async fn watch_keys(shared: Rc<Shared>, newest: Rc<NewestUser>) {
    while !shared.is_read_only.get() {
        let mut connection = shared.connect().await;
        let user = newest.borrow().clone();
        if let Some(user) = user {
            connection.use_token(user.token.clone(), Some(&user.name));
            let _ended = timeout(WATCH_FOR, watch(&shared, &user, &connection)).await;
        }
        sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
    }
}

/// A member that lags may open the watch of a user without rights, but must send no event from after the revocation.
async fn watch(shared: &Shared, user: &User, connection: &Connection) -> Result<()> {
    let (key, range_end) = (PERMITTED_RANGE.0.into(), PERMITTED_RANGE.1.into());
    let create = WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut call = connection.stream("Watch/Watch", &request).await?;
    loop {
        let response: WatchResponse = call.next().await?;
        ensure!(!response.canceled, "the watch is canceled");
        let cluster = response.header.context("no header")?.cluster_id;
        if cluster != user.cluster && !response.events.is_empty() {
            user.judge_in_successor(shared, cluster, "an event", false);
            continue;
        }
        for event in response.events {
            let (server, revision) = (connection.server, event.kv.context("no key")?.mod_revision);
            user.rights.borrow_mut().add_use(Use {
                server,
                what: "an event",
                revision,
                is_write: false,
            });
            trace::count("client event of a user's watch");
        }
        user.judge_uses(shared);
    }
}
