//! Data directories and backups that the releases wrote. `tests/stored/README.md` describes the samples.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use quorate_tests::{
    Client, Cluster, ClusterConfig, Member, MemberFlags, Server, Suite, WebRequest, eventually,
    eventually_within, fetch, pb,
};
use serde_json::Value;

use super::{RELEASES, output, quoratectl, restore_into, stored_file};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// It has neither v2 keys nor backups.
const FIRST_RELEASE: &str = "0.1";
/// It cannot read compressed backups.
const SECOND_RELEASE: &str = "0.2";
/// Their samples have no limits.
const BEFORE_LIMITS: [&str; 4] = ["0.1", "0.2", "0.3", "0.4"];

/// One sample of one release.
#[derive(Clone, Copy)]
struct Sample {
    release: &'static str,
    name: &'static str,
}

pub fn add(suite: &mut Suite) {
    for release in RELEASES {
        let label = release.replace('.', "_");
        for name in ["one", "three", "killed"] {
            let sample = Sample { release, name };
            let name = format!("data_of_release_{label}_opens_intact_{name}");
            suite.on_ours(&name, None, move |ours| open_whole(ours, sample));
        }
        if release != FIRST_RELEASE {
            let sample = Sample { release, name: "backups" };
            let name = format!("backups_of_release_{label}_restore_whole");
            suite.on_ours(&name, None, move |ours| restore_whole(ours, sample));
        }
    }
}

/// The first start converts the database. The members are killed as soon as they are checked.
async fn open_whole(server: Server, sample: Sample) {
    let place = tempfile::tempdir().unwrap();
    let mut members = members_of(&server, sample, place.path());
    for start in 1..=2 {
        eprintln!("start {start} of 2");
        members.iter_mut().for_each(Member::start);
        let clients = check_members(&members, sample).await;
        if sample.has_limits() {
            check_limits(&server, &members[0]);
        }
        if start == 2 {
            clients[0].put(put("next")).await.unwrap();
            if sample.has_users() {
                check_permissions(&members[0]).await;
            }
        }
        members.iter_mut().for_each(Member::kill);
    }
}

/// A full backup and two incremental ones.
async fn restore_whole(server: Server, sample: Sample) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let store = sample.unpack(cluster.directory());
    let member = &mut cluster.members[0];
    let tool = || quoratectl(&server);
    output(tool().args(["backup", "verify", "--from"]).arg(&store));
    restore_into(member, tool().args(["backup", "restore", "--from"]).arg(&store)).await;
    check_keys(&member.client(), &sample.keys()).await;

    // The store takes further backups, in the format that the release can read.
    for flags in [&[][..], &["--incremental"]] {
        let mut create = tool();
        create.args(["--command-timeout=60s", "--endpoints", &member.client_url()]);
        output(create.args(["backup", "create", "--to"]).arg(&store).args(flags));
    }
    output(tool().args(["backup", "verify", "--from"]).arg(&store));
    let within = |path: PathBuf| fs::read_dir(path).unwrap().map(|it| it.unwrap().path());
    let files: Vec<PathBuf> = within(store).flat_map(within).collect();
    let compressed = files.iter().filter(|it| it.extension().unwrap() == "zst").count();
    let expected = if sample.release == SECOND_RELEASE { 0 } else { 5 };
    assert_eq!((files.len(), compressed), (10, expected), "{files:#?}");
}

