//! etcdutl's commands in `quoratectl`, compared with what the member reported before it stopped.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use http::Method;
use quorate_tests::{Cluster, ClusterConfig, Kind, Server, Tmpfs, WebRequest, fetch, noise, pb};
use tokio::process::Command;

use super::contents::{Contents, fill, names};
use super::snapshot::{BIG_BYTES, all, delete, put, refusal, said, save, serves, tool_of, write};

/// Deadline for a member to exit after SIGTERM.
const LIMIT: Duration = Duration::from_secs(30);

/// `quoratectl`, called through a symlink with a given name.
struct Tool(PathBuf);

impl Tool {
    fn named(name: &str, ours: &Server, cluster: &Cluster) -> Self {
        let link = cluster.directory().join(name);
        let built = ours.path.with_file_name("quoratectl").canonicalize();
        symlink(built.expect("quoratectl is built beside the member"), &link).unwrap();
        Self(link)
    }

    async fn says(&self, line: &str) -> String {
        said(&self.0, &line.split(' ').collect::<Vec<_>>()).await
    }

    async fn refuses(&self, line: &str, reason: &str) {
        let text = refusal(&self.0, &line.split(' ').collect::<Vec<_>>()).await;
        assert!(text.contains(reason) && text.lines().count() == 1, "{line}: {text}");
    }
}

fn data_dir(cluster: &Cluster) -> String {
    cluster.members[0].data_dir().display().to_string()
}

async fn stop(cluster: &mut Cluster) {
    cluster.members[0].terminate();
    cluster.members[0].exits_within(LIMIT).await;
}

async fn start(cluster: &mut Cluster) {
    cluster.members[0].start();
    serves(&mut cluster.members[0]).await;
}

async fn compact(cluster: &Cluster, revision: i64) {
    cluster.client().compact(pb::CompactionRequest { revision, physical: true }).await.unwrap();
}

fn database_bytes(data_dir: &str) -> u64 {
    fn bytes(path: &Path) -> u64 {
        match fs::read_dir(path) {
            Ok(entries) => entries.map(|entry| bytes(&entry.unwrap().path())).sum(),
            Err(_) => fs::metadata(path).unwrap().len(),
        }
    }
    bytes(&Path::new(data_dir).join("member/snap"))
}

pub async fn defragmented(ours: Server, server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let (tool, data) = (Tool::named("etcdutl", &ours, &cluster), data_dir(&cluster));
    let (client, url) = (cluster.client(), cluster.members[0].client_url());
    // Random values take disk space. So little of it is compacted that the member does not reclaim it by itself.
    put(&client, "stays", noise(400_000), 0).await;
    put(&client, "goes", noise(4096), 0).await;
    delete(&client, "goes").await;
    let oldest = fill(&client, &url).await + 1;
    compact(&cluster, oldest).await;
    let before = Contents::of(&client, &url, oldest).await;
    let mut hashes = Vec::new();
    for (revision, told) in [(0, before.revision), (oldest + 1, oldest + 1)] {
        let hash = client.hash_kv(pb::HashKvRequest { revision }).await.unwrap().hash;
        hashes.push((revision, format!("{hash}, {told}, {oldest}\n")));
    }
    if server.at_least(3, 7) {
        let get = format!("--endpoints={url} get --from-key a --keys-only -w json");
        assert_eq!(tool.says(&format!("{get} --stream")).await, tool.says(&get).await);
    }
    let file = write(&cluster, "backup.db", &save(&client).await);
    let defrag = format!("defrag --data-dir {data}");
    tool.refuses(&defrag, "in use").await;
    drop(client);
    stop(&mut cluster).await;

    let bytes = database_bytes(&data);
    assert_eq!(tool.says(&defrag).await, "");
    assert!(database_bytes(&data) < bytes, "{} of {bytes} bytes", database_bytes(&data));
    for path in [&data, &file] {
        for (revision, hash) in &hashes {
            assert_eq!(
                &tool.says(&format!("hashkv {path} --rev {revision}")).await,
                hash,
                "{path}"
            );
        }
        tool.refuses(&format!("hashkv {path} --rev 2"), "has been compacted").await;
        tool.refuses(&format!("hashkv {path} --rev 99999"), "future revision").await;
    }
    tool.refuses(&format!("{defrag}/typo"), "is not a data directory").await;
    if server.kind == Kind::Ours {
        tool.refuses(&format!("list-bucket {data}"), "snapshot save").await;
    }
    start(&mut cluster).await;
    before.assert_same(&Contents::of(&cluster.client(), &url, oldest).await);
    assert_eq!(put(&cluster.client(), "next", "1", 0).await, before.revision + 1);
}

