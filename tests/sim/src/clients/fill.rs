//! Clients that write until a quota or a disk is full, and the requests that must work then.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse,
};
use bytes::Bytes;
use futures::future::{join, join_all};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::grpc::Connection;
use super::keys::{WRITTEN_ONCE, record_put};
use super::optional::has_text;
use super::record::text;
use super::{Clients, Shared};
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::trace;

/// The prefix of all large keys, and that of every other one.
pub const LARGE_KEYS: &str = "fill/";
pub const HALF_OF_LARGE_KEYS: &str = "fill/0/";

/// Longer than a member's own timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The load ends once no large put has succeeded for this long.
const REFUSED_FOR: Duration = Duration::from_secs(2);

/// The pause between two small puts, and after a failure.
const PAUSE: Duration = Duration::from_millis(100);

/// Writers of large values that never pause, and a second tenant with small ones.
pub struct Load {
    pub servers: Vec<MachineId>,
    pub writers: usize,
    pub value_bytes: u64,
    pub total_bytes: u64,
    pub keys: Keys,
}

#[derive(Clone, Copy)]
pub enum Keys {
    /// Each writer has one key, so only the history grows.
    Rewritten,
    New,
}

/// The responses to a [`Load`].
#[derive(Default)]
pub struct Filled {
    /// The revision of the last acknowledged put of each large key.
    pub acknowledged: BTreeMap<String, i64>,
    pub bytes: u64,
    /// Of both tenants, each with the server that the put was sent to.
    pub failures: Vec<(MachineId, anyhow::Error)>,
}

struct Filler {
    shared: Rc<Shared>,
    load: Load,
    value: Bytes,
    filled: RefCell<Filled>,
    acknowledged_at: RefCell<Duration>,
}

impl Clients {
    /// Runs `load` until it has written all its bytes, or its puts keep failing.
    pub fn fill(&self, load: Load) -> JoinHandle<Result<Filled>> {
        let filler = Filler {
            shared: self.shared.clone(),
            // Incompressible, so that the values fill a disk.
            value: (0..load.value_bytes).map(|_| rand::random::<u8>()).collect(),
            load,
            filled: RefCell::default(),
            acknowledged_at: RefCell::new(clock::now()),
        };
        self.process.spawn(async move {
            let writers = (0..filler.load.writers).map(|writer| filler.write_large(writer));
            join(join_all(writers), filler.write_small()).await;
            Ok(filler.filled.take())
        })
    }

    /// Puts one small key through `server`, without a second attempt.
    pub fn put_once(&self, server: MachineId) -> JoinHandle<Result<()>> {
        let shared = self.shared.clone();
        self.process.spawn(async move { put_small(&shared, server).await })
    }

    /// Puts the key that [`Self::read_delete_and_compact`] deletes through `server`.
    pub fn put_key_to_delete(&self, server: MachineId) -> JoinHandle<Result<PutResponse>> {
        let request = PutRequest { key: key_to_delete(server).into(), ..PutRequest::default() };
        self.call(server, "KV/Put", request)
    }

    pub fn read_delete_and_compact(&self, server: MachineId) -> JoinHandle<Result<()>> {
        let (shared, key) = (self.shared.clone(), key_to_delete(server));
        self.process.spawn(async move {
            let connection = connect(&shared, server).await?;
            ensure!(list(&connection, &key).await.context("read")?.len() == 1, "{key} is lost");
            let revision = delete(&connection, &key).await.context("deletion")?;
            compact(&connection, revision).await.context("compaction")
        })
    }

    /// Deletes the keys under `prefix`. Returns the revision.
    pub fn delete_prefix(
        &self,
        server: MachineId,
        prefix: &'static str,
    ) -> JoinHandle<Result<i64>> {
        let shared = self.shared.clone();
        self.process.spawn(async move { delete(&connect(&shared, server).await?, prefix).await })
    }

    pub fn compact_at(&self, server: MachineId, revision: i64) -> JoinHandle<Result<()>> {
        let shared = self.shared.clone();
        self.process.spawn(async move { compact(&connect(&shared, server).await?, revision).await })
    }

    /// The mod revisions of the large keys on `server`.
    pub fn list_large_keys(&self, server: MachineId) -> JoinHandle<Result<BTreeMap<String, i64>>> {
        let shared = self.shared.clone();
        self.process.spawn(async move { list(&connect(&shared, server).await?, LARGE_KEYS).await })
    }
}

