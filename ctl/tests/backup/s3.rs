//! Backups to MinIO on loopback, over TLS with a CA that the test creates.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_tests::{Port, Process, Server};

use crate::backup::fixture::{Fixture, bound_to_test, until};

const KEY: &str = "test-key";
const SECRET: &str = "test-secret";

/// The binary in `QUORATE_TEST_MINIO`, or the one that `cargo xtask test --all` installs.
fn minio() -> PathBuf {
    let installed = || Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("s3/bin/minio");
    std::env::var_os("QUORATE_TEST_MINIO").map_or_else(installed, PathBuf::from)
}

pub fn missing() -> Option<String> {
    (!minio().is_file()).then(|| "no MinIO; name one in QUORATE_TEST_MINIO".to_owned())
}

async fn serve(fixture: &Fixture, port: &Port) -> Process {
    let mut command = bound_to_test(&minio());
    command.current_dir(fixture.cluster.directory()).env("HOME", fixture.cluster.directory());
    command.envs([("MINIO_ROOT_USER", KEY), ("MINIO_ROOT_PASSWORD", SECRET)]);
    command.envs([("MINIO_BROWSER", "off"), ("MINIO_UPDATE", "off"), ("MINIO_CI_CD", "on")]);
    command.args(["server", "--quiet", "--certs-dir=certs", "--address", &port.address()]);
    let server = Process::start(command.arg(fixture.path("minio")), &fixture.path("minio.log"));
    let lists =
        || fixture.command(0, "backup list --from STORE").output().unwrap().status.success();
    until("the bucket is reachable", lists).await;
    server
}

fn prepare(fixture: &mut Fixture, port: &Port) {
    fs::create_dir_all(fixture.path("minio/bucket")).unwrap();
    fixture.run("tls member s3 127.0.0.1 --dir certs");
    fs::rename(fixture.path("certs/s3.pem"), fixture.path("certs/public.crt")).unwrap();
    fs::rename(fixture.path("certs/s3.key"), fixture.path("certs/private.key")).unwrap();
    fixture.store = "s3://bucket/some/prefix/".to_owned();
    fixture.variables = vec![
        ("AWS_ENDPOINT_URL", port.tls_url()),
        ("AWS_ACCESS_KEY_ID", KEY.to_owned()),
        ("AWS_SECRET_ACCESS_KEY", SECRET.to_owned()),
        ("AWS_CA_BUNDLE", fixture.path("certs/ca.pem").display().to_string()),
    ];
}

pub async fn a_bucket_that_is_away_loses_nothing(server: Server) {
    let (mut fixture, port) = (Fixture::start(&server).await, Port::claim());
    prepare(&mut fixture, &port);
    let bucket = serve(&fixture, &port).await;
    fixture.refuses("backup list --from s3://other", "bucket does not exist");
    fixture.variables.push(("AWS_SECRET_ACCESS_KEY", "wrong".to_owned()));
    fixture.refuses("backup create --to STORE", "signature");
    fixture.variables.pop();
    fixture.variables.push(("AWS_CA_BUNDLE", String::new()));
    fixture.refuses("backup list --from STORE", "certificate");
    fixture.variables.pop();
    fixture.variables.push(("AWS_CA_BUNDLE", "certs/public.crt".to_owned()));
    fixture.back_up("full");
    fixture.variables.pop();
    fixture.put_megabytes();
    let full = fixture.json("backup create --to STORE --keep 1 --compression none");
    assert_eq!(fixture.list(), [full]);

    let runner = fixture.runner(0, "spool", "--retry-for 0s");
    runner.has("stored incremental", fixture.put("a 1")).await;
    drop(bucket);
    runner.has("spooled incremental", fixture.put("a 2")).await;
    drop(runner);
    let runner = fixture.runner(0, "spool", "--retry-for 0s");
    let revision = fixture.put("b 1");
    runner.has("spooled incremental", revision).await;
    drop(runner);

    // Now only the spool has the last writes.
    let state = fixture.state();
    fixture.cluster.members[0].kill();
    let _bucket = serve(&fixture, &port).await;
    fixture.runner(0, "spool", "").has("from the spool", revision).await;
    fixture.run("backup verify --from STORE");
    assert_eq!(fixture.restore("").await.0.state(), state);
}
