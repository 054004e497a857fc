//! Options `auth` and `system-users`.

use std::path::Path;

use http::Method;
use model::Version;
use quorate_tests::{WebRequest, fetch};
use serde_json::{Value, json};

use super::{
    assert_refused, becomes_enabled, deployed, done, generated_root, is_enabled, restarts, shows,
    users,
};
use crate::actions::confirmed;
use crate::common::{APP, Etcd, Etcdctl, SteadyWrites, unpacked, with_files};

const ANONYMOUS: &str = "user name is empty";

/// With characters that a shell or JSON has to quote.
const PASSWORD: &str = "a \"b\" $c:d";

/// Authentication is enabled and disabled under TLS while an application on `db` writes.
pub fn related_applications_keep_working(juju: Version) {
    let directory = tempfile::tempdir().unwrap();
    let backups =
        [("backup-directory", directory.path().to_str().unwrap()), ("backup-full-every", "0")];
    let etcd = deployed(91, 2, juju, &[("tls", "true"), backups[0], backups[1]]);
    let relations =
        [("app", "db"), ("root", "client"), ("edge", "proxy")].map(|(app, endpoint)| {
            etcd.model.deploy_consumer(app, 1).unwrap();
            etcd.model.relate(&format!("{app}:etcd"), &format!("etcd:{endpoint}")).unwrap()
        });
    etcd.becomes_healthy();
    let early = done(&etcd, "etcd/0", "create-backup", json!({}))["backup-id"].clone();
    let app = Etcdctl::of_relation(&etcd, "etcd:db", "etcd/0");
    let anonymous = app.without_certificate();

    let secret = etcd.model.add_secret(&[("root", PASSWORD)]).unwrap();
    let before = restarts(&etcd);
    etcd.model.set_config(APP, &[("auth", "true"), ("system-users", &secret)]).unwrap();
    shows(&etcd, "blocked", "option system-users: cannot read the secret");
    assert_eq!(
        (restarts(&etcd), is_enabled(&etcd)),
        (before, false),
        "a bad option changes nothing"
    );

    let writes = SteadyWrites::start(&etcd);
    etcd.model.grant_secret(&secret, APP).unwrap();
    etcd.allow_update_status();
    becomes_enabled(&etcd);
    writes.end();
    assert_refused(&anonymous, &["get", "key"], ANONYMOUS);
    let root = format!("root:{PASSWORD}");
    anonymous.run(&["--user", &root, "put", "key", "value"]).unwrap();
    assert_eq!(generated_root(&etcd), None);
    let members = etcd.model.databag("etcd:db", "etcd/0")["connection_string"].clone();
    let related = ["etcd:client", "etcd:proxy"].map(|endpoint| {
        let bag = etcd.model.databag(endpoint, "etcd/1");
        Etcdctl::new(
            &members,
            Some(with_files(&bag["client_ca"], &bag["client_cert"], &bag["client_key"])),
        )
    });
    let archive = done(&etcd, "etcd/1", "package-client-credentials", json!({}));
    let operator = Etcdctl::new(&members, Some(unpacked(Path::new(&archive["path"]))));
    for client in related.iter().chain([&operator]) {
        assert_eq!(client.get("key"), "value");
    }
    // Kubernetes compacts by itself.
    app.run(&["compact", "2"]).unwrap();

    etcd.model.update_secret(&secret, &[("root", "second\n")]).unwrap();
    etcd.model.remove_relation(relations[1]).unwrap();
    etcd.model.drain().unwrap();
    anonymous.run(&["--user", "root:second", "get", "key"]).unwrap();
    assert_refused(&anonymous, &["--user", &root, "get", "key"], "authentication failed");
    related[0].run(&["get", "key"]).expect_err("the user is deleted, and its certificate revoked");
    assert!(users(&etcd, "etcd/0")["users"].get("root.client").is_none());

    // The backup is older than authentication, and no hook runs on the Juju leader before the checks.
    let follower = etcd.others(&etcd.juju_leader()).remove(0);
    confirmed(&etcd, &follower, "restore", json!({ "backup-id": early }));
    assert_eq!(users(&etcd, &follower)["enabled"], true);
    becomes_enabled(&etcd);
    app.put("key", "restored");
    anonymous.run(&["--user", "root:second", "get", "key"]).unwrap();
    done(&etcd, &follower, "create-backup", json!({}));

    let writes = SteadyWrites::start(&etcd);
    let before = restarts(&etcd);
    etcd.model.set_config(APP, &[("auth", "false")]).unwrap();
    etcd.settle("both members have restarted", |etcd| restarts(etcd) == before + 2);
    etcd.becomes_healthy();
    writes.end();
    assert_eq!(anonymous.get("key"), "restored");
    let left = users(&etcd, "etcd/0");
    assert_eq!(
        (left["users"].as_object().unwrap().len(), &left["roles"]),
        (1, &json!({})),
        "{left}"
    );
    assert!(!etcd.model.log().concat().contains("$c:d"), "the password is in the log");
}

