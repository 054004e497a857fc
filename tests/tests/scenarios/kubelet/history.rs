//! Checks the writer's history: one cluster ID, no revision going backwards, no acknowledged write lost.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use quorate_tests::{History, Operation, Outcome, pb};

/// Prefix of the writer's keys. Each key is written once.
pub(super) const PREFIX: &str = "writer/";

/// Which writes a new cluster must keep from the cluster that it replaces.
#[derive(Clone, Copy, PartialEq)]
pub enum SurvivingWrites {
    /// The writes up to this revision. The new cluster's revisions must be higher than all earlier ones.
    UpTo(i64),
    /// Nothing: all disks were lost. The case may also end without a cluster.
    Nothing,
}

#[derive(Clone, Default)]
pub(super) struct Record {
    /// Completed operations with their cluster IDs, in order of arrival.
    pub answers: Vec<(u64, Operation)>,
    /// One for each new cluster that the case expects.
    pub successions: Vec<SurvivingWrites>,
}

/// An acknowledged write.
pub(super) struct Write<'a> {
    pub cluster: u64,
    pub key: &'a str,
    pub value: &'a str,
    pub revision: i64,
    pub operation: &'a Operation,
}

impl Record {
    pub fn writes(&self) -> impl DoubleEndedIterator<Item = Write<'_>> {
        self.answers.iter().filter_map(|(cluster, operation)| match &operation.outcome {
            Outcome::Written { key, value, revision } => {
                Some(Write { cluster: *cluster, key, value, revision: *revision, operation })
            }
            _ => None,
        })
    }

    /// The longest wait for the next acknowledgement, through any member.
    pub fn longest_gap(&self, since: Instant) -> Option<Duration> {
        let ends = self.writes().map(|write| write.operation.ended).filter(|&end| end > since);
        ends.scan(since, |last, end| Some(end - std::mem::replace(last, end))).max()
    }

    /// Clusters follow one another only as expected, and each is linearizable.
    pub fn check_order(&self) -> Result<(), String> {
        let clusters = self.clusters();
        let distinct: HashSet<_> = clusters.iter().collect();
        if clusters.len() > self.successions.len() + 1 || distinct.len() < clusters.len() {
            return Err(format!("answers came from the clusters {distinct:x?}"));
        }
        for (pair, kept) in clusters.windows(2).zip(&self.successions) {
            let revisions = |id| self.writes().filter(move |w| w.cluster == id).map(|w| w.revision);
            let (last, first) = (revisions(pair[0]).max(), revisions(pair[1]).min());
            if *kept != SurvivingWrites::Nothing && first.is_some() && first <= last {
                return Err(format!("the revision went back from {last:?} to {first:?}"));
            }
        }
        clusters.into_iter().try_for_each(|cluster| self.check_linearizable(cluster))
    }

    /// Checks that the keys stored on a member include every write that must survive.
    pub fn check_stored(&self, cluster: u64, stored: &[pb::KeyValue]) -> Result<(), String> {
        let clusters = self.clusters();
        let last = clusters.iter().position(|&id| id == cluster).unwrap_or(clusters.len());
        if last > self.successions.len() || last + 1 < clusters.len() {
            return Err(format!("it is in cluster {cluster:x}; the writer saw {clusters:x?}"));
        }
        let stored: HashMap<_, _> =
            stored.iter().map(|kv| (&kv.key[..], (&kv.value[..], kv.mod_revision))).collect();
        for Write { cluster, key, value, revision, .. } in self.writes() {
            let first = clusters.iter().position(|&id| id == cluster).unwrap();
            let keeps = |kept: &SurvivingWrites| matches!(kept, SurvivingWrites::UpTo(bound) if revision <= *bound);
            let is_there = stored.get(key.as_bytes()) == Some(&(value.as_bytes(), revision));
            if !is_there && self.successions[first..last].iter().all(keeps) {
                return Err(format!("{key} was acknowledged at revision {revision} and is lost"));
            }
        }
        Ok(())
    }

    fn clusters(&self) -> Vec<u64> {
        let mut clusters: Vec<u64> = self.answers.iter().map(|(cluster, _)| *cluster).collect();
        clusters.dedup();
        clusters
    }

    fn check_linearizable(&self, cluster: u64) -> Result<(), String> {
        let own: HashSet<_> =
            self.writes().filter(|write| write.cluster == cluster).map(|write| write.key).collect();
        // `check_stored` covers the keys of earlier clusters.
        let answers = self.answers.iter().filter(|(id, operation)| match &operation.outcome {
            Outcome::Read { key, .. } if !own.contains(key.as_str()) => false,
            _ => *id == cluster,
        });
        let mut history = History::default();
        history.extend(answers.map(|(_, operation)| operation.clone()));
        history.check().map_err(|violation| format!("not linearizable: {violation}"))
    }
}

/// Tests the checks on histories that each contain one violation.
pub fn test_history() {
    let record = |writes: &[(u64, i64)], successions: &[SurvivingWrites]| {
        let mut now = Instant::now();
        let answer = |&(cluster, revision): &(u64, i64)| {
            now += Duration::from_secs(1);
            let (key, value) = (revision.to_string(), String::new());
            let outcome = Outcome::Written { key, value, revision };
            (cluster, Operation { client: 0, began: now, ended: now, outcome })
        };
        let answers = writes.iter().map(answer).collect();
        Record { answers, successions: successions.to_vec() }
    };
    let stored = [2, 9].map(|revision: i64| pb::KeyValue {
        key: revision.to_string().into(),
        mod_revision: revision,
        ..Default::default()
    });
    let complaint = |writes: &[(u64, i64)], successions: &[SurvivingWrites]| {
        let record = record(writes, successions);
        record.check_order().and(record.check_stored(0xb, &stored)).err()
    };
    assert_eq!(complaint(&[(0xb, 2), (0xb, 9)], &[]), None);
    assert_eq!(complaint(&[(0xa, 2), (0xa, 3), (0xb, 9)], &[SurvivingWrites::UpTo(2)]), None);
    assert_eq!(complaint(&[(0xa, 5), (0xb, 2)], &[SurvivingWrites::Nothing]), None);
    for (complaint, expected) in [
        (complaint(&[(0xb, 2), (0xb, 3)], &[]), "is lost"),
        (complaint(&[(0xa, 3), (0xb, 9)], &[SurvivingWrites::UpTo(3)]), "is lost"),
        (complaint(&[(0xb, 9), (0xb, 2)], &[]), "not linearizable"),
        (complaint(&[(0xa, 9), (0xb, 2)], &[SurvivingWrites::UpTo(9)]), "went back"),
        (complaint(&[(0xa, 2), (0xb, 9)], &[]), "the clusters"),
        (
            complaint(&[(0xa, 2), (0xb, 9), (0xa, 3)], &[SurvivingWrites::Nothing; 2]),
            "the clusters",
        ),
        (complaint(&[(0xa, 2)], &[]), "it is in cluster b"),
    ] {
        assert!(complaint.is_some_and(|text| text.contains(expected)), "{expected}");
    }
}