pub async fn buckets(ours: Server, reference: Server) {
    let mut etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    let (tool, data) = (Tool::named("etcdutl", &ours, &etcd), data_dir(&etcd));
    etcd.client().lease_grant(pb::LeaseGrantRequest { ttl: 900, id: 0xab }).await.unwrap();
    put(&etcd.client(), "a", "1", 0).await;
    put(&etcd.client(), "b", "2\n", 0).await;
    delete(&etcd.client(), "a").await;
    let url = etcd.members[0].client_url();
    for line in ["role add r", "role grant-permission r write a c", "user add u --no-password"] {
        tool.says(&format!("--endpoints={url} {line}")).await;
    }
    // The Hash response starts with the same fields as the HashKV response.
    let hash: pb::HashKvResponse =
        etcd.client().unary("/etcdserverpb.Maintenance/Hash", pb::Empty {}).await.unwrap();
    stop(&mut etcd).await;

    let database = format!("{data}/member/snap/db");
    let hash = format!("db path: {database}\nHash: {}\n", hash.hash);
    assert_eq!(tool.says(&format!("hash {data}")).await, hash);
    let listed = tool.says(&format!("list-bucket {database}")).await;
    assert!(listed.starts_with("alarm\nauth\n") && listed.ends_with("\nmeta\n"), "{listed}");
    for (words, lines) in [
        (
            "key --limit 2",
            r#"rev={Revision:{Main:4 Sub:0} tombstone:true}, value=[key "a" | val "" | created 0 | mod 0 | ver 0]
rev={Revision:{Main:3 Sub:0} tombstone:false}, value=[key "b" | val "2\n" | created 3 | mod 3 | ver 1]"#,
        ),
        ("lease", "lease ID=00000000000000ab, TTL=900s, remaining TTL=0s"),
        ("authRoles", r#"role="r", keyPermission=[permType:WRITE key:"a" range_end:"c" ]"#),
        ("authUsers", r#"user="u", roles=[], option=no_password:true"#),
        ("auth", r#"key="authRevision", value=4"#),
    ] {
        let printed = tool.says(&format!("iterate-bucket {data} {words} --decode")).await;
        assert_eq!(printed.trim_end(), lines);
    }
    tool.refuses(&format!("iterate-bucket {data} keys"), "does not exist; see list-bucket").await;

    // Defragmenting keeps the buckets' contents and the file's owner, even after a killed run.
    let _only_root_may = chown(&database, Some(4711), Some(4712));
    let owner = || fs::metadata(&database).map(|it| (it.uid(), it.gid(), it.mode())).unwrap();
    let before = owner();
    fs::write(format!("{database}.tmp.quorate"), "half").unwrap();
    let defrag = format!("defrag --data-dir {data}");
    let printed = tool.says(&defrag).await;
    assert_eq!(
        (owner(), names(&Path::new(&data).join("member/snap"))),
        (before, vec!["db".into()])
    );
    assert_eq!(tool.says(&format!("hash {data}")).await, hash);
    assert_eq!(Tool(tool_of(&reference)).says(&defrag).await, printed);

    let cut = &fs::read(&database).unwrap()[..3 << 12];
    fs::write(&database, cut).unwrap();
    tool.refuses(&defrag, "is truncated").await;
    assert!(fs::read(&database).unwrap() == cut);
}

/// Files of 3.6 and 3.7 are those of 3.5 with a storage version: here the tool adds it.
pub async fn newer(ours: Server, reference: Server) {
    let mut etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    let (tool, data) = (Tool::named("etcdutl", &ours, &etcd), data_dir(&etcd));
    put(&etcd.client(), "a", "1", 0).await;
    let before = all(&etcd.client(), 0).await.kvs;
    stop(&mut etcd).await;
    let hash = tool.says(&format!("hashkv {data}")).await;
    for version in ["3.6", "3.7"] {
        tool.says(&format!("migrate --data-dir {data} --target-version {version} --force")).await;
        let (file, made) = (format!("{data}/member/snap/db"), format!("{data}-{version}"));
        let status = tool.says(&format!("snapshot status {file}")).await;
        assert!(status.ends_with(&format!(", {version}.0\n")), "{status}");
        tool.says(&format!(
            "snapshot restore {file} --skip-hash-check --bump-revision 0 --data-dir {made}"
        ))
        .await;
        assert_eq!(tool.says(&format!("hashkv {made}")).await, hash);
    }
    etcd.members[0].run_as(&ours);
    start(&mut etcd).await;
    assert!(all(&etcd.client(), 0).await.kvs == before);
}

pub async fn v2_keys(ours: Server, reference: Server) {
    let has_v2 = !reference.at_least(3, 6);
    let shape =
        if has_v2 { ClusterConfig::of(1).flag("--enable-v2") } else { ClusterConfig::of(1) };
    let mut etcd = Cluster::start(&reference, shape).await;
    let tool = Tool::named("etcdutl", &ours, &etcd);
    let check = format!("check v2store --data-dir {}", data_dir(&etcd));
    put(&etcd.client(), "a", "1", 0).await;
    stop(&mut etcd).await;
    assert!(tool.says(&check).await.starts_with("No custom content found"));
    if has_v2 {
        start(&mut etcd).await;
        let request = WebRequest::get(&etcd.members[0].client_address(), "/v2/keys/a?value=1");
        assert!(fetch(request.method(Method::PUT)).await.unwrap().status.is_success());
        stop(&mut etcd).await;
        tool.refuses(&check, "detected custom content").await;
    }
}

/// Uses etcd's default data directory. `recover` must find the server binary through the symlink too.
pub async fn the_tool_restores_and_recovers_as_etcdctl(ours: Server) {
    let mut cluster = Cluster::start_steady(&ours, ClusterConfig::of(3)).await;
    let (tool, data) = (Tool::named("etcdctl", &ours, &cluster), data_dir(&cluster));
    put(&cluster.client(), "a", "1", 0).await;
    let file = write(&cluster, "backup.db", &save(&cluster.client()).await);
    let status = format!("snapshot status {file} -w table");
    assert_eq!(tool.says(&status).await, Tool(ours.path.clone()).says(&status).await);
    let hash = tool.says(&format!("hashkv {file}")).await;
    let named = ["--name=m", "--initial-cluster=m=http://localhost:2380"];
    for (flags, made) in [(&[][..], "default.etcd"), (&named[..], "m.etcd")] {
        let mut restore = Command::new(&tool.0);
        restore.args(["snapshot", "restore", &file, "--bump-revision=0"]).args(flags);
        restore.current_dir(cluster.directory());
        let output = restore.output().await.unwrap();
        assert!(output.status.success(), "{output:?}");
        let made = cluster.directory().join(made);
        assert_eq!(tool.says(&format!("hashkv {}", made.display())).await, hash);
    }

    cluster.members.iter_mut().for_each(quorate_tests::Member::kill);
    tool.says(&format!("recover --data-dir {data} --yes")).await;
    start(&mut cluster).await;
    put(&cluster.client(), "b", "2", 0).await;
    assert_eq!(all(&cluster.client(), 0).await.kvs.len(), 2);
}

pub async fn the_tool_refuses_to_start_on_a_full_disk(ours: Server) {
    let cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let tool = Tool::named("etcdutl", &ours, &cluster);
    put(&cluster.client(), "a", vec![7; BIG_BYTES], 0).await;
    let saved = save(&cluster.client()).await;
    let place = cluster.directory().join("small");
    fs::create_dir(&place).unwrap();
    let disk = Tmpfs::mount(&place, "size=4m").unwrap();
    fs::create_dir_all(place.join("member/snap")).unwrap();
    let file = write(&cluster, "small/member/snap/db", &saved);
    disk.fill();
    let small = place.display();
    tool.refuses(&format!("snapshot restore {file} --data-dir {small}/new"), "0 MB are free").await;
    tool.refuses(&format!("defrag --data-dir {small}"), "0 MB are free").await;
    assert!(!place.join("new").exists() && fs::read(file).unwrap() == saved);
}
