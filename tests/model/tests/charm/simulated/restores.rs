//! Action `restore` when it runs late or cannot run, and what a charm of 0.6 leaves behind.

use std::time::Duration;

use model::Version;
use quorate_tests::cases;
use serde_json::{Value, json};

use super::{UNIT, healthy};
use crate::actions::{confirmed, done, failed, planned};
use crate::common::{APP, Etcd, Suite};
use crate::fake::refusal;

/// Longer than a confirmation is valid.
const LATE: Duration = Duration::from_secs(16 * 60);

pub fn add(suite: &mut Suite<'_>) {
    cases!(suite.scenario(), restore_that_was_queued_for_a_dead_unit_changes_nothing);
    cases!(
        suite.simulated(),
        restore_confirmation_is_valid_once_and_expires,
        restore_names_the_remedy_for_a_member_of_release_0_6,
        restore_attempt_of_release_0_6_is_not_undone
    );
}

/// Saves `key`, overwrites it, and returns the parameters that restore it.
fn backup_then_write(etcd: &Etcd) -> Value {
    etcd.store().put("key", "saved");
    let backup = done(etcd, UNIT, "create-backup", json!({})).results;
    etcd.store().put("key", "later");
    json!({ "backup-id": backup["backup-id"] })
}

/// Regression: `juju run` had timed out, and the restore ran when the unit returned.
fn restore_that_was_queued_for_a_dead_unit_changes_nothing(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 3, &[]);
    let backup = backup_then_write(&etcd);
    let with_token = planned(&etcd, "etcd/2", "restore", backup.clone());
    etcd.model.kill_machine("etcd/2").unwrap();
    let queued = [backup, with_token]
        .map(|params| etcd.model.queue_action("etcd/2", "restore", &params).unwrap());
    etcd.model.wait(Duration::from_secs(60));
    etcd.model.start_machine("etcd/2").unwrap();
    for id in queued {
        etcd.settle("the action has run", |etcd| etcd.model.action_outcome(id).is_some());
        let message = etcd.model.action_outcome(id).unwrap().message;
        assert!(message.starts_with("nothing was changed"), "{message}");
    }
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("later".to_owned()); 3]);
}

fn restore_confirmation_is_valid_once_and_expires() {
    let etcd = healthy(3);
    let backup = backup_then_write(&etcd);
    let old = planned(&etcd, UNIT, "restore", backup.clone());
    etcd.model.wait(LATE);
    assert!(failed(&etcd, UNIT, "restore", old).message.contains("has expired"));
    let params = planned(&etcd, UNIT, "restore", backup);
    let mut other_backup = backup_then_write(&etcd);
    other_backup["confirm"] = params["confirm"].clone();
    assert!(failed(&etcd, UNIT, "restore", other_backup).message.contains("does not match"));
    assert_eq!(etcd.store().get("key").as_deref(), Some("later"));

    done(&etcd, UNIT, "restore", params.clone());
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("saved".to_owned()); 3]);
    assert!(failed(&etcd, UNIT, "restore", params).message.contains("does not match"));
    assert!(etcd.peer_bag(APP)["restore"].contains("replaced_cluster_id"), "0.6 would archive");
}

fn restore_names_the_remedy_for_a_member_of_release_0_6() {
    let etcd = healthy(1);
    let backup = backup_then_write(&etcd);
    etcd.answer(" restore /", Some(refusal("unknown-path")));
    let message = failed(&etcd, UNIT, "restore", backup).message;
    assert!(message.contains("return to the charm's own release"), "{message}");
    assert!(!etcd.data_dir(UNIT).with_extension("restoring").exists());
}

fn restore_attempt_of_release_0_6_is_not_undone() {
    let etcd = healthy(1);
    let restored = confirmed(&etcd, UNIT, "restore", backup_then_write(&etcd)).results;
    let restore =
        json!({ "serial": 9, "at_s": 1, "cluster_id": restored["cluster-id"], "revision": 0 });
    etcd.edit_state(|state| {
        state["restore_attempt"] = json!({ "restore": restore, "archive": restored["old-data"] })
    });
    etcd.forget_calls();
    etcd.update();
    assert_eq!(etcd.calls("systemctl stop"), 0);
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get("key").as_deref(), Some("saved"));
}
