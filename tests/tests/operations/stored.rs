//! Data directories and backups that released versions wrote. They are kept beside the repository,
//! in `../shared/stored`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use quorate_tests::{
    Cluster, ClusterConfig, Member, MemberFlags, Server, Suite, WebRequest, etcdctl,
    eventually_within, fetch,
};
use serde_json::Value;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Its rows have no checksums: a member adds them in the background after its start.
const FIRST_RELEASE: &str = "75c00d7";
const SECOND_RELEASE: &str = "b4fc9ad";

/// One sample of one release.
#[derive(Clone, Copy)]
struct Sample {
    release: &'static str,
    name: &'static str,
}

pub fn cases(suite: &mut Suite) {
    for release in [FIRST_RELEASE, SECOND_RELEASE] {
        for name in ["one", "killed"] {
            let sample = Sample { release, name };
            let name = format!("data_of_release_{release}_opens_intact_{name}");
            suite.on_ours(&name, sample.missing(), move |ours| open_whole(ours, sample));
        }
    }
    let sample = Sample { release: SECOND_RELEASE, name: "backups" };
    let name = format!("backups_of_release_{SECOND_RELEASE}_restore_whole");
    suite.on_ours(&name, sample.missing(), move |ours| restore_whole(ours, sample));
}

/// The member is killed as soon as it serves, and again after a format migration has finished.
async fn open_whole(server: Server, sample: Sample) {
    let place = tempfile::tempdir().unwrap();
    let flags = MemberFlags {
        initial_cluster: "m0=http://127.0.0.1:34791".to_owned(),
        state: "new",
        token: "t34790".to_owned(),
        extra: vec!["--log-level=info".to_owned()],
    };
    let has_v2_keys = sample.release != FIRST_RELEASE && sample.name == "one";
    let mut member = Member::new(&server, "m0", place.path(), flags);
    member.flags_mut().extra.extend(has_v2_keys.then(|| "--enable-v2".to_owned()));
    sample.unpack(2, &member.data_dir());
    for start in 0..3 {
        member.start();
        assert!(sample.keys_of(&member) == sample.keys(), "the keys differ at start {start}");
        if has_v2_keys {
            let expected = json(&fs::read(sample.file("v2.json")).unwrap());
            assert_eq!(v2_keys_of(&member).await, expected, "v2 keys at start {start}");
        }
        if start == 1 && sample.release == FIRST_RELEASE {
            let is_done = async || member.log().contains("\"percent\":100").then_some(());
            eventually_within(WAIT_TIMEOUT, "the end of the migration", is_done).await;
        }
        member.kill();
    }
}

/// A full backup and two incremental ones.
async fn restore_whole(server: Server, sample: Sample) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let store = cluster.directory().join("store");
    sample.unpack(1, &store);
    let member = &mut cluster.members[0];
    let tool = || Command::new(server.path.with_file_name("quoratectl"));
    output(tool().args(["backup", "verify", "--from"]).arg(&store));
    let mut restore = tool();
    restore.args(["backup", "restore", "--from"]).arg(&store);
    restore.arg("--data-dir").arg(member.data_dir()).args(["--name", member.name()]);
    restore.args(["--initial-advertise-peer-urls", &member.peer_url()]);
    let flags = member.flags_mut();
    restore.args(["--initial-cluster", &flags.initial_cluster]);
    output(restore.args(["--initial-cluster-token", &flags.token]));
    member.start();
    assert!(sample.keys_of(member) == sample.keys(), "the keys differ");

    // The store takes further backups, in the format that the release can read.
    for flags in [&[][..], &["--incremental"]] {
        let mut create = tool();
        create.args(["--command-timeout=60s", "--endpoints", &member.client_url()]);
        output(create.args(["backup", "create", "--to"]).arg(&store).args(flags));
    }
    output(tool().args(["backup", "verify", "--from"]).arg(&store));
    let within = |path| std::fs::read_dir(path).unwrap().map(|it| it.unwrap().path());
    let files: Vec<PathBuf> = within(store).flat_map(within).collect();
    assert!(files.len() == 10 && files.iter().all(|it| it.extension().unwrap() != "zst"));
}

impl Sample {
    fn file(self, ending: &str) -> PathBuf {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/stored");
        stored.join(self.release).join(format!("{}.{ending}", self.name))
    }

    /// Why its case cannot run here.
    fn missing(self) -> Option<String> {
        (etcdctl().is_none() || !self.file("tar.gz").is_file())
            .then(|| format!("needs etcdctl and ../shared/stored/{}", self.release))
    }

    /// Unpacks it into a new directory, without the first `levels` of its paths.
    fn unpack(self, levels: usize, directory: &Path) {
        fs::create_dir(directory).unwrap();
        let mut tar = Command::new("tar");
        tar.arg(format!("--strip-components={levels}")).arg("-xf").arg(self.file("tar.gz"));
        output(tar.current_dir(directory));
    }

    /// The keys that the release served.
    fn keys(self) -> Value {
        json(&output(Command::new("zcat").arg(self.file("kvs.json.gz"))))
    }

    /// The keys that a member with this sample's data serves.
    fn keys_of(self, member: &Member) -> Value {
        let mut get = Command::new(etcdctl().unwrap());
        get.args(["--endpoints", &member.client_url()]);
        get.args(["--dial-timeout=60s", "--command-timeout=60s"]);
        get.args((self.name == "one").then_some("--user=root:rootpw"));
        json(&output(get.args(["get", "", "--from-key", "-w", "json"])))["kvs"].take()
    }
}

/// While v3 authentication is on, the v2 API takes the token of v3's root.
async fn v2_keys_of(member: &Member) -> Value {
    let request = |path| WebRequest::get(&member.client_address(), path);
    let mut login = request("/v3/auth/authenticate").method(http::Method::POST);
    login.body = r#"{"name":"root","password":"rootpw"}"#.into();
    let login = json(fetch(login).await.unwrap().body.as_bytes());
    let token = login["token"].as_str().unwrap();
    let tree = request("/v2/keys/?recursive=true&sorted=true").header("authorization", token);
    json(fetch(tree).await.unwrap().body.as_bytes())
}

fn json(text: &[u8]) -> Value {
    serde_json::from_slice(text)
        .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(text)))
}

fn output(command: &mut Command) -> Vec<u8> {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}
