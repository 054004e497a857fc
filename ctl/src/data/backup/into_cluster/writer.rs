//! Writes the keys of a plan in conditional transactions.
//!
//! A transaction that is rejected has no effect, so it is split in half until the key at fault is alone. That also
//! finds the server's limits, which no RPC reports.

use std::collections::{BTreeSet, HashSet};

use api::Error as Known;
use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{Compare, LeaseGrantRequest, PutRequest, RequestOp, TxnRequest};
use api::mvccpb::KeyValue;
use backup::{UNKNOWN_LEASE_TTL_S, progress};
use client::CallError;
use futures::future::try_join_all;

use super::backup_keys::BackupKeys;
use super::flags::{ExpiredLeases, Options};
use super::key_list::KeyList;
use super::plan::Plan;
use crate::data::backup::restore::report_lease;
use crate::model::failure::Failure;
use crate::session::Session;

/// The default of `--max-txn-ops`.
const BATCH_KEYS_MAX: usize = 128;
/// Two thirds of a member's default request size limit.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// What became of the planned writes.
pub struct Outcome {
    /// The number of keys whose write the cluster has acknowledged.
    pub written: u64,
    /// Keys that a client wrote or deleted after the plan was made.
    pub conflicts: KeyList,
    /// Keys whose lease expired after the plan was made.
    pub expired: KeyList,
    /// Keys that exceed the request size limit even alone.
    pub too_large: KeyList,
}

/// Carries out one plan.
pub struct Writer<'a> {
    session: &'a Session,
    keys: &'a BackupKeys<'a>,
    plan: &'a Plan,
    expired_leases: ExpiredLeases,
    outcome: &'a mut Outcome,
    /// Both limits shrink when the server rejects a batch.
    batch_keys_max: usize,
    batch_bytes_max: usize,
    /// Each lease is granted only once, so that a lease which expires again stays expired.
    recreated_leases: HashSet<i64>,
    /// Leases that a write has found missing. Their other keys are not sent.
    lost_leases: HashSet<i64>,
}

/// A put that applies only if the key still has this `mod_revision`.
struct GuardedPut {
    put: PutRequest,
    mod_revision: i64,
}

/// Why a transaction had no effect.
#[derive(Clone, Copy)]
enum Rejection {
    Conflict,
    LeaseNotFound,
    TooLarge,
    TooManyOps,
}

impl Outcome {
    /// The outcome of writing nothing.
    pub fn new(list_limit: usize) -> Self {
        let list = || KeyList::new(list_limit);
        Self { written: 0, conflicts: list(), expired: list(), too_large: list() }
    }
}

impl<'a> Writer<'a> {
    /// A writer that records its progress in `outcome`, which stays valid if the writer fails.
    pub fn new(
        session: &'a Session,
        keys: &'a BackupKeys<'a>,
        plan: &'a Plan,
        options: &Options,
        outcome: &'a mut Outcome,
    ) -> Self {
        Self {
            session,
            keys,
            plan,
            expired_leases: options.expired_leases,
            outcome,
            batch_keys_max: BATCH_KEYS_MAX,
            batch_bytes_max: BATCH_BYTES_MAX,
            recreated_leases: HashSet::new(),
            lost_leases: HashSet::new(),
        }
    }

    /// Writes every planned key. Stops at the first error that is not about a single key; the last transaction may then
    /// have been applied without being counted.
    pub async fn run(mut self) -> Result<(), Failure> {
        let (keys, plan) = (self.keys, self.plan);
        let bar = progress::things(plan.write_count(), "keys written");
        let (mut batch, mut batch_bytes) = (Vec::new(), 0);
        for (pair, guard) in keys.pairs()?.zip(&plan.guards) {
            let (pair, Some(mod_revision)) = (pair?, *guard) else { continue };
            let put = self.guarded(pair, mod_revision);
            if batch.len() >= self.batch_keys_max
                || batch_bytes + put.bytes() > self.batch_bytes_max
            {
                bar.inc(batch.len() as u64);
                self.write(std::mem::take(&mut batch)).await?;
                batch_bytes = 0;
            }
            batch_bytes += put.bytes();
            batch.push(put);
        }
        self.write(batch).await?;
        bar.finish_and_clear();
        Ok(())
    }

    fn guarded(&self, pair: KeyValue, mod_revision: i64) -> GuardedPut {
        let is_detached =
            self.expired_leases == ExpiredLeases::Detach && self.plan.has_expired_lease(pair.lease);
        let lease = if is_detached { 0 } else { pair.lease };
        let put = PutRequest { key: pair.key, value: pair.value, lease, ..PutRequest::default() };
        GuardedPut { put, mod_revision }
    }

