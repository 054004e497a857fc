//! Relation hooks for joins, departures and databag changes.

use model::{End, Model, Version};

use crate::tiny::{charm, deployed, model};

#[test]
fn joined_is_followed_by_changed_of_the_same_unit() {
    for seed in 0..6 {
        let charm = charm(&[]);
        let model = model(seed, Version::V3_6);
        model.deploy(charm.path(), "tiny", 3, &[], &[]).unwrap();
        model.drain().unwrap();
        for unit in model.units("tiny") {
            let hooks = model.hooks(&unit);
            let of_relation: Vec<_> = hooks
                .iter()
                .filter(|hook| hook.contains("-joined") || hook.contains("-changed "))
                .collect();
            assert_eq!(of_relation.len(), 4, "seed {seed}: {hooks:?}");
            for pair in of_relation.chunks(2) {
                assert_eq!(
                    pair[0].replace("joined", "changed"),
                    *pair[1],
                    "seed {seed}: {hooks:?}"
                );
            }
            let leads = model.leader("tiny").as_deref() == Some(&unit);
            assert_eq!(hooks.contains(&"leader-elected".to_owned()), leads);
            assert_eq!(hooks.contains(&"leader-settings-changed".to_owned()), !leads);
        }
    }
}

#[test]
fn several_commits_trigger_one_changed_hook_and_unchanged_values_none() {
    let scripts =
        [("config-changed", "relation-set -r $(relation-ids cluster) port=$(config-get port)")];
    let model = deployed(&scripts, 2);
    let count = |model: &Model| {
        model
            .hooks("tiny/1")
            .iter()
            .filter(|hook| *hook == "cluster-relation-changed tiny/0")
            .count()
    };
    let before = count(&model);
    model.set_config("tiny", &[("word", "x")]).unwrap();
    model.drain().unwrap();
    assert_eq!(count(&model), before, "the port is the same");
    model.set_config("tiny", &[("port", "9")]).unwrap();
    model.drain().unwrap();
    assert_eq!(count(&model), before + 1);
}

#[test]
fn an_address_change_triggers_hooks_on_the_unit_and_its_peers() {
    let model = deployed(&[], 2);
    let (own, peer) = (model.hooks("tiny/0").len(), model.hooks("tiny/1").len());
    let address = model.change_address("tiny/0").unwrap().to_string();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0")[own..], ["config-changed"]);
    assert_eq!(model.hooks("tiny/1")[peer..], ["cluster-relation-changed tiny/0"]);
    assert_eq!(model.databag("tiny:cluster", "tiny/0")["ingress-address"], address);
}

#[test]
fn a_consumer_triggers_hooks_and_can_read_databags() {
    let relation = "relation-set given=$(relation-get word)-$JUJU_REMOTE_UNIT";
    let model = deployed(&[("db-relation-changed", relation)], 2);
    model.deploy_consumer("user", 1).unwrap();
    let relation = model.relate("tiny:db", "user:any").unwrap();
    model.drain().unwrap();
    model.write_databag(relation, "user/0", &[("word", "please")]).unwrap();
    model.drain().unwrap();
    for unit in model.units("tiny") {
        assert_eq!(model.databag("user:any", &unit)["given"], "please-user/0");
    }
    model.remove_relation(relation).unwrap();
    model.drain().unwrap();
    assert_eq!(model.hooks("tiny/0").last().unwrap(), "db-relation-broken");
    assert!(model.related_units("user:any").is_empty());
}

/// A model whose unit `tiny/0` had the relation `db:1`, which was then removed by force.
fn after_forced_removal(juju: Version, scripts: &[(&str, &str)]) -> Model {
    let model = model(1, juju);
    let charm = charm(scripts);
    model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
    model.deploy_consumer("user", 1).unwrap();
    let relation = model.relate("tiny:db", "user:any").unwrap();
    model.drain().unwrap();
    model.force_remove_relation(relation).unwrap();
    model.drain().unwrap();
    model
}

#[test]
fn a_relation_removed_by_force_is_listed_and_cannot_be_read() {
    let script = "relation-ids db; relation-list -r 1 --app; exec 2>&1; set +e
        relation-get -r 1 - tiny/0; relation-get -r 1 - user/0; network-get db -r db:1
        network-get db -r cluster:0 >/dev/null && echo works";
    for (juju, of_remote, of_network) in [
        (Version::V3_6, "permission denied", "relation 1 not found"),
        (Version::V4_0, "relation not found", "permission denied"),
    ] {
        let model = after_forced_removal(juju, &[("update-status", script)]);
        model.update_status();
        model.drain().unwrap();
        let expected = format!(
            "db:1\nuser\nERROR permission denied\nERROR {of_remote}\nERROR {of_network}\nworks\n"
        );
        assert_eq!(model.journal().pop().unwrap().output, expected);
    }
}

#[test]
fn juju_4_runs_departed_on_a_relation_that_is_gone_and_network_get_uses_that_relation() {
    let script = "network-get cluster || true";
    let model = after_forced_removal(Version::V4_0, &[("db-relation-departed", script)]);
    let last = model.journal().pop().unwrap();
    assert_eq!((&*last.hook, &*last.output), ("db-relation-departed", "ERROR permission denied\n"));
}

#[test]
fn juju_4_refuses_a_hook_that_has_read_its_databag_through_two_ids() {
    let script = "for id in $(relation-ids db); do relation-get -r $id - tiny/0; done";
    let model = after_forced_removal(Version::V4_0, &[("db-relation-created", script)]);
    model.relate("tiny:db", "user:any").unwrap();
    let _ = model.drain();
    let end = model.journal().pop().unwrap().end;
    assert_eq!(end, End::Refused("expected 2 relations but found 1".into()));
}

#[test]
fn a_stale_id_leads_to_the_next_relation_until_the_agent_restarts() {
    let script =
        "relation-ids db; relation-get -r 1 - $JUJU_UNIT_NAME && relation-set -r 1 via=old; true";
    let model = model(1, Version::V3_6);
    let charm = charm(&[("update-status", script)]);
    model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
    model.deploy_consumer("user", 1).unwrap();
    let old = model.relate("tiny:db", "user:any").unwrap();
    model.drain().unwrap();
    model.force_remove_relation(old).unwrap();
    let output_of_update_status = || {
        model.drain().unwrap();
        model
            .journal()
            .into_iter()
            .rfind(|entry| entry.to_string().contains("update-status"))
            .unwrap()
            .output
    };

    model.update_status();
    let new = model.relate("tiny:db", "user:any").unwrap();
    let before_joining = output_of_update_status();
    assert!(before_joining.contains("settings not found"), "{before_joining}");
    model.update_status();
    assert!(output_of_update_status().contains("db:1\ndb:2"));
    assert_eq!(model.databag_in(new, "tiny/0")["via"], "old");

    model.restart_agent("tiny/0").unwrap();
    model.update_status();
    assert!(!output_of_update_status().contains("db:1"));
    assert!(!model.hooks("tiny/0").contains(&"db-relation-broken".to_owned()));
}
