//! Scheduled backups and their status messages.

use std::path::Path;

use serde_json::json;

use super::{EVERY_SECOND, create, saved, shows, with_directory};
use crate::actions::{confirmed, done, failed};
use crate::common::{APP, Etcdctl, unpacked};

/// With characters that an environment file has to quote.
const ROOT: &str = "root:a \"b\" $c:d";

/// Scheduled backups work with mandatory client certificates, and after authentication is enabled.
pub fn backups_with_tls_and_authentication() {
    let directory = tempfile::tempdir().unwrap();
    let config = [
        ("tls", "true"),
        ("client-cert-auth", "true"),
        ("extra-args", "--bcrypt-cost=4"),
        EVERY_SECOND,
    ];
    let etcd = with_directory(75, 2, &directory, &config);
    let archive = done(&etcd, "etcd/0", "package-client-credentials", json!({})).results;
    let client = Etcdctl::new(&archive["endpoints"], Some(unpacked(Path::new(&archive["path"]))));
    let run = |words: &[&str]| {
        let words = [&["--command-timeout=60s"], words].concat();
        etcd.eventually("etcdctl is answered", || client.run(&words).ok())
    };
    let put = |value| {
        let answer = run(&["--user", ROOT, "put", "key", value, "-w", "json"]);
        serde_json::from_str::<serde_json::Value>(&answer).unwrap()["header"]["revision"]
            .as_i64()
            .unwrap()
    };
    saved(&etcd, 1);
    run(&["user", "add", ROOT]);
    run(&["auth", "enable"]);
    etcd.allow_update_status();
    shows(&etcd, "blocked", "set option backup-user");
    assert!(failed(&etcd, "etcd/0", "create-backup", json!({})).message.contains("backup-user"));
    etcd.model.set_config(APP, &[("backup-user", ROOT)]).unwrap();
    etcd.becomes_healthy();
    create(&etcd, "etcd/1");
    let revision = put("wanted");
    saved(&etcd, put("mistake"));

    confirmed(&etcd, "etcd/0", "restore", json!({ "revision": revision }));
    etcd.becomes_healthy();
    assert_eq!(run(&["--user", ROOT, "get", "--print-value-only", "key"]), "wanted\n");
    assert!(client.run(&["get", "key"]).is_err(), "authentication is restored too");
    saved(&etcd, put("the schedule goes on"));
    assert!(!etcd.model.log().concat().contains("$c:d"), "the password is in the log");
}
