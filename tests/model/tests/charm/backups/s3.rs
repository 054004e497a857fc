//! The `s3-credentials` relation, with MinIO on loopback and a provider that is simulated between hooks.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use quorate_tests::Port;
use serde_json::json;

use super::{EVERY_SECOND, all_have, create, saved, shows};
use crate::actions::{confirmed, done};
use crate::common::{APP, Etcd};

const UNIT: &str = "etcd/0";
pub const KEYS: [(&str, &str); 2] =
    [("access-key", "charm-key"), ("secret-key", "charm/secret+key")];

/// The MinIO executable. The error says how to install it.
pub fn minio() -> Result<PathBuf, String> {
    let installed = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("s3/bin/minio");
    let program = std::env::var_os("QUORATE_TEST_MINIO").map_or(installed, PathBuf::from);
    program
        .is_file()
        .then_some(program)
        .ok_or_else(|| "no MinIO: `cargo xtask test --all` installs it".into())
}

/// Covers the relation's lifecycle, from the bucket request to its removal.
pub fn backups_go_to_a_related_bucket() {
    let etcd = Etcd::healthy(76, 1);
    let (port, root) = (Port::claim(), etcd.model.root(UNIT).unwrap());
    let began = etcd.agent(UNIT).unwrap()["began_s"].clone();
    let endpoint = serve(&etcd, &port);
    etcd.model.set_config(APP, &[EVERY_SECOND]).unwrap();
    etcd.model.deploy_consumer("integrator", 1).unwrap();
    let relation = etcd.model.relate("integrator:s3", "etcd:s3-credentials").unwrap();
    shows(&etcd, "waiting", "waiting for access-key");
    let bucket = etcd.model.databag("etcd:s3-credentials", APP)["bucket"].clone();
    let tell =
        |values: &[(&str, &str)]| etcd.model.write_databag(relation, "integrator", values).unwrap();
    tell(&[("endpoint", &endpoint), ("bucket", &bucket), ("path", "/prod")]);
    tell(&[KEYS[0], ("secret-key", "mistyped")]);
    etcd.allow_update_status();
    shows(&etcd, "blocked", "; backups are failing: ");
    tell(&KEYS);
    etcd.becomes_healthy();
    assert_eq!(etcd.agent(UNIT).unwrap()["began_s"], began, "the member was restarted");
    let keys = root.join("etc/quorate/etcd-0/backup/backup.env");
    assert_eq!(fs::metadata(&keys).unwrap().permissions().mode() & 0o777, 0o600);

    let wanted = saved(&etcd, etcd.store().put("key", "wanted"));
    etcd.store().put("key", "mistake");
    create(&etcd, UNIT);
    let more = done(&etcd, UNIT, "create-backup", json!({ "incremental": true }));
    assert_eq!(more.results["kind"], "incremental");
    assert!(root.join("minio/etcd-backups/prod").is_dir());
    confirmed(&etcd, UNIT, "restore", json!({ "time": wanted["time"] }));
    all_have(&etcd, "wanted");

    etcd.model.remove_relation(relation).unwrap();
    etcd.settle("the keys are gone", |_| {
        fs::read_to_string(&keys).is_ok_and(|text| !text.contains("AWS_"))
    });
    let listed = done(&etcd, UNIT, "list-backups", json!({}));
    assert!(listed.results["output"].contains("/var/backups/quorate-etcd-0"), "{listed:?}");
    etcd.becomes_healthy();
}

/// Runs MinIO as a service on the unit's machine, so that it stops with the model, and returns its URL.
pub fn serve(etcd: &Etcd, port: &Port) -> String {
    let root = etcd.model.root(UNIT).unwrap();
    let address =
        port.address().replace("127.0.0.1", &etcd.model.address(UNIT).unwrap().to_string());
    fs::create_dir_all(root.join("minio/etcd-backups")).unwrap();
    let (home, program, [(_, user), (_, password)]) = (root.display(), minio().unwrap(), KEYS);
    let unit_file = format!(
        "[Service]\n\
         Environment=HOME={home} MINIO_ROOT_USER={user} MINIO_ROOT_PASSWORD={password}\n\
         Environment=MINIO_BROWSER=off MINIO_UPDATE=off MINIO_CI_CD=on\n\
         ExecStart={} server --quiet --address {address} {home}/minio\n",
        program.display()
    );
    fs::write(root.join("etc/systemd/system/minio.service"), unit_file).unwrap();
    for words in [&["daemon-reload"][..], &["start", "minio.service"]] {
        assert_eq!(etcd.model.systemctl(UNIT, words).unwrap().0, 0);
    }
    etcd.eventually("MinIO listens", || std::net::TcpStream::connect(&address).ok());
    format!("http://{address}")
}
