//! Faults in the way that backups reach their location.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, chown};
use std::sync::mpsc::{Receiver, channel};

use model::Version;
use serde_json::json;

use crate::common::{APP, Etcd};

/// The user and group `nobody`.
const NOBODY: u32 = 65_534;

/// Whether the test runs as root, as the charm does.
pub fn root() -> Result<(), String> {
    rustix::process::geteuid()
        .is_root()
        .then_some(())
        .ok_or_else(|| "needs root, to give a directory away".into())
}

/// The schedule writes to a directory that only another user may write to, as `create-backup` does.
pub fn schedule_writes_to_a_directory_of_another_user(juju: Version) {
    let directory = tempfile::tempdir().unwrap();
    std::fs::set_permissions(&directory, PermissionsExt::from_mode(0o700)).unwrap();
    chown(&directory, Some(NOBODY), Some(NOBODY)).unwrap();
    let etcd =
        Etcd::deployed_on(juju, 85, 1, &[("backup-directory", directory.path().to_str().unwrap())]);
    etcd.becomes_healthy();
    etcd.eventually("the schedule has made a backup", || {
        let listed = etcd.model.run_action("etcd/0", "list-backups", &json!({})).unwrap();
        listed.results.get("backups")?.contains("full").then_some(())
    });
}

/// Track 2 of s3-integrator passes its keys in a secret, in a model with a legacy proxy. Requests are signed with those
/// keys and go to the proxy, and Amazon's global endpoint becomes that of the region.
pub fn s3_uses_secret_keys_legacy_proxy_and_region(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 86, 1, &[]);
    let (proxy, requests) = refusing_proxy();
    etcd.model.set_legacy_proxy("HTTP", &proxy);
    etcd.model.set_legacy_proxy("HTTPS", &proxy);
    etcd.model.deploy_consumer("integrator", 1).unwrap();
    let relation = etcd.model.relate("integrator:s3", "etcd:s3-credentials").unwrap();
    etcd.settle("the keys are requested in a secret", |etcd| {
        etcd.model.databag("etcd:s3-credentials", APP).contains_key("requested-secrets")
    });
    let keys = [("access-key", "key-in-secret"), ("secret-key", "hidden")];
    let secret = etcd.model.share_secret("integrator", relation, &keys).unwrap();
    let request_for = |endpoint: &str, host: &str| {
        let values = [
            ("endpoint", endpoint),
            ("bucket", "b"),
            ("region", "eu-west-1"),
            ("secret-extra", &secret),
        ];
        etcd.model.write_databag(relation, "integrator", &values).unwrap();
        etcd.model.drain().unwrap();
        // Only a request to a proxy has the host in its first line.
        let is_for_host =
            |head: &String| head.split(' ').nth(1).is_some_and(|url| url.starts_with(host));
        etcd.eventually(host, || requests.try_iter().find(is_for_host))
    };
    // The proxy is also the endpoint until it is known to be used, so that no request can leave this machine.
    let head = request_for(&proxy, &proxy);
    assert!(
        head.contains("Credential=key-in-secret/") && head.contains("/eu-west-1/s3/"),
        "{head}"
    );
    request_for("http://s3.amazonaws.com", "http://s3.eu-west-1.amazonaws.com/");
    etcd.hooks_never_failed();
}

/// An HTTP proxy that forwards nothing. Returns its URL and the heads of the requests that it gets.
fn refusing_proxy() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            drop(stream.write_all(
                b"HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\nconnection: close\r\n\r\n",
            ));
            if sender.send(head.join("\n")).is_err() {
                return;
            }
        }
    });
    (url, requests)
}
