//! A client that sends random key-value requests, and grants and revokes the leases between which its keys move.

use std::cell::RefMut;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseRevokeRequest, LeaseRevokeResponse, RangeRequest,
    ResponseHeader,
};

use super::journal::Journal;
use super::requests::{Generator, read_all};
use crate::clients::grpc::Connection;
use crate::clients::{Shared, mix};
use crate::machine::clock::seconds_between;
use crate::setup::pick;
use crate::trace;

/// The longest pause between two requests, in seconds.
const PAUSE_MAX_S: f64 = 1.0;

/// How often the client changes to another server although its own works.
const RECONNECT_PROBABILITY: f64 = 0.05;

/// The client attaches keys to its newest leases, and never renews one.
const LEASES_MAX: usize = 2;
const TTLS_S: [i64; 3] = [5, 12, 30];

#[derive(Clone, Copy)]
enum Kind {
    Grant,
    Revoke,
    KeyValue,
}

const KINDS: [(&str, u32, Kind); 3] = [
    ("model lease grant", 7, Kind::Grant),
    ("model lease revocation", 3, Kind::Revoke),
    ("model key-value request", 90, Kind::KeyValue),
];

struct Session<'a> {
    shared: &'a Shared,
    generator: &'a mut Generator,
    connection: Connection,
    /// The cluster ID of the last response on this connection.
    cluster: Option<u64>,
}

pub async fn run(shared: Rc<Shared>, request_timeout: Duration) {
    let mut generator = Generator::default();
    while !shared.is_read_only.get() {
        let mut connection = shared.connect().await;
        connection.request_timeout = request_timeout;
        let mut session =
            Session { shared: &shared, generator: &mut generator, connection, cluster: None };
        let _ended = session.run().await;
    }
}

impl Session<'_> {
    async fn run(&mut self) -> Result<()> {
        // Serializable, so that writes also reach a member without a quorum.
        let first = RangeRequest { serializable: true, ..read_all() };
        self.exchange(Request::RequestRange(first)).await?;
        while !self.shared.is_read_only.get() && !rand::random_bool(RECONNECT_PROBABILITY) {
            match mix::choose(&KINDS) {
                Kind::Grant => self.grant().await?,
                Kind::Revoke => self.revoke().await?,
                Kind::KeyValue => {
                    let request = self.generator.request(&self.journal());
                    self.exchange(request).await?;
                }
            }
            self.shared.pause(seconds_between(0.0, PAUSE_MAX_S)).await;
        }
        Ok(())
    }

    /// Sends a request and records its outcome. Fails if the outcome is unknown.
    async fn exchange(&mut self, request: Request) -> Result<()> {
        let number = self.journal().begin(self.connection.server, request.clone());
        let mut result = self.send(&request).await;
        // A snapshot that is installed during a read fails it with the same error, but only once.
        if result.as_ref().is_err_and(|it| rejection(&request, it) == Some(Error::Compacted)) {
            result = self.send(&request).await;
        }
        let (header, result) = match result {
            Ok(mut response) => {
                (take_headers(&mut response).context("the response has no header")?, Ok(response))
            }
            Err(error) => {
                let rejected = rejection(&request, &error).ok_or(error)?;
                (self.header_after_rejection().await?, Err(rejected))
            }
        };
        self.cluster = Some(header.cluster_id);
        self.learn(&request, &header, &result);
        self.journal().finish(number, header, result);
        Ok(())
    }

    async fn send(&self, request: &Request) -> Result<Response> {
        let connection = &self.connection;
        Ok(match request {
            Request::RequestRange(it) => {
                Response::ResponseRange(connection.unary("KV/Range", it).await?)
            }
            Request::RequestPut(it) => Response::ResponsePut(connection.unary("KV/Put", it).await?),
            Request::RequestDeleteRange(it) => {
                Response::ResponseDeleteRange(connection.unary("KV/DeleteRange", it).await?)
            }
            Request::RequestTxn(it) => Response::ResponseTxn(connection.unary("KV/Txn", it).await?),
        })
    }

    /// An error has no header. The responses before and after it show its cluster ID, and bound its revision.
    async fn header_after_rejection(&self) -> Result<ResponseHeader> {
        let count = Request::RequestRange(RangeRequest { count_only: true, ..read_all() });
        let mut response = self.send(&count).await?;
        let header = take_headers(&mut response).context("the response has no header")?;
        ensure!(self.cluster == Some(header.cluster_id), "the cluster ID has changed");
        Ok(header)
    }

    fn learn(
        &mut self,
        request: &Request,
        header: &ResponseHeader,
        result: &Result<Response, Error>,
    ) {
        match (request, result) {
            (Request::RequestRange(range), Ok(Response::ResponseRange(found)))
                if range.key == read_all().key =>
            {
                self.generator.seen.clone_from(&found.kvs);
            }
            (Request::RequestPut(put), Err(Error::LeaseNotFound)) => {
                self.journal().lease_has_ended(put.lease, header);
                self.generator.leases.retain(|it| *it != put.lease);
            }
            _ => {}
        }
    }

    async fn grant(&mut self) -> Result<()> {
        let request = LeaseGrantRequest { ttl: pick(&TTLS_S), id: rand::random_range(1..i64::MAX) };
        let _: LeaseGrantResponse = self.connection.unary("Lease/LeaseGrant", &request).await?;
        self.generator.leases.insert(0, request.id);
        self.generator.leases.truncate(LEASES_MAX);
        Ok(())
    }

    /// The lease stays in use until a put is rejected for it.
    async fn revoke(&self) -> Result<()> {
        let Some(&id) = self.generator.leases.last() else { return Ok(()) };
        let request = LeaseRevokeRequest { id };
        let revoked: LeaseRevokeResponse =
            self.connection.unary("Lease/LeaseRevoke", &request).await?;
        let header = revoked.header.context("the response has no header")?;
        self.journal().lease_has_ended(id, &header);
        trace::count("client lease revocation");
        Ok(())
    }

    fn journal(&self) -> RefMut<'_, Journal> {
        RefMut::map(self.shared.record.borrow_mut(), |record| &mut record.journal)
    }
}

/// The error, if the model can judge it and it proves that the request has changed nothing. `Compacted` proves nothing
/// for a write: a member also returns it when it cannot finish the response.
fn rejection(request: &Request, error: &anyhow::Error) -> Option<Error> {
    let definite = match request {
        Request::RequestRange(range) if range.revision == 0 => return None,
        Request::RequestRange(_) => [Error::Compacted, Error::FutureRevision],
        _ => [Error::KeyNotFound, Error::LeaseNotFound],
    };
    let text = error.to_string().replace("%20", " ");
    definite.into_iter().find(|it| it.text() == text)
}

/// Removes all headers, and returns the outermost one.
fn take_headers(response: &mut Response) -> Option<ResponseHeader> {
    match response {
        Response::ResponseRange(range) => range.header.take(),
        Response::ResponsePut(put) => put.header.take(),
        Response::ResponseDeleteRange(range) => range.header.take(),
        Response::ResponseTxn(txn) => {
            for nested in txn.responses.iter_mut().filter_map(|op| op.response.as_mut()) {
                take_headers(nested);
            }
            txn.header.take()
        }
    }
}
