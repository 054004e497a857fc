//! Compares the keys of a backup with those of the cluster, and decides which to write.

use std::collections::{BTreeSet, HashMap};

use api::etcdserverpb::{LeaseTimeToLiveRequest, RangeRequest};
use api::mvccpb::KeyValue;
use backup::progress;
use client::CallError;
use futures::future::try_join_all;

use super::backup_keys::BackupKeys;
use super::flags::{ExpiredLeases, Options};
use super::key_list::KeyList;
use crate::model::failure::Failure;
use crate::session::Session;

/// Keys are read one per request: the backup is not in key order, and the size of a range's values is unknown.
const READS_IN_FLIGHT_MAX: usize = 64;

/// The differences between backup and cluster. Each key of the backup is in one of the lists, or counted in `same`.
pub struct Plan {
    /// For each of [`BackupKeys::pairs`]: `None` to leave the key alone, or the `mod_revision` that it must still have
    /// when it is written, which is 0 for a missing key.
    pub guards: Vec<Option<i64>>,
    /// Keys that are created.
    pub missing: KeyList,
    /// Keys with another value in the cluster, which are written only with `--overwrite`.
    pub changed: KeyList,
    /// Keys that would be written if their lease still existed.
    pub expired: KeyList,
    /// The number of keys with the same value in the cluster, whatever their lease.
    pub same: u64,
    /// The number of keys that the backup does not have. Approximate while clients create or delete keys.
    pub only_in_cluster: u64,
    /// The number of keys that are written although their lease has expired.
    pub revived: u64,
    /// Whether the cluster has each lease that a key of the backup refers to.
    lease_exists: HashMap<i64, bool>,
}

impl Plan {
    /// Reads every key of the backup from the cluster, which has `cluster_key_count` keys under the prefix.
    pub async fn make(
        session: &Session,
        keys: &BackupKeys<'_>,
        options: &Options,
        cluster_key_count: u64,
    ) -> Result<Self, Failure> {
        let mut plan = Self::new(options.list_limit, cluster_key_count);
        let (mut pairs, bar) = (keys.pairs()?, progress::things(keys.count(), "keys compared"));
        loop {
            let chunk = pairs.by_ref().take(READS_IN_FLIGHT_MAX).collect::<Result<Vec<_>, _>>()?;
            if chunk.is_empty() {
                bar.finish_and_clear();
                return Ok(plan);
            }
            plan.look_up_leases(session, &chunk).await?;
            let current = match cluster_key_count {
                0 => vec![None; chunk.len()],
                _ => try_join_all(chunk.iter().map(|pair| read(session, pair))).await?,
            };
            for (pair, current) in chunk.iter().zip(current) {
                let guard = plan.classify(pair, current.as_ref(), options);
                plan.guards.push(guard);
            }
            bar.inc(chunk.len() as u64);
        }
    }

    /// The number of keys to write.
    pub fn write_count(&self) -> u64 {
        self.guards.iter().flatten().count() as u64
    }

    /// Whether the cluster lacked this lease when the plan was made. False for 0, which means no lease.
    pub fn has_expired_lease(&self, id: i64) -> bool {
        self.lease_exists.get(&id) == Some(&false)
    }

    fn new(list_limit: usize, cluster_key_count: u64) -> Self {
        Self {
            guards: Vec::new(),
            missing: KeyList::new(list_limit),
            changed: KeyList::new(list_limit),
            expired: KeyList::new(list_limit),
            same: 0,
            only_in_cluster: cluster_key_count,
            revived: 0,
            lease_exists: HashMap::new(),
        }
    }

    async fn look_up_leases(
        &mut self,
        session: &Session,
        pairs: &[KeyValue],
    ) -> Result<(), CallError> {
        let is_new = |id: &i64| *id != 0 && !self.lease_exists.contains_key(id);
        let ids: BTreeSet<i64> = pairs.iter().map(|pair| pair.lease).filter(is_new).collect();
        let found = try_join_all(ids.into_iter().map(async |id| {
            let answer = session.ask(&LeaseTimeToLiveRequest { id, keys: false }).await;
            answer.map(|answer| (id, answer.message.ttl >= 0))
        }));
        self.lease_exists.extend(found.await?);
        Ok(())
    }

    /// Counts one key of the backup, and returns its element of `guards`.
    fn classify(
        &mut self,
        pair: &KeyValue,
        current: Option<&KeyValue>,
        options: &Options,
    ) -> Option<i64> {
        self.only_in_cluster = self.only_in_cluster.saturating_sub(current.is_some().into());
        if current.is_some_and(|current| current.value == pair.value) {
            self.same += 1;
            return None;
        } else if current.is_some() && !options.may_overwrite {
            self.changed.add(&pair.key);
            return None;
        }
        let is_expired = self.has_expired_lease(pair.lease);
        if is_expired && options.expired_leases == ExpiredLeases::Skip {
            self.expired.add(&pair.key);
            return None;
        }
        self.revived += u64::from(is_expired);
        let list = if current.is_some() { &mut self.changed } else { &mut self.missing };
        list.add(&pair.key);
        Some(current.map_or(0, |current| current.mod_revision))
    }
}

async fn read(session: &Session, pair: &KeyValue) -> Result<Option<KeyValue>, CallError> {
    let request = RangeRequest { key: pair.key.clone(), ..RangeRequest::default() };
    Ok(session.ask(&request).await?.message.kvs.pop())
}