/// The sample's members, not started. They get free ports instead of the recorded ones, so three members need
/// self-healing mode to find each other at their new peer URLs.
fn members_of(server: &Server, sample: Sample, place: &Path) -> Vec<Member> {
    let unpacked = sample.unpack(place);
    let names = if sample.name == "three" { &["m0", "m1", "m2"][..] } else { &["m0"] };
    let mut flags = MemberFlags {
        initial_cluster: String::new(),
        state: "new",
        token: "t34790".to_owned(),
        extra: vec!["--log-level=info".to_owned()],
    };
    let witness = unpacked.join("witness");
    flags.extra.extend(witness.exists().then(|| format!("--witness=file:{}", witness.display())));
    let new = |name: &&str| Member::new(server, name, &place.join(name), flags.clone());
    let mut members: Vec<Member> = names.iter().map(new).collect();
    let listed: Vec<String> =
        members.iter().map(|member| format!("{}={}", member.name(), member.peer_url())).collect();
    for member in &mut members {
        fs::rename(unpacked.join(member.name()), member.data_dir()).unwrap();
        member.flags_mut().initial_cluster = listed.join(",");
        if names.len() > 1 {
            member.start_as("boot");
        }
    }
    members
}

/// Compares each member with all that the release recorded. Returns a client of each that may access every key.
async fn check_members(members: &[Member], sample: Sample) -> Vec<Client> {
    let keys = sample.keys();
    let (mut clients, mut hashes) = (Vec::new(), Vec::new());
    for member in members {
        let client = root_client(member, sample).await;
        check_keys(&client, &keys).await;
        if sample.has_v2_keys() {
            let tree = v2_keys_of(member, sample).await;
            assert_eq!(tree, sample.json("v2.json"), "v2 keys of {}", member.name());
        }
        hashes.push(client.hash_kv(pb::HashKvRequest { revision: 0 }).await.unwrap());
        clients.push(client);
    }
    assert!(hashes.iter().all(|it| it.hash == hashes[0].hash), "HashKV differs: {hashes:?}");
    if sample.has_hashes() {
        for (index, response) in hashes.iter().enumerate() {
            check_hash(response, &sample.json("hashkv.json")[index]["HashKV"]);
        }
    }
    clients
}

async fn root_client(member: &Member, sample: Sample) -> Client {
    let client = member.client();
    if !sample.has_users() {
        return client;
    }
    let login = async || client.logged_in("root", "rootpw").await.ok();
    eventually_within(WAIT_TIMEOUT, "root logs in", login).await
}

/// Checks the keys, and that the lease of each leased key is alive and holds the key.
async fn check_keys(client: &Client, expected: &[pb::KeyValue]) {
    let all = pb::RangeRequest { key: "\0".into(), range_end: "\0".into(), ..Default::default() };
    let read = async || client.range(all.clone()).await.ok();
    let found = eventually_within(WAIT_TIMEOUT, "the member serves its keys", read).await.kvs;
    for (found, expected) in found.iter().zip(expected) {
        assert_eq!(found, expected);
    }
    assert_eq!(found.len(), expected.len(), "the number of keys");
    for leased in expected.iter().filter(|kv| kv.lease != 0) {
        let request = pb::LeaseTimeToLiveRequest { id: leased.lease, keys: true };
        let read = async || client.lease_time_to_live(request.clone()).await.ok();
        let lease = eventually("the leader reports the lease", read).await;
        assert!(lease.ttl > 0 && lease.keys.contains(&leased.key), "{lease:?}");
    }
}

/// The member has also kept its identity and its revisions.
fn check_hash(response: &pb::HashKvResponse, recorded: &Value) {
    let header = response.header.as_ref().unwrap();
    assert_eq!(recorded["header"]["cluster_id"], header.cluster_id);
    assert_eq!(recorded["header"]["member_id"], header.member_id);
    assert_eq!(recorded["header"]["revision"], header.revision);
    assert_eq!(recorded["compact_revision"], response.compact_revision);
    assert_eq!(recorded["hash"], response.hash);
}

/// Authentication is still on, and `ann` may write only below `k/`.
async fn check_permissions(member: &Member) {
    let anonymous = member.client();
    let refusal = anonymous.put(put("k/ann")).await.unwrap_err();
    assert_eq!(refusal.message(), "etcdserver: user name is empty");
    let ann = anonymous.logged_in("ann", "annpw").await.unwrap();
    ann.put(put("k/ann")).await.unwrap();
    assert_eq!(ann.put(put("other")).await.unwrap_err().message(), "etcdserver: permission denied");
}

