//! Data directories that the first release wrote. They are kept beside the repository, in `../shared/stored`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use quorate_tests::{Member, MemberFlags, Server, etcdctl, eventually_within};
use serde_json::Value;

const PATIENCE: Duration = Duration::from_secs(60);

fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/stored/75c00d7")
}

/// Why the case cannot run here.
pub fn missing() -> Option<String> {
    (etcdctl().is_none() || !samples().is_dir())
        .then(|| "needs etcdctl and ../shared/stored".to_owned())
}

fn output(command: &mut Command) -> Vec<u8> {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// Killed as soon as it serves, and once more when all rows have their sums.
pub async fn open_whole(server: Server) {
    for (sample, login) in [("one", Some("--user=root:rootpw")), ("killed", None)] {
        let place = tempfile::tempdir().unwrap();
        let flags = MemberFlags {
            initial_cluster: "m0=http://127.0.0.1:34791".to_owned(),
            state: "new",
            token: "t34790".to_owned(),
            extra: vec!["--log-level=info".to_owned()],
        };
        let mut member = Member::new(&server, "m0", place.path(), flags);
        let file = |ending: &str| samples().join(format!("{sample}.{ending}"));
        fs::create_dir(member.data_dir()).unwrap();
        let mut tar = Command::new("tar");
        output(
            tar.args(["--strip-components=2", "-xf"])
                .arg(file("tar.gz"))
                .current_dir(member.data_dir()),
        );
        let expected = output(Command::new("zcat").arg(file("kvs.json.gz")));
        let expected: Value = serde_json::from_slice(&expected).unwrap();
        for start in 0..3 {
            member.start();
            let mut get = Command::new(etcdctl().unwrap());
            get.args([
                "--endpoints",
                &member.client_url(),
                "--dial-timeout=60s",
                "--command-timeout=60s",
            ]);
            let found = output(get.args(login).args(["get", "", "--from-key", "-w", "json"]));
            let found: Value = serde_json::from_slice(&found).unwrap();
            assert!(found["kvs"] == expected, "{sample} differs at start {start}");
            if start == 1 {
                let is_done = async || member.log().contains("\"percent\":100").then_some(());
                eventually_within(PATIENCE, "the end of the migration", is_done).await;
            }
            member.kill();
        }
    }
}