/// A generated password, scheduled backups, the actions, monitoring and the v2 API.
pub fn without_tls_backups_and_actions_work() {
    let directory = tempfile::tempdir().unwrap();
    let backups = ("backup-directory", directory.path().to_str().unwrap());
    let etcd = deployed(92, 1, Version::V3_6, &[backups, ("backup-incremental-every", "1s")]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    let relation = etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd.model.set_config(APP, &[("auth", "true")]).unwrap();
    shows(&etcd, "blocked", "application app can authenticate only by certificate: set option tls");
    let client = Etcdctl::new(&etcd.client_url("etcd/0"), None);
    client.put("key", "open");
    etcd.model.remove_relation(relation).unwrap();
    becomes_enabled(&etcd);
    assert_eq!(restarts(&etcd), 0);
    assert_refused(&client, &["get", "key"], ANONYMOUS);
    let root = generated_root(&etcd).unwrap();
    client.run(&["--user", &root, "put", "key", "closed"]).unwrap();
    let revision = etcd.agent("etcd/0").unwrap()["revision"].as_i64();
    etcd.eventually("a scheduled backup has the revision", || {
        let listed = done(&etcd, "etcd/0", "list-backups", json!({}));
        let backups: Vec<Value> = serde_json::from_str(&listed["backups"]).unwrap();
        backups.into_iter().find(|backup| backup["revision"].as_i64() >= revision)
    });
    for action in [
        "health",
        "cluster-string",
        "member-list",
        "compact",
        "defrag",
        "alarm-list",
        "alarm-disarm",
        "create-backup",
    ] {
        done(&etcd, "etcd/0", action, json!({}));
    }
    for (path, status) in
        [("/health", 200), ("/readyz", 200), ("/metrics", 200), ("/v2/keys/", 401)]
    {
        assert_eq!(http(&etcd, Method::GET, path, ""), status, "{path}");
    }
    let everywhere = format!("{:?}{:?}", etcd.model.log(), etcd.peer_bag(APP));
    assert!(
        !everywhere.contains(&root["root:".len()..]),
        "the password is in the log or a databag"
    );
    etcd.becomes_healthy();
}

/// Without TLS no certificate proves who a joining member is. A new unit and a unit that lost its data still join.
pub fn without_tls_units_join_with_the_shared_password() {
    let etcd = deployed(95, 1, Version::V3_6, &[("auth", "true")]);
    becomes_enabled(&etcd);
    etcd.model.add_units(APP, 2, &[]).unwrap();
    etcd.becomes_healthy();

    etcd.model.kill_machine("etcd/2").unwrap();
    std::fs::remove_dir_all(etcd.data_dir("etcd/2").join("member")).unwrap();
    etcd.model.start_machine("etcd/2").unwrap();
    etcd.allow_update_status();
    etcd.becomes_healthy();
    assert_eq!(restarts(&etcd), 0);

    let file = etcd.model.root("etcd/2").unwrap().join("etc/quorate/etcd-2/join-password");
    let password = std::fs::read_to_string(file).unwrap();
    assert!(!format!("{:?}{:?}", etcd.model.log(), etcd.peer_bag(APP)).contains(&password));
}

/// The option neither changes an operator's password nor disables an operator's authentication, and it reports the v2
/// guest.
pub fn authentication_enabled_by_hand_stays() {
    let etcd = deployed(93, 1, Version::V4_0, &[("backup-full-every", "0")]);
    etcd.becomes_healthy();
    assert_eq!(
        http(&etcd, Method::PUT, "/v2/auth/users/root", r#"{"user":"root","password":"v2"}"#),
        201
    );
    let guest = r#"{"role":"guest","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}"#;
    assert_eq!(http(&etcd, Method::PUT, "/v2/auth/roles/guest", guest), 201);
    assert_eq!(http(&etcd, Method::PUT, "/v2/auth/enable", ""), 200);
    let client = Etcdctl::new(&etcd.client_url("etcd/0"), None);
    client.run(&["user", "add", "root:mine"]).unwrap();
    client.run(&["user", "grant-role", "root", "root"]).unwrap();
    assert_eq!(http(&etcd, Method::POST, "/v3/auth/enable", "{}"), 200);
    let before = users(&etcd, "etcd/0");
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    assert_eq!(users(&etcd, "etcd/0"), before);
    etcd.model.set_config(APP, &[("auth", "true")]).unwrap();
    shows(&etcd, "active", "v2 keys are open without credentials");
    assert_eq!(generated_root(&etcd), None);
    etcd.model.set_config(APP, &[("auth", "false")]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(users(&etcd, "etcd/0"), before);
    client.run(&["--user", "root:mine", "get", "key"]).unwrap();
}

/// Restores a snapshot from before authentication, and then recovers from quorum loss.
pub fn snapshot_restore_and_rebuild_keep_authentication() {
    let etcd = deployed(95, 2, Version::V3_6, &[]);
    etcd.becomes_healthy();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("snapshot.db");
    let client = Etcdctl::new(&etcd.client_url("etcd/0"), None);
    client.put("key", "saved");
    client.run(&["--command-timeout=60s", "snapshot", "save", file.to_str().unwrap()]).unwrap();
    etcd.model.attach_resource(APP, "snapshot", &file).unwrap();
    etcd.model.set_config(APP, &[("auth", "true")]).unwrap();
    becomes_enabled(&etcd);
    done(&etcd, "etcd/0", "pre-refresh-check", json!({}));
    let root = generated_root(&etcd).unwrap();
    let is_protected = || {
        assert_refused(&client, &["get", "key"], ANONYMOUS);
        assert_eq!(client.run(&["--user", &root, "get", "key"]).unwrap(), "key\nsaved\n");
    };
    confirmed(&etcd, "etcd/0", "restore", json!({ "snapshot": true }));
    is_protected();
    etcd.becomes_healthy();
    etcd.model.force_remove_unit("etcd/1").unwrap();
    let confirm = etcd.eventually("the action shows a plan", || {
        let plan = etcd.model.run_action("etcd/0", "rebuild-cluster", &json!({})).unwrap();
        plan.results.get("confirm").cloned()
    });
    done(&etcd, "etcd/0", "rebuild-cluster", json!({ "confirm": confirm }));
    is_protected();
    etcd.allow_update_status();
    etcd.becomes_healthy();
}

/// The status of a plain HTTP request to the first unit.
fn http(etcd: &Etcd, method: Method, path: &str, body: &str) -> u16 {
    let address = format!("{}:2379", etcd.model.address("etcd/0").unwrap());
    let mut request = WebRequest::get(&address, path).method(method);
    request.body = body.to_owned().into();
    if path == "/v3/auth/enable" {
        // v2's root:v2
        request.headers.push(("authorization", "Basic cm9vdDp2Mg==".to_owned()));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(fetch(request)).unwrap().status.into()
}