/// Both limits are in force with their values, and the keys under the prefix are counted.
fn check_limits(server: &Server, member: &Member) {
    let mut list = quoratectl(server);
    list.args(["--endpoints", &member.client_url(), "--user=root:rootpw", "--command-timeout=60s"]);
    let listed = json(&output(list.args(["--write-out=json", "limit", "list"])));
    let mut found = Vec::new();
    for limit in listed["limits"].as_array().unwrap() {
        assert_eq!(limit["report_only"], false, "{limit}");
        for value in limit["values"].as_array().unwrap() {
            assert!(limit["kind"] != "prefix" || value["used"].as_u64() > Some(0), "{limit}");
            let [name, resource] = [&limit["name"], &value["resource"]].map(Value::as_str);
            found.push((name.unwrap(), resource.unwrap(), value["limit"].as_u64().unwrap()));
        }
    }
    let expected =
        [("k/", "bytes", 50_000_000), ("k/", "keys", 100_000), ("ann", "calls_per_s", 5000)];
    assert_eq!(found, expected);
}

/// While v3 authentication is on, the v2 API takes the token of v3's root.
async fn v2_keys_of(member: &Member, sample: Sample) -> Value {
    let address = member.client_address();
    let mut tree = WebRequest::get(&address, "/v2/keys/?recursive=true&sorted=true");
    if sample.has_users() {
        let mut login = WebRequest::get(&address, "/v3/auth/authenticate");
        login.body = r#"{"name":"root","password":"rootpw"}"#.into();
        let login = json(&fetch(login.method(http::Method::POST)).await.unwrap().body);
        tree = tree.header("authorization", login["token"].as_str().unwrap());
    }
    json(&fetch(tree).await.unwrap().body)
}

impl Sample {
    fn has_users(self) -> bool {
        self.name == "one" || (self.name == "three" && self.release == FIRST_RELEASE)
    }

    fn has_limits(self) -> bool {
        self.name == "one" && !BEFORE_LIMITS.contains(&self.release)
    }

    fn has_v2_keys(self) -> bool {
        self.name != "killed" && self.release != FIRST_RELEASE
    }

    fn has_hashes(self) -> bool {
        self.name != "killed" && self.release == FIRST_RELEASE
    }

    /// Unpacks the archive in `place` and returns its top directory.
    fn unpack(self, place: &Path) -> PathBuf {
        let mut tar = Command::new("tar");
        output(tar.args(["--no-same-owner", "-xf"]).arg(self.file("tar.gz")).current_dir(place));
        place.join(self.name)
    }

    /// The keys that the release served.
    fn keys(self) -> Vec<pb::KeyValue> {
        let recorded = json(&output(Command::new("zcat").arg(self.file("kvs.json.gz"))));
        recorded.as_array().unwrap().iter().map(key_value).collect()
    }

    fn json(self, ending: &str) -> Value {
        json(&fs::read_to_string(self.file(ending)).unwrap())
    }

    fn file(self, ending: &str) -> PathBuf {
        stored_file(self.release, &format!("{}.{ending}", self.name))
    }
}

/// Parses etcdctl's JSON, which omits empty and zero fields.
fn key_value(recorded: &Value) -> pb::KeyValue {
    let bytes = |field: &str| STANDARD.decode(recorded[field].as_str().unwrap_or("")).unwrap();
    let number = |field: &str| recorded[field].as_i64().unwrap_or(0);
    pb::KeyValue {
        key: bytes("key").into(),
        create_revision: number("create_revision"),
        mod_revision: number("mod_revision"),
        version: number("version"),
        value: bytes("value").into(),
        lease: number("lease"),
    }
}

fn put(key: &'static str) -> pb::PutRequest {
    pb::PutRequest { key: key.into(), ..Default::default() }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}
