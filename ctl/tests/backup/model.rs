//! Random writes, compactions, backups, kills and retention. Restores of random points must equal a model.

use std::collections::{BTreeMap, BTreeSet};

use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, fetch, pb};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use crate::backup::fixture::Fixture;

const STEPS: usize = 250;
const KEYS: u32 = 12;
const LEASES: i64 = 4;
/// No lease or v2 key expires during the test.
const TTL_S: i64 = 5000;
/// Restores of each kind, by ID and by revision.
const RESTORES: usize = 3;

/// The data of both APIs.
#[derive(Clone, Debug, Default, PartialEq)]
struct Model {
    revision: i64,
    keys: BTreeMap<String, pb::KeyValue>,
    leases: BTreeSet<i64>,
    /// Maps a path to its value and whether it has a TTL.
    v2: BTreeMap<String, (String, bool)>,
}

struct Run {
    fixture: Fixture,
    random: StdRng,
    model: Model,
    /// The v3 keys at each revision.
    history: BTreeMap<i64, BTreeMap<String, pb::KeyValue>>,
    /// The model at each backup, by ID.
    backups: BTreeMap<String, Model>,
    compacted: i64,
}

pub async fn random_histories_restore_as_the_model_says(server: Server) {
    let seeds = if quorate_tests::extended().is_none() { 0..40 } else { 0..1 };
    for seed in seeds {
        eprintln!("seed {seed}");
        let cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--enable-v2")).await;
        let mut run = Run {
            fixture: Fixture::of(cluster),
            random: StdRng::seed_from_u64(seed),
            model: Model { revision: 1, ..Model::default() },
            history: BTreeMap::from([(1, BTreeMap::new())]),
            backups: BTreeMap::new(),
            compacted: 0,
        };
        run.back_up("", false);
        for step in 0..STEPS {
            run.step(step).await;
        }
        run.back_up("--incremental", false);
        run.check().await;
    }
}

impl Run {
    async fn step(&mut self, step: usize) {
        let number = self.random.random_range(0..KEYS);
        let (key, path) = (format!("k{number}"), format!("/d{}/k{number}", number % 3));
        let lease = self.random.random_range(1..=LEASES);
        let flags = *[
            "--incremental",
            "--incremental",
            "--incremental",
            "--incremental --keep 2",
            "--keep 3",
        ]
        .choose(&mut self.random)
        .unwrap();
        match self.random.random_range(0..100) {
            0..35 => self.put(key, step, lease).await,
            35..45 => self.delete(key).await,
            45..53 => self.grant_or_revoke(lease).await,
            53..75 => self.put_v2(path, step, lease == 1).await,
            75..84 => self.delete_v2(&path).await,
            84..86 => self.compact().await,
            86..96 => self.back_up(flags, false),
            _ => self.back_up(flags, true),
        }
    }

    async fn put(&mut self, key: String, step: usize, lease: i64) {
        let lease = if self.model.leases.contains(&lease) { lease } else { 0 };
        let request = pb::PutRequest {
            key: key.clone().into(),
            value: step.to_string().into(),
            lease,
            ..Default::default()
        };
        self.fixture.cluster.client().put(request.clone()).await.unwrap();
        let revision = self.model.revision + 1;
        let new =
            pb::KeyValue { key: request.key, create_revision: revision, ..Default::default() };
        let pair = self.model.keys.entry(key).or_insert(new);
        (pair.value, pair.lease, pair.mod_revision) = (request.value, lease, revision);
        pair.version += 1;
        self.next_revision();
    }

    async fn delete(&mut self, key: String) {
        let request = pb::DeleteRangeRequest { key: key.clone().into(), ..Default::default() };
        self.fixture.cluster.client().delete_range(request).await.unwrap();
        if self.model.keys.remove(&key).is_some() {
            self.next_revision();
        }
    }

    async fn grant_or_revoke(&mut self, id: i64) {
        let client = self.fixture.cluster.client();
        if self.model.leases.insert(id) {
            client.lease_grant(pb::LeaseGrantRequest { ttl: TTL_S, id }).await.unwrap();
            return;
        }
        client.lease_revoke(pb::LeaseIdRequest { id }).await.unwrap();
        self.model.leases.remove(&id);
        let before = self.model.keys.len();
        self.model.keys.retain(|_, pair| pair.lease != id);
        if self.model.keys.len() < before {
            self.next_revision();
        }
    }

    async fn put_v2(&mut self, path: String, step: usize, has_ttl: bool) {
        let ttl = if has_ttl { format!("&ttl={TTL_S}") } else { String::new() };
        let response =
            v2(&self.fixture, http::Method::PUT, &format!("{path}?value={step}{ttl}")).await;
        assert_eq!(response["action"], "set", "{response}");
        self.model.v2.insert(path, (step.to_string(), has_ttl));
    }

