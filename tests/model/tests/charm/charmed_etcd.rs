//! The guide for moving from charmed-etcd, with a snapshot of a real etcd that has users as that charm creates them.

use std::path::Path;
use std::process::Command;

use model::{Model, Options};
use quorate_tests::{Port, Process, Recipes, Server};
use serde_json::{Value, json};
use tls::make::Pair;

use crate::actions::{done, planned};
use crate::auth::requirer::{authority, pair};
use crate::auth::{assert_refused, shows};
use crate::common::{APP, Etcd, Etcdctl, with_files};

const DENIED: &str = "permission denied";

/// Each application with the prefix that it requests.
const APPLICATIONS: [(&str, &str); 2] = [("myapp", "/myapp/"), ("indexer", "")];

/// The etcd that writes the snapshot.
pub fn server() -> Result<Server, String> {
    Server::references().pop().ok_or_else(|| "no etcd on the PATH".to_owned())
}

pub fn guide_for_charmed_etcd_runs_as_printed() {
    let (mut guide, directory) = (Recipes::of("charmed-etcd"), tempfile::tempdir().unwrap());
    let options = Options { seed: 97, is_parallel: true, ..Options::default() };
    let etcd = Etcd::of(Model::new(options).unwrap());
    etcd.allow_update_status();
    save_snapshot(&etcd, directory.path());
    let mut plan = Value::Null;
    let mut follow = |step: &str| {
        guide.take(step).lines().for_each(|line| run(&etcd, directory.path(), line, &mut plan))
    };
    follow("Deploy");
    follow("Restore");

    for app in ["myapp", "indexer", "other"] {
        etcd.model.deploy_consumer(app, 1).unwrap();
    }
    let other = etcd.model.relate("other:etcd", "etcd:etcd-client").unwrap();
    let namesake = request(&etcd, "other", "myapp-user", "/myapp/");
    shows(&etcd, "blocked", "etcd-client of other: user `myapp-user` exists");
    request(&etcd, "other", "other", "/myapp/");
    shows(&etcd, "blocked", "overlaps an existing user");
    etcd.model.remove_relation(other).unwrap();

    follow("Move");
    let pairs =
        APPLICATIONS.map(|(app, prefix)| request(&etcd, app, &format!("{app}-user"), prefix));
    etcd.settle("both applications have a response", |etcd| {
        APPLICATIONS.iter().all(|(app, _)| {
            etcd.model.databag(&format!("{app}:etcd"), APP).contains_key("secret-user")
        })
    });
    let [myapp, indexer] = pairs.map(|pair| client(&etcd, &pair));
    assert_eq!(myapp.get("/myapp/key"), "old");
    assert_refused(&myapp, &["get", "private"], DENIED);
    assert!(client(&etcd, &namesake).run(&["get", "/myapp/key"]).is_err());
    assert!(indexer.run(&["get", "--prefix", ""]).unwrap().contains("private"));
    indexer.put("anywhere", "new");
    assert_refused(&indexer, &["user", "list"], DENIED);
    myapp.run(&["--user=root:old-password", "user", "list"]).unwrap();

    follow("Clean up");
    etcd.model.set_config(APP, &[("etcd-client-all-keys", "")]).unwrap();
    shows(&etcd, "blocked", "etcd-client of indexer: the request has no prefix");
    assert!(indexer.run(&["get", "private"]).is_err());
    myapp.put("/myapp/key", "new");
    etcd.hooks_never_failed();
}

fn save_snapshot(etcd: &Etcd, directory: &Path) {
    let (port, peer_port) = (Port::claim(), Port::claim());
    let mut command = Process::command(server().unwrap().path);
    command.current_dir(directory).args([
        "--bcrypt-cost=4",
        "--listen-peer-urls",
        &peer_port.url(),
    ]);
    command.args(["--listen-client-urls", &port.url(), "--advertise-client-urls", &port.url()]);
    let _process = Process::start(&mut command, &directory.join("etcd.log"));
    let client = Etcdctl::new(&port.url(), None);
    etcd.eventually("etcd serves", || client.run(&["put", "/myapp/key", "old"]).ok());
    let run = |words: &[&str]| drop(client.run(words).unwrap());
    run(&["put", "private", "old"]);
    for (app, prefix) in APPLICATIONS {
        let user = format!("{app}-user");
        run(&["user", "add", &user, "--no-password"]);
        run(&["role", "add", &user]);
        run(&["user", "grant-role", &user, &user]);
        run(&["role", "grant-permission", &user, "--prefix", "readwrite", prefix]);
    }
    // The admin socket does not list such a permission. It must not survive either.
    run(&["role", "grant-permission", "myapp-user", "read", "private"]);
    run(&["user", "add", "root:old-password"]);
    run(&["auth", "enable"]);
    let file = directory.join("etcd.db");
    run(&[
        "--user=root:old-password",
        "--command-timeout=60s",
        "snapshot",
        "save",
        file.to_str().unwrap(),
    ]);
}

/// Runs one line of the guide. `plan` holds the parameters that confirm the last plan.
fn run(etcd: &Etcd, directory: &Path, line: &str, plan: &mut Value) {
    let model = &etcd.model;
    let words: Vec<_> = line.split_whitespace().take_while(|word| *word != "#").collect();
    match words[..] {
        [program @ ("gzip" | "touch"), file] => {
            assert!(Command::new(program).arg(directory.join(file)).status().unwrap().success());
        }
        ["juju", "deploy", _, app, "-n", count, ref flags @ ..] => {
            let mut config = vec![("extra-args", "--bcrypt-cost=4")];
            config.extend(flags.iter().filter_map(|word| word.split_once('=')));
            model.deploy(&etcd.charm(), app, count.parse().unwrap(), &config, &[]).unwrap();
        }
        ["juju", "config", app, ref options @ ..] => {
            let options: Vec<_> =
                options.iter().map(|word| word.split_once('=').unwrap()).collect();
            model.set_config(app, &options).unwrap();
        }
        ["juju", "status"] => etcd.becomes_healthy(),
        ["juju", "attach-resource", app, resource] => {
            let (name, file) = resource.split_once('=').unwrap();
            model.attach_resource(app, name, &directory.join(file)).unwrap();
        }
        ["juju", "run", unit, action, "--wait", _, "snapshot=true"] => {
            *plan = planned(etcd, unit, action, json!({ "snapshot": true }));
        }
        ["juju", "run", unit, action, "--wait", _, "snapshot=true", "confirm=TOKEN"] => {
            done(etcd, unit, action, plan.take());
        }
        ["juju", "integrate", one, other] => drop(model.relate(one, other).unwrap()),
        // That charm is not in the model.
        ["juju", "remove-relation", _, "charmed-etcd"] => {}
        _ => panic!("this test cannot run `{line}`"),
    }
}

/// Writes the request of `app`, with a new certificate for `user`.
fn request(etcd: &Etcd, app: &str, user: &str, prefix: &str) -> Pair {
    let (pair, relation) = (pair(&authority(), user), etcd.model.relation(APP, app).unwrap());
    let secret = etcd.model.share_secret(app, relation, &[("mtls-cert", &pair.cert_pem)]).unwrap();
    etcd.model
        .write_databag(relation, app, &[("prefix", prefix), ("secret-mtls", &secret)])
        .unwrap();
    pair
}

fn client(etcd: &Etcd, pair: &Pair) -> Etcdctl {
    let files = with_files(&etcd.peer_bag(APP)["tls-trust"], &pair.cert_pem, &pair.key_pem);
    Etcdctl::new(&etcd.client_url("etcd/1").replace("http:", "https:"), Some(files))
}
