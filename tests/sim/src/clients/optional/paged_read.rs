//! Lists keys a page at a time at one revision, as Kubernetes does. It pauses between pages, and continues on any member.
//!
//! A page may be refused as compacted. Otherwise it must have the keys of its revision, also in a recovered cluster.

use std::rc::Rc;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::{RangeRequest, RangeResponse};
use bytes::Bytes;
use tokio::time::sleep;

use super::has_text;
use crate::clients::held::Held;
use crate::clients::{Clients, Shared, findings};
use crate::machine::clock::seconds_between;
use crate::setup::pick;
use crate::trace;

/// The lease clients keep creating these keys, and their leases delete them.
const PREFIX: &str = "lease/";
const PREFIX_END: &str = "lease0";

const PAGE_KEYS_MAX: usize = 3;
const PAUSES_MAX_S: [f64; 2] = [1.0, 6.0];
const RECONNECT_PROBABILITY: f64 = 0.2;

/// The client starts a new list after this many failed requests.
const FAILURES_MAX: usize = 20;

pub fn start(clients: &Clients) {
    drop(clients.process.spawn(run(clients.shared.clone())));
}

async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let _ended = list(&shared).await;
        sleep(seconds_between(0.0, pick(&PAUSES_MAX_S))).await;
    }
}

async fn list(shared: &Shared) -> Result<()> {
    let (key, range_end) = (PREFIX.into(), PREFIX_END.into());
    let mut request = RangeRequest { key, range_end, ..RangeRequest::default() };
    let mut connection = shared.connect().await;
    let whole: RangeResponse = connection.unary("KV/Range", &request).await?;
    let page_keys = rand::random_range(1..=PAGE_KEYS_MAX);
    (request.revision, request.limit) =
        (whole.header.context("no header")?.revision, page_keys as i64);
    let (held, pause_max_s) = (Held::begin("paged read"), pick(&PAUSES_MAX_S));
    let (mut left, mut failures) = (&whole.kvs[..], 0);
    while !left.is_empty() {
        sleep(seconds_between(0.0, pause_max_s)).await;
        if rand::random_bool(RECONNECT_PROBABILITY) {
            connection = shared.connect().await;
        }
        request.serializable = rand::random();
        let page: RangeResponse = match connection.unary("KV/Range", &request).await {
            Ok(page) => page,
            Err(error) if has_text(&error, api::Error::Compacted.text()) => {
                held.note_use(connection.server);
                return Err(error);
            }
            Err(error) => {
                failures += 1;
                ensure!(failures < FAILURES_MAX, error);
                connection = shared.connect().await;
                continue;
            }
        };
        let (expected, rest) = left.split_at(page_keys.min(left.len()));
        if page.kvs != expected || page.count != left.len() as i64 || page.more == rest.is_empty() {
            findings::report(format!(
                "server {} sent {page:?} for {request:?}, but the keys left were {left:?}",
                connection.server
            ));
        }
        trace::count("client page of a list");
        held.note_use(connection.server);
        let last = expected.last().context("the page is empty")?;
        (request.key, left) = (Bytes::from([&last.key[..], &[0]].concat()), rest);
    }
    Ok(())
}
