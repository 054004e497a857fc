//! TLS with the application's own CA.

use model::Version;
use serde_json::json;

use super::{answers_plain, becomes_tls, client, deployed, is_all_tls, starts, trusted};
use crate::actions::{done, failed, planned};
use crate::common::{APP, SteadyWrites};

/// A new application with option `tls` never runs without it.
pub fn own_ca_from_deployment() {
    let etcd = deployed(61, 3, Version::V3_6);
    becomes_tls(&etcd);
    assert_eq!(starts(&etcd), 3, "nobody was restarted to get there");
    for unit in etcd.units() {
        assert!(!answers_plain(&etcd, &unit, 2379) && !answers_plain(&etcd, &unit, 2380), "{unit}");
        let told = etcd.agent(&unit).unwrap();
        for member in told["members"].as_array().unwrap() {
            for urls in ["peer_urls", "client_urls"] {
                assert!(member[urls][0].as_str().unwrap().starts_with("https://"), "{member}");
            }
        }
    }
    client(&etcd).put("key", "value");
    assert_eq!(client(&etcd).get("key"), "value");
    for unit in etcd.units() {
        // Followers get raft messages only from the leader, so they probe the other members with their own certificate.
        etcd.eventually(&format!("{unit} reaches all members"), || {
            let health = etcd.model.run_action(&unit, "health", &json!({})).unwrap();
            (health.results.get("members-reachable")? == "3").then_some(())
        });
    }
    let app = etcd.peer_bag(APP);
    assert!(!app.contains_key("tls-authority"), "the key is in a secret");
    assert!(!format!("{app:?}").contains("PRIVATE KEY"));
    for unit in etcd.units() {
        assert!(!format!("{:?}", etcd.peer_bag(&unit)).contains("PRIVATE KEY"), "{unit}");
    }
}

/// On Juju 2.9, the CA key is in the peer databag and each unit's key is on its machine.
pub fn own_ca_on_juju_2_9_without_secrets() {
    let etcd = deployed(62, 2, Version::V2_9);
    becomes_tls(&etcd);
    assert!(etcd.peer_bag(APP)["tls-authority"].contains("PRIVATE KEY"));
    client(&etcd).put("key", "value");
    etcd.model.remove_unit(&etcd.juju_leader()).unwrap();
    becomes_tls(&etcd);
    etcd.model.add_units(APP, 2, &[]).unwrap();
    becomes_tls(&etcd);
    assert_eq!(client(&etcd).get("key"), "value");
    assert_eq!(trusted(&etcd), 1, "the next leader goes on with the same authority");
}

/// Units are added and removed with TLS enabled.
pub fn own_ca_scale_1_3_2() {
    let etcd = deployed(63, 1, Version::V4_0);
    becomes_tls(&etcd);
    client(&etcd).put("key", "value");
    etcd.model.add_units(APP, 2, &[]).unwrap();
    becomes_tls(&etcd);
    etcd.model.remove_unit("etcd/0").unwrap();
    becomes_tls(&etcd);
    assert_eq!(client(&etcd).get("key"), "value");
}

/// The CA is rotated while a client writes. Meanwhile Juju leadership moves, and a Juju leader's machine fails
/// permanently. No member restarts.
pub fn own_ca_is_rotated_while_the_juju_leader_moves_and_dies() {
    let etcd = deployed(64, 3, Version::V3_6);
    becomes_tls(&etcd);
    let old = etcd.peer_bag(APP)["tls-trust"].clone();
    let writes = SteadyWrites::start(&etcd);
    let starts_before = starts(&etcd);
    let leader = etcd.juju_leader();
    let replace = json!({"authority": true});
    let other = etcd.others(&leader).remove(0);
    let refused = etcd.model.run_action(&other, "renew-certificates", &replace).unwrap();
    assert!(refused.message.contains("only the Juju leader"), "{}", refused.message);
    let replace = planned(&etcd, &leader, "renew-certificates", replace);
    assert_eq!(trusted(&etcd), 1, "the plan changes nothing");
    done(&etcd, &leader, "renew-certificates", replace.clone());
    let again = failed(&etcd, &leader, "renew-certificates", replace).message;
    assert!(again.contains("does not match the present plan"), "{again}");
    assert_eq!(trusted(&etcd), 2, "both are trusted for a while");
    etcd.model.step();
    etcd.model.move_leader(&other).unwrap();
    etcd.model.step();
    etcd.model.kill_machine(&other).unwrap();
    etcd.model.force_remove_unit(&other).unwrap();
    etcd.settle("only the new authority is left", |etcd| {
        trusted(etcd) == 1 && etcd.peer_bag(APP)["tls-trust"] != old
    });
    etcd.settle("all is well", is_all_tls);
    client(&etcd).put("after", "new");
    assert_eq!(starts(&etcd), starts_before, "certificates change without a restart");
    writes.end();
}
