//! Compaction and quota defaults of new and refreshed applications.

use super::fixture::{config, disk, member, unit};
use crate::features::member::defaults::{KEY, entry, space_warning};
use crate::model::data::{Capacity, Storage};
use crate::model::facts::Facts;
use crate::model::options::Options;
use crate::model::plan::MemberPlan;
use crate::reconcile::decide;

const GIB: u64 = 1 << 30;

/// A machine for a quota of 3 GiB.
const MACHINE: Capacity =
    Capacity { memory_bytes: 6 * GIB, free_bytes: 50 * GIB, disk_bytes: 60 * GIB };

fn deployed(number: u32, published: Option<&str>, options: &str) -> Facts {
    let mut facts = member(number, &[7]);
    facts.capacity = Some(MACHINE);
    facts.options = Options::read(&config(options));
    facts.peer.as_mut().unwrap().app.extend(published.map(|text| (KEY.into(), text.into())));
    facts
}

/// Quota, compaction mode and retention; `None` while the unit waits.
fn settings(facts: &Facts) -> Option<String> {
    let MemberPlan::Run(run) = decide(facts).member_plan else { return None };
    let names = ["QUOTA_BACKEND_BYTES", "AUTO_COMPACTION_MODE", "AUTO_COMPACTION_RETENTION"];
    Some(names.map(|name| run.settings.member[&format!("ETCD_{name}")].as_str()).join(" "))
}

#[test]
fn defaults_follow_the_application_databag_and_options_override_them() {
    let explicit = r#"{"quota-backend-bytes":-1,"auto-compaction-retention":"0"}"#;
    let by_revision = r#"{"auto-compaction-mode":"revision"}"#;
    for (published, options, expected) in [
        (None, "{}", "0 periodic 0"),
        (None, by_revision, "0 revision 0"),
        (Some("67108864"), "{}", "67108864 periodic 1h"),
        (Some("67108864"), by_revision, "67108864 periodic 1h"),
        (Some("67108864"), explicit, "-1 periodic 0"),
    ] {
        for number in [0, 1] {
            let facts = deployed(number, published, options);
            assert_eq!(settings(&facts).unwrap(), expected, "{published:?} {options}");
            assert_eq!(
                entry(&facts, &decide(&facts).location, false),
                None,
                "a published choice is never changed"
            );
        }
    }
}

#[test]
fn quota_is_chosen_once_the_juju_leader_has_its_storage() {
    let mut new = Facts { capacity: Some(MACHINE), ..unit(0, &[]) };
    assert_eq!(entry(&new, &decide(&new).location, true).unwrap(), "3221225472");
    new.storage = Storage::Attaching(disk(0).id);
    assert_eq!(entry(&new, &decide(&new).location, true).unwrap(), "pending");

    assert_eq!(settings(&deployed(1, Some("pending"), "{}")), None);
    let leader = deployed(0, Some("pending"), "{}");
    assert_eq!(entry(&leader, &decide(&leader).location, false).unwrap(), "3221225472");
    assert_eq!(settings(&leader).unwrap(), "3221225472 periodic 1h");
}

#[test]
fn status_warns_before_the_quota_or_the_disk_is_full() {
    let mut facts = deployed(1, Some("2147483648"), "{}");
    let mut agent = facts.agent.clone().unwrap();
    assert_eq!(space_warning(&facts, &agent), None, "there is no quota");
    (agent.quota_bytes, agent.in_use_bytes) = (2 * GIB, 2 * GIB * 79 / 100);
    assert_eq!(space_warning(&facts, &agent), None);
    facts.capacity = Some(Capacity { disk_bytes: 4 * GIB, ..MACHINE });
    assert!(space_warning(&facts, &agent).unwrap().starts_with("the 4 GiB disk is too small"));
    agent.in_use_bytes = 2 * GIB * 835 / 1000;
    let line = space_warning(&facts, &agent).unwrap();
    assert!(line.starts_with("database is at 83% of its 2 GiB quota"), "{line}");
}