pub fn is_no_space(error: &anyhow::Error) -> bool {
    has_text(error, api::Error::NoSpace.text())
}

impl Filler {
    async fn write_large(&self, writer: usize) {
        let mut number = 0;
        while !self.is_done() {
            let server = pick(&self.load.servers);
            if let Err(error) = self.write_through(server, writer, &mut number).await {
                self.filled.borrow_mut().failures.push((server, error));
                sleep(PAUSE).await;
            }
        }
    }

    async fn write_through(
        &self,
        server: MachineId,
        writer: usize,
        number: &mut u64,
    ) -> Result<()> {
        let connection = connect(&self.shared, server).await?;
        while !self.is_done() {
            *number += 1;
            let key = match self.load.keys {
                Keys::Rewritten => format!("{LARGE_KEYS}rewritten/{writer}"),
                Keys::New => format!("{LARGE_KEYS}{}/{writer}/{number}", *number % 2),
            };
            let (name, value) = (key.clone().into(), self.value.clone());
            let request = PutRequest { key: name, value, ..PutRequest::default() };
            let response: PutResponse = connection.unary("KV/Put", &request).await?;
            let mut filled = self.filled.borrow_mut();
            filled.acknowledged.insert(key, response.header.context("no header")?.revision);
            filled.bytes += self.load.value_bytes;
            self.acknowledged_at.replace(clock::now());
            trace::count("client large put");
        }
        Ok(())
    }

    async fn write_small(&self) {
        while !self.is_done() {
            let server = pick(&self.load.servers);
            if let Err(error) = put_small(&self.shared, server).await {
                self.filled.borrow_mut().failures.push((server, error));
            }
            sleep(PAUSE).await;
        }
    }

    fn is_done(&self) -> bool {
        self.filled.borrow().bytes >= self.load.total_bytes
            || clock::now() > *self.acknowledged_at.borrow() + REFUSED_FOR
    }
}

/// The put is part of the history, in which a refused put must never appear.
async fn put_small(shared: &Shared, server: MachineId) -> Result<()> {
    let connection = connect(shared, server).await?;
    let key = format!("{WRITTEN_ONCE}{:x}", rand::random::<u64>());
    let (write, value) = shared.record.borrow_mut().begin_write(usize::MAX, &key);
    let request = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
    let outcome = connection.unary("KV/Put", &request).await;
    if outcome.as_ref().is_err_and(is_no_space) {
        shared.record.borrow_mut().reject(write);
    }
    record_put(shared, write, outcome)
}

async fn connect(shared: &Shared, server: MachineId) -> Result<Connection> {
    let mut connection = shared.connect_to(server).await?;
    connection.request_timeout = REQUEST_TIMEOUT;
    Ok(connection)
}

fn key_to_delete(server: MachineId) -> String {
    format!("doomed/{server}/")
}

/// The end of the range of a prefix that ends with a slash.
fn end_of(prefix: &str) -> Bytes {
    format!("{}0", prefix.trim_end_matches('/')).into()
}

async fn list(connection: &Connection, prefix: &str) -> Result<BTreeMap<String, i64>> {
    let (key, range_end) = (prefix.to_owned().into(), end_of(prefix));
    let request = RangeRequest { key, range_end, keys_only: true, ..RangeRequest::default() };
    let response: RangeResponse = connection.unary("KV/Range", &request).await?;
    Ok(response.kvs.iter().map(|found| (text(&found.key), found.mod_revision)).collect())
}

async fn delete(connection: &Connection, prefix: &str) -> Result<i64> {
    let (key, range_end) = (prefix.to_owned().into(), end_of(prefix));
    let request = DeleteRangeRequest { key, range_end, ..DeleteRangeRequest::default() };
    let response: DeleteRangeResponse = connection.unary("KV/DeleteRange", &request).await?;
    ensure!(response.deleted > 0, "no key under {prefix} was deleted");
    Ok(response.header.context("no header")?.revision)
}

async fn compact(connection: &Connection, revision: i64) -> Result<()> {
    let request = CompactionRequest { revision, physical: true };
    connection.unary::<CompactionResponse>("KV/Compact", &request).await.map(drop)
}
