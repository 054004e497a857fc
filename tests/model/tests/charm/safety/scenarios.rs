//! Faults in removal, statuses, secrets and bindings.

use model::{End, Version};
use serde_json::json;

use crate::actions::confirmed;
use crate::common::{APP, Etcd, Etcdctl};

/// With one of three machines dead, a live unit is removed. Its member keeps serving, and its status gives the remedy.
/// The hook fails after three minutes. The unit leaves once the machine is back.
pub fn member_that_the_quorum_needs_keeps_serving(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 81, 3, &[]);
    etcd.becomes_healthy();
    let leaver = etcd.juju_leader();
    let [dead, other] = <[String; 2]>::try_from(etcd.others(&leaver)).unwrap();
    etcd.model.kill_machine(&dead).unwrap();
    etcd.eventually("the dead member is missed", || {
        (etcd.agent(&leaver)?["health"] == "degraded").then_some(())
    });
    etcd.model.remove_unit(&leaver).unwrap();
    while !etcd.model.journal().iter().any(|entry| matches!(entry.end, End::Failed(_))) {
        assert!(etcd.model.step(), "the hook gave up without failing");
    }
    let message = etcd.model.status().units[&leaver].workload.message.clone();
    assert!(message.starts_with("cannot leave without losing quorum"), "{message}");
    etcd.store_of(&[other]).put("key", "written with the leaver's vote");
    etcd.model.start_machine(&dead).unwrap();
    etcd.allow_update_status();
    etcd.settle("the unit has left", |etcd| {
        etcd.units().len() == 2 && etcd.what_is_wrong().is_none()
    });
    assert!(etcd.store().get_everywhere("key").iter().all(Option::is_some));
}

/// The status names the missing quorum first and the invalid option second.
pub fn bad_option_does_not_hide_an_outage(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 82, 2, &[]);
    etcd.becomes_healthy();
    etcd.model.set_config(APP, &[("port", "0")]).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.kill_machine("etcd/1").unwrap();
    etcd.allow_update_status();
    etcd.settle("the status shows both", |etcd| {
        let shown = &etcd.model.status().units["etcd/0"].status;
        shown.status == "blocked"
            && shown.message.starts_with("Down")
            && shown.message.contains("option port")
    });
    etcd.hooks_never_failed();
}

/// The CA is replaced three times before Juju 4 removes any secret. The last CA is the one that remains.
pub fn replaced_secret_is_not_read_again(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 83, 1, &[("tls", "true"), ("tls-grace", "3600")]);
    etcd.becomes_healthy();
    let trusted = || -> Vec<String> {
        let trust = etcd.peer_bag(APP)["tls-trust"].clone();
        trust.split("-----BEGIN").skip(1).map(|text| text.trim().to_owned()).collect()
    };
    let mut newest = trusted();
    for _ in 0..3 {
        let before = trusted();
        confirmed(&etcd, "etcd/0", "renew-certificates", json!({ "authority": true }));
        newest = trusted().into_iter().filter(|one| !before.contains(one)).collect();
        assert_eq!(newest.len(), 1);
    }
    // Hooks read the secrets before time passes, and after.
    etcd.model.set_config(APP, &[("tls-grace", "0")]).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.update_status();
    etcd.settle("one CA is left", |_| trusted().len() == 1);
    assert_eq!(trusted(), newest);
    etcd.becomes_healthy();
}

/// Endpoint `db` is bound to another space than `client`. Its applications get an address in that space, at which the
/// member listens with a matching certificate.
pub fn db_follows_its_space_binding(juju: Version) {
    let config = [("bind-to-all-interfaces", "false"), ("tls", "true")];
    let etcd = Etcd::deployed_on(juju, 84, 1, &config);
    let bound = etcd.model.bind("etcd/0", "db").unwrap();
    for endpoint in ["db", "client"] {
        etcd.model.deploy_consumer(endpoint, 1).unwrap();
        etcd.model.relate(&format!("{endpoint}:etcd"), &format!("{APP}:{endpoint}")).unwrap();
    }
    etcd.becomes_healthy();
    let published = &etcd.model.databag("etcd:db", "etcd/0")["connection_string"];
    assert_eq!(*published, format!("https://{bound}:2379"));
    Etcdctl::of_relation(&etcd, "etcd:db", "etcd/0").put("key", "value");
    let other = etcd.model.address("etcd/0").unwrap().to_string();
    assert_eq!(etcd.model.databag("etcd:client", "etcd/0")["hostname"], other);
}