    async fn delete_v2(&mut self, path: &str) {
        let response = v2(&self.fixture, http::Method::DELETE, path).await;
        assert_eq!(response["action"] == "delete", self.model.v2.remove(path).is_some());
    }

    async fn compact(&mut self) {
        let revision = self.model.revision - self.random.random_range(0..12);
        if revision > self.compacted {
            let request = pb::CompactionRequest { revision, physical: true };
            self.fixture.cluster.client().compact(request).await.unwrap();
            self.compacted = revision;
        }
    }

    fn next_revision(&mut self) {
        self.model.revision += 1;
        self.history.insert(self.model.revision, self.model.keys.clone());
    }

    /// A killed backup dies after a random number of changes to the store, and may be complete by then.
    fn back_up(&mut self, flags: &str, is_killed: bool) {
        let (fixture, line) = (&self.fixture, format!("backup create --to STORE {flags}"));
        if is_killed {
            let mut files = fixture.files();
            let mut changes_left = self.random.random_range(1..5);
            fixture.kill_when(&line, || {
                let before = std::mem::replace(&mut files, fixture.files());
                changes_left -= u32::from(before != files);
                changes_left == 0
            });
        } else {
            fixture.run(&line);
        }
        for backup in fixture.list() {
            self.backups.entry(id_of(&backup)).or_insert_with(|| self.model.clone());
        }
    }

    async fn check(&mut self) {
        self.fixture.run("backup verify --from STORE");
        assert_eq!(read(&self.fixture).await, self.model, "the model is wrong");
        let listed = self.fixture.list();
        // A compaction that leaves none of the sampled keys begins a timeline, so name the last one.
        let line = &listed.last().unwrap()["line"];
        assert_eq!(self.restore(&format!("--line {line}")).await, self.model);
        for _ in 0..RESTORES {
            let id = id_of(listed.choose(&mut self.random).unwrap());
            assert_eq!(self.restore(&format!("--id {id}")).await, self.backups[&id], "backup {id}");
        }
        // Only v3 keys have revisions. Each revision between two backups of one chain can be restored.
        let revision_of = |backup: &Value| backup["revision"].as_i64().unwrap();
        let chained = listed.windows(2).filter(|pair| pair[1]["kind"] == "incremental");
        let points: Vec<(i64, &Value)> = chained
            .flat_map(|pair| {
                (revision_of(&pair[0])..=revision_of(&pair[1])).map(|it| (it, &pair[1]["line"]))
            })
            .collect();
        for _ in 0..RESTORES {
            let Some((revision, line)) = points.choose(&mut self.random) else { break };
            let found = self.restore(&format!("--revision {revision} --line {line}")).await;
            assert_eq!((found.revision, &found.keys), (*revision, &self.history[revision]));
            assert!(
                found.keys.values().all(|it| it.lease == 0 || found.leases.contains(&it.lease))
            );
        }
    }

    async fn restore(&self, flags: &str) -> Model {
        let config = ClusterConfig::of(1).flag("--enable-v2");
        let (mut restored, _) = self.fixture.restore_as(config, flags).await;
        restored.cluster.all_ready().await;
        read(&restored).await
    }
}

fn id_of(backup: &Value) -> String {
    backup["id"].as_str().unwrap().to_owned()
}

async fn v2(fixture: &Fixture, method: http::Method, path: &str) -> Value {
    let address = fixture.cluster.members[0].client_address();
    let request = WebRequest::get(&address, &format!("/v2/keys{path}")).method(method);
    serde_json::from_str(&fetch(request).await.unwrap().body).unwrap()
}

async fn read(fixture: &Fixture) -> Model {
    let client = fixture.cluster.client();
    let all = pb::RangeRequest { key: "\0".into(), range_end: "\0".into(), ..Default::default() };
    let range = client.range(all).await.unwrap();
    let keys = range.kvs.into_iter().map(|it| (String::from_utf8_lossy(&it.key).into_owned(), it));
    let leases = client.lease_leases(pb::Empty {}).await.unwrap().leases;
    let tree = v2(fixture, http::Method::GET, "/?recursive=true").await;
    let children = |node: &Value| node["nodes"].as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let leaves = children(&tree["node"]).into_iter().flat_map(|directory| children(&directory));
    Model {
        revision: range.header.unwrap().revision,
        keys: keys.collect(),
        leases: leases.into_iter().map(|lease| lease.id).collect(),
        v2: leaves.map(|it| (text(&it["key"]), (text(&it["value"]), it["ttl"].is_i64()))).collect(),
    }
}