    async fn write(&mut self, batch: Vec<GuardedPut>) -> Result<(), CallError> {
        if self.expired_leases == ExpiredLeases::Recreate {
            self.recreate_leases(&batch).await?;
        }
        let mut pieces = vec![batch];
        while let Some(mut piece) = pieces.pop() {
            for lost in piece.extract_if(.., |it| self.lost_leases.contains(&it.put.lease)) {
                self.outcome.expired.add(&lost.put.key);
            }
            if piece.is_empty() {
                continue;
            }
            match (send(self.session, &piece).await?, &piece[..]) {
                (None, _) => self.outcome.written += piece.len() as u64,
                (Some(rejection), [only]) => self.give_up(&only.put, rejection),
                (Some(rejection), _) => {
                    self.lower_limits(&piece, rejection);
                    let second_half = piece.split_off(piece.len() / 2);
                    pieces.extend([second_half, piece]);
                }
            }
        }
        Ok(())
    }

    /// Grants leases just before their first key is written, because their TTL starts with the grant.
    async fn recreate_leases(&mut self, batch: &[GuardedPut]) -> Result<(), CallError> {
        let mut ids: BTreeSet<i64> = batch.iter().map(|it| it.put.lease).collect();
        ids.retain(|id| self.plan.has_expired_lease(*id) && self.recreated_leases.insert(*id));
        let grants = ids.into_iter().map(async |id| {
            let ttl = self.keys.history.lease_ttl_s(id).unwrap_or_else(|| {
                report_lease(id);
                UNKNOWN_LEASE_TTL_S
            });
            match self.session.ask(&LeaseGrantRequest { id, ttl }).await {
                Err(error) if !error.is(&Known::LeaseExist) => Err(error),
                _ => Ok(()),
            }
        });
        try_join_all(grants).await.map(drop)
    }

    fn give_up(&mut self, put: &PutRequest, rejection: Rejection) {
        match rejection {
            Rejection::Conflict => self.outcome.conflicts.add(&put.key),
            Rejection::TooLarge | Rejection::TooManyOps => self.outcome.too_large.add(&put.key),
            Rejection::LeaseNotFound => {
                self.lost_leases.insert(put.lease);
                self.outcome.expired.add(&put.key);
            }
        }
    }

    fn lower_limits(&mut self, rejected: &[GuardedPut], rejection: Rejection) {
        match rejection {
            Rejection::TooManyOps => {
                self.batch_keys_max = self.batch_keys_max.min(rejected.len() / 2);
            }
            Rejection::TooLarge => {
                let bytes: usize = rejected.iter().map(GuardedPut::bytes).sum();
                self.batch_bytes_max = self.batch_bytes_max.min(bytes / 2);
            }
            Rejection::Conflict | Rejection::LeaseNotFound => {}
        }
    }
}

impl GuardedPut {
    /// The payload in a transaction, which holds the key twice.
    fn bytes(&self) -> usize {
        2 * self.put.key.len() + self.put.value.len()
    }

    fn compare(&self) -> Compare {
        Compare {
            result: CompareResult::Equal.into(),
            target: CompareTarget::Mod.into(),
            key: self.put.key.clone(),
            target_union: Some(TargetUnion::ModRevision(self.mod_revision)),
            ..Compare::default()
        }
    }
}

/// Writes all of `puts` and returns `None`, or writes none of them.
async fn send(session: &Session, puts: &[GuardedPut]) -> Result<Option<Rejection>, CallError> {
    let operation =
        |it: &GuardedPut| RequestOp { request: Some(Request::RequestPut(it.put.clone())) };
    let request = TxnRequest {
        compare: puts.iter().map(GuardedPut::compare).collect(),
        success: puts.iter().map(operation).collect(),
        failure: Vec::new(),
    };
    match session.ask(&request).await {
        Ok(answer) => Ok((!answer.message.succeeded).then_some(Rejection::Conflict)),
        Err(error) if error.is(&Known::LeaseNotFound) => Ok(Some(Rejection::LeaseNotFound)),
        Err(error) if error.is(&Known::TooManyOps) => Ok(Some(Rejection::TooManyOps)),
        Err(error) if error.is_too_large() => Ok(Some(Rejection::TooLarge)),
        Err(error) => Err(error),
    }
}
