//! Backups to MinIO on loopback, over TLS with a CA that the test creates.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_tests::{Port, Server};

use crate::site::{Process, Site, bound_to_test, until};

const KEY: &str = "test-key";
const SECRET: &str = "test-secret";

/// The binary in `QUORATE_TEST_MINIO`, or the one that `cargo xtask test` installs.
fn minio() -> PathBuf {
    let installed = || Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("s3/bin/minio");
    std::env::var_os("QUORATE_TEST_MINIO").map_or_else(installed, PathBuf::from)
}

pub fn missing() -> Option<String> {
    (!minio().is_file()).then(|| "no MinIO; name one in QUORATE_TEST_MINIO".to_owned())
}

async fn serve(site: &Site, port: &Port) -> Process {
    let mut command = bound_to_test(&minio());
    command.current_dir(site.cluster.directory()).env("HOME", site.cluster.directory());
    command.envs([("MINIO_ROOT_USER", KEY), ("MINIO_ROOT_PASSWORD", SECRET)]);
    command.envs([("MINIO_BROWSER", "off"), ("MINIO_UPDATE", "off"), ("MINIO_CI_CD", "on")]);
    command.args(["server", "--quiet", "--certs-dir=certs", "--address", &port.address()]);
    let server = Process::start(command.arg(site.path("minio")), site.path("minio.log"));
    let lists = || site.command(0, "backup list --from STORE").output().unwrap().status.success();
    until("the bucket is reachable", lists).await;
    server
}

fn prepare(site: &mut Site, port: &Port) {
    fs::create_dir_all(site.path("minio/bucket")).unwrap();
    site.run("tls member s3 127.0.0.1 --dir certs");
    fs::rename(site.path("certs/s3.pem"), site.path("certs/public.crt")).unwrap();
    fs::rename(site.path("certs/s3.key"), site.path("certs/private.key")).unwrap();
    site.store = "s3://bucket/some/prefix/".to_owned();
    site.variables = vec![
        ("AWS_ENDPOINT_URL", port.tls_url()),
        ("AWS_ACCESS_KEY_ID", KEY.to_owned()),
        ("AWS_SECRET_ACCESS_KEY", SECRET.to_owned()),
        ("AWS_CA_BUNDLE", site.path("certs/ca.pem").display().to_string()),
    ];
}

pub async fn outage(server: Server) {
    let (mut site, port) = (Site::start(&server).await, Port::claim());
    prepare(&mut site, &port);
    let bucket = serve(&site, &port).await;
    site.refuses("backup list --from s3://other", "bucket does not exist");
    site.variables.push(("AWS_SECRET_ACCESS_KEY", "wrong".to_owned()));
    site.refuses("backup create --to STORE", "signature");
    site.variables.pop();
    site.back_up("full");
    site.put_megabytes();
    let full = site.json("backup create --to STORE --keep 1");
    assert_eq!(site.list(), [full]);

    let runner = site.runner(0, "spool", "");
    runner.has("stored incremental", site.put("a 1")).await;
    drop(bucket);
    runner.has("spooled incremental", site.put("a 2")).await;
    drop(runner);
    let runner = site.runner(0, "spool", "");
    let revision = site.put("b 1");
    runner.has("spooled incremental", revision).await;
    drop(runner);

    // Now only the spool has the last writes.
    let state = site.state();
    site.cluster.members[0].kill();
    let _bucket = serve(&site, &port).await;
    site.runner(0, "spool", "").has("from the spool", revision).await;
    site.run("backup verify --from STORE");
    assert_eq!(site.restore("").await.0.state(), state);
}
