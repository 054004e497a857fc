//! Clients that keep a token until it is refused, on any member, and a watch until it ends. They also try older tokens.
//!
//! A response is judged only if users and roles are afterwards still as [the administrator](super::switching) has read them.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{RangeRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use tokio::time::{sleep, timeout};

use super::requests::put;
use super::switching::{Knowledge, Token, USER, UserState, read_status};
use super::{PERMITTED_KEYS, PERMITTED_RANGE, authenticate, is_token_refused};
use crate::clients::grpc::Connection;
use crate::clients::held::{self, Held};
use crate::clients::optional::has_text;
use crate::clients::{Shared, findings};
use crate::machine::clock::{self, seconds_between};
use crate::setup::{JWT_TTL, pick};
use crate::trace;

const PAUSE_MAX_S: f64 = 1.2;
const RECONNECT_PROBABILITY: f64 = 0.2;

/// The share of the requests that carry any earlier token.
const OLD_TOKEN_PROBABILITY: f64 = 0.3;

/// A JWT's expiry is in whole seconds.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2);

/// The watcher leaves a member that has sent nothing for this long.
const SILENCE_MAX: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub struct Holder {
    pub shared: Rc<Shared>,
    pub knowledge: Rc<Knowledge>,
    pub uses_jwts: bool,
}

impl Holder {
    pub async fn use_keys(self) {
        let mut own = None;
        while !self.shared.is_read_only.get() {
            let mut connection = self.shared.connect().await;
            while self.take_turn(&mut connection, &mut own).await.is_ok()
                && !rand::random_bool(RECONNECT_PROBABILITY)
            {
                sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
            }
            sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
        }
    }

    async fn take_turn(
        &self,
        connection: &mut Connection,
        own: &mut Option<Rc<Token>>,
    ) -> Result<()> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        let earlier = self.knowledge.tokens.borrow().clone();
        if !earlier.is_empty() && rand::random_bool(OLD_TOKEN_PROBABILITY) {
            let token = pick(&earlier);
            return self.request(connection, &token).await.map(drop);
        }
        let Some(token) = own else {
            *own = Some(self.log_in(connection).await?);
            return Ok(());
        };
        if !self.request(connection, token).await? {
            *own = None;
        }
        Ok(())
    }

    async fn log_in(&self, connection: &Connection) -> Result<Rc<Token>> {
        let (before, requested_at) = (self.knowledge.state.get(), clock::now());
        let held = Held::begin("token");
        let (text, received_at) = (authenticate(connection, USER).await?, clock::now());
        let (status, _) = read_status(connection).await?;
        let token = Rc::new(Token {
            text,
            requested_at,
            received_at,
            status,
            is_status_exact: before.is_some_and(|state| state.status == status),
            revoked_by: Cell::new(None),
            held,
        });
        self.knowledge.tokens.borrow_mut().push(token.clone());
        Ok(token)
    }

    /// Writes or reads a key. Returns false if the token itself is refused.
    async fn request(&self, connection: &mut Connection, token: &Token) -> Result<bool> {
        let state = self.knowledge.state.get().context("authentication has not been on")?;
        let (server, key, refusal) =
            (connection.server, pick(&PERMITTED_KEYS), self.cause_of_refusal(token, &state));
        connection.use_token(token.text.clone(), None);
        let outcome: Result<()> = if rand::random() {
            connection.unary("KV/Put", &put(key)).await
        } else {
            let range = RangeRequest { key: key.into(), ..RangeRequest::default() };
            connection.unary("KV/Range", &range).await
        };
        let is_denied = |error: &anyhow::Error| has_text(error, "permission denied");
        let error = match outcome {
            Err(error) if !is_token_refused(&error) && !is_denied(&error) => return Err(error),
            outcome => outcome.err(),
        };
        if read_status(connection).await?.0 == state.status {
            token.held.note_use(server);
            match (&error, refusal) {
                (Some(_), Some(cause)) => {
                    trace::count(format!("client token refused after {cause}"))
                }
                (None, Some(cause)) => findings::report(format!(
                    "server {server} has accepted a token from {:.2?} after {cause}: {state:?}",
                    token.received_at
                )),
                (Some(error), None) if self.must_accept(connection, token, &state).await => {
                    findings::report(format!(
                        "server {server} has refused a valid token from {:.2?}: {error}, {state:?}",
                        token.received_at
                    ));
                }
                (Some(_), None) => {}
                (None, None) => trace::count("client token accepted"),
            }
        }
        Ok(!error.is_some_and(|error| is_token_refused(&error)))
    }

    /// Why a key request that is sent now must be refused.
    fn cause_of_refusal(&self, token: &Token, state: &UserState) -> Option<&'static str> {
        if let Some(cause) = cause_of_revocation(token, state) {
            return Some(cause);
        }
        if !self.uses_jwts {
            return None;
        }
        if token.status.auth_revision < state.status.auth_revision {
            return Some("a change that outdates a JWT");
        }
        let is_expired = clock::now() > token.received_at + JWT_TTL + EXPIRY_MARGIN;
        (is_expired && !held::has_clock_jumped()).then_some("its expiry")
    }

    /// A JWT outlives a member's restart and a snapshot. A simple token may not, and its TTL is longer.
    async fn must_accept(&self, connection: &Connection, token: &Token, state: &UserState) -> bool {
        let is_current = token.is_status_exact && token.status == state.status;
        if !is_current || clock::now() + EXPIRY_MARGIN > token.requested_at + JWT_TTL {
            return false;
        }
        if self.uses_jwts {
            return !held::has_clock_jumped();
        }
        token.held.has_kept_its_memory(connection.server).await
    }

    pub async fn watch_keys(self) {
        while !self.shared.is_read_only.get() {
            let _ended = self.watch(self.shared.connect().await).await;
            sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
        }
    }

    async fn watch(&self, mut connection: Connection) -> Result<()> {
        let (token, held) = (self.log_in(&connection).await?, Held::begin("user's watch"));
        connection.use_token(token.text.clone(), None);
        let (key, range_end) = (PERMITTED_RANGE.0.into(), PERMITTED_RANGE.1.into());
        let create = WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() };
        let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
        let mut call = connection.stream("Watch/Watch", &request).await?;
        loop {
            let response: WatchResponse = timeout(SILENCE_MAX, call.next()).await??;
            if let Some(revocation) = token.revoked_by.get().filter(|_| response.canceled) {
                trace::count(format!("client watch canceled after {}", revocation.name()));
            }
            ensure!(!response.canceled, "the watch is canceled");
            let Some(event) = response.events.last() else { continue };
            held.note_use(connection.server);
            let revision = event.kv.as_ref().context("no key")?.mod_revision;
            if let Some(state) = self.knowledge.state.get()
                && revision > state.revision
                && let Some(cause) = cause_of_revocation(&token, &state)
                && read_status(&connection).await?.0 == state.status
            {
                findings::report(format!(
                    "a watch on server {} got revision {revision} after {cause}: {state:?}",
                    connection.server
                ));
            }
        }
    }
}

/// Why even a running stream must end.
fn cause_of_revocation(token: &Token, state: &UserState) -> Option<&'static str> {
    if let Some(revocation) = token.revoked_by.get()
        && token.status.cluster_id == state.status.cluster_id
    {
        return Some(revocation.name());
    }
    (!state.has_permission).then_some("the loss of its permission")
}
