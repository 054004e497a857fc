//! Client credentials for related applications and operators, and the handling of clients without a certificate.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use model::Version;
use serde_json::Value;

use super::{becomes_tls, client, deployed};
use crate::common::{APP, Etcd, Etcdctl, unpacked, with_files};

/// `client`, `db` and `proxy` each have a certificate of their own that works, and so does the
/// archive of the action.
pub fn credentials_of_each_relation_and_of_the_operator_work() {
    let etcd = deployed(81, 2, Version::V3_6);
    for (app, endpoint) in [("one", "client"), ("two", "proxy")] {
        etcd.model.deploy_consumer(app, 1).unwrap();
        etcd.model.relate(&format!("{app}:etcd"), &format!("etcd:{endpoint}")).unwrap();
    }
    becomes_tls(&etcd);
    etcd.settle("every endpoint has its credentials", |etcd| {
        ["etcd:client", "etcd:proxy", "etcd:db"].iter().all(|endpoint| {
            let has =
                |unit: &String| etcd.model.databag(endpoint, unit).contains_key("client_cert");
            etcd.units().iter().all(has)
        })
    });
    same_from_every_unit(&etcd);
    let members = etcd.model.databag("etcd:db", "etcd/0")["connection_string"].clone();
    let of = |endpoint: &str| etcd.model.databag(endpoint, "etcd/0");
    let keys: Vec<String> = ["etcd:client", "etcd:proxy", "etcd:db"]
        .iter()
        .map(|endpoint| of(endpoint)["client_key"].clone())
        .collect();
    assert!(keys[0] != keys[1] && keys[1] != keys[2], "each relation has a key of its own");
    assert!(of("etcd:proxy")["cluster"].contains("=https://"), "{:?}", of("etcd:proxy")["cluster"]);
    client(&etcd).put("key", "value");
    assert_eq!(packaged(&etcd, "etcd/1", &members).get("key"), "value");
}

/// Asserts that every unit publishes the same credentials, whichever unit is Juju leader. Calico restarts its pods if
/// they differ.
fn same_from_every_unit(etcd: &Etcd) {
    let told = |unit: &str| {
        let bag = etcd.model.databag("etcd:db", unit);
        ["client_ca", "client_cert", "client_key"].map(|key| bag[key].clone())
    };
    let before = told("etcd/0");
    assert_eq!(told("etcd/1"), before);
    let other = etcd.others(&etcd.juju_leader()).remove(0);
    etcd.model.move_leader(&other).unwrap();
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    becomes_tls(etcd);
    for unit in etcd.units() {
        assert_eq!(told(&unit), before, "{unit}");
    }
}

/// With `client-cert-auth`, a client without a certificate is rejected, and actions still work.
pub fn credentials_are_required_with_client_cert_auth() {
    let etcd = deployed(82, 2, Version::V3_6);
    becomes_tls(&etcd);
    client(&etcd).without_certificate().put("before", "welcome");
    etcd.model.deploy_consumer("collector", 1).unwrap();
    etcd.model.relate("collector:cos-agent", "etcd:cos-agent").unwrap();
    etcd.settle("the collector can read", |etcd| collector(etcd, false).is_some());
    etcd.model.set_config(APP, &[("client-cert-auth", "true")]).unwrap();
    etcd.settle("certificates are demanded", |etcd| {
        let is_set = |unit: &String| {
            let name = unit.replace('/', "-");
            let file =
                etcd.model.root(unit).unwrap().join(format!("etc/quorate/{name}/member.env"));
            std::fs::read_to_string(file).unwrap().contains("ETCD_CLIENT_CERT_AUTH=\"true\"")
        };
        etcd.units().iter().all(is_set) && etcd.what_is_wrong().is_none()
    });
    let refused = client(&etcd).without_certificate().run(&["get", "before"]);
    assert!(refused.is_err(), "{refused:?}");
    assert_eq!(client(&etcd).get("before"), "welcome");
    etcd.settle("the collector has a certificate", |etcd| collector(etcd, true).is_some());
    assert_eq!(collector(&etcd, true).unwrap().get("before"), "welcome");
    let members = etcd.model.databag("etcd:db", "etcd/0")["connection_string"].clone();
    assert_eq!(packaged(&etcd, "etcd/0", &members).get("before"), "welcome");
    for (action, key, expected) in [
        ("health", "cluster", "healthy"),
        ("alarm-list", "output", ""),
        ("compact", "physical", "false"),
    ] {
        let outcome = etcd.model.run_action("etcd/0", action, &Value::Null).unwrap();
        assert_eq!(outcome.status, "completed", "{action}: {}", outcome.message);
        assert!(outcome.results[key].contains(expected), "{action}: {:?}", outcome.results);
    }
    etcd.hooks_never_failed();
}

/// A client with the settings published to the metrics collector, once they use TLS and match `has_certificate`.
fn collector(etcd: &Etcd, has_certificate: bool) -> Option<Etcdctl> {
    let bag = etcd.model.databag("etcd:cos-agent", "etcd/1");
    let config: Value = serde_json::from_str(bag.get("config")?).unwrap();
    let job = &config["metrics_scrape_jobs"][0];
    let tls = job.get("tls_config")?;
    let text = |key: &str| tls[key].as_str().unwrap_or_default();
    let target = job["static_configs"][0]["targets"][0].as_str()?;
    let files = with_files(text("ca"), text("cert"), text("key"));
    let is_so = job["scheme"] == "https" && text("key").is_empty() != has_certificate;
    is_so.then(|| Etcdctl::new(&format!("https://{target}"), Some(files)))
}

/// Without TLS there is nothing to package or renew, and the action says what to do.
pub fn credentials_without_tls_are_refused_with_what_to_do() {
    let etcd = Etcd::healthy(83, 1);
    for action in ["package-client-credentials", "renew-certificates"] {
        let outcome = etcd.model.run_action("etcd/0", action, &Value::Null).unwrap();
        assert_eq!(outcome.status, "failed", "{action}");
        assert!(outcome.message.contains("set option tls"), "{}", outcome.message);
    }
}

/// A client with the credentials that the action writes on a unit.
fn packaged(etcd: &Etcd, unit: &str, members: &str) -> Etcdctl {
    let outcome = etcd.model.run_action(unit, "package-client-credentials", &Value::Null).unwrap();
    assert_eq!(outcome.status, "completed", "{}", outcome.message);
    let path = Path::new(&outcome.results["path"]);
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(outcome.results["endpoints"].matches("https://").count(), etcd.units().len());
    let copy = format!("juju scp {unit}:{} .", path.display());
    assert_eq!(outcome.results["copy.cmd"], copy);
    Etcdctl::new(members, Some(unpacked(path)))
}
