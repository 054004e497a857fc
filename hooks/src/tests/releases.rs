//! Release selection, tested with complete hooks.

use std::fs;

use super::machine::Machine;
use crate::options::Options;
use crate::rollback::roll_back_release;
use crate::trial;

/// Checksum digits for a working release and for one that never becomes ready.
const GOOD: char = '5';
const BAD: char = 'b';

/// Ids of the two releases.
const WORKING: &str = "555555555555";
const BROKEN: &str = "abcdefabcdef";

const HINT: &str =
    "the resource release needs its checksum: juju config etcd source-sum=\"$(sha256sum FILE)\"";

fn of_resource(sum: char) -> String {
    format!(r#"{{"source-sum":"{}"}}"#, sum.to_string().repeat(64))
}

fn of_url(url: &str, sum: char) -> String {
    format!(r#"{{"bin-source":"{url}","source-sum":"{}"}}"#, sum.to_string().repeat(64))
}

fn current(machine: &Machine) -> String {
    let link = fs::read_link(machine.path("opt/quorate/etcd-0/current")).unwrap();
    link.file_name().unwrap().to_str().unwrap().to_owned()
}

/// Edits the charm's stored state.
fn edit_state(machine: &Machine, edit: impl FnOnce(&mut serde_json::Value)) {
    let file = "var/lib/quorate-charm/etcd-0/state.json";
    let mut state = serde_json::from_str(&machine.read(file)).unwrap();
    edit(&mut state);
    machine.write(file, &state.to_string());
}

#[test]
fn attached_release_runs_only_while_its_checksum_is_set() {
    let machine = Machine::running();
    let carried = current(&machine);
    machine.write("resource", "an archive");
    machine.hook("upgrade-charm");
    let waiting = format!("active -- Healthy with 1 known peer; {HINT}");
    assert_eq!(machine.status(), waiting);
    assert_eq!((machine.count("fetch"), machine.count("systemctl start")), (0, 0));

    machine.write("config", &of_resource(GOOD));
    machine.hook("config-changed");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
    assert_eq!(current(&machine), WORKING);
    machine.write("config", "{}");
    machine.hook("config-changed");
    assert_eq!((machine.status(), current(&machine)), (waiting, carried));
}

/// Earlier charms accepted a resource without a checksum.
#[test]
fn unverified_release_from_an_earlier_charm_keeps_running_with_a_hint() {
    let machine = Machine::running();
    let carried = current(&machine);
    machine.write("resource", "an archive");
    machine.write("config", &of_resource(GOOD));
    machine.hook("config-changed");
    edit_state(&machine, |state| {
        state["fetched"]["source"] = "resource 10-1.2 any".into();
        state.as_object_mut().unwrap().remove("resource");
    });
    machine.write("config", "{}");
    machine.write("calls", "");
    for hook in ["upgrade-charm", "config-changed", "update-status"] {
        machine.hook(hook);
        let status = machine.status();
        assert!(status.contains("running the resource release without a checksum"), "{status}");
    }
    assert_eq!((current(&machine).as_str(), machine.count("systemctl start")), (WORKING, 0));

    machine.write("config", &of_resource('4'));
    machine.hook("config-changed");
    assert!(machine.status().contains("the sum is 5, expected 4"), "{}", machine.status());
    assert_eq!(current(&machine), WORKING, "the running release is kept");
    machine.write("config", "{}");
    machine.hook("config-changed");
    assert_eq!(current(&machine), carried, "the operator has changed the options");
}

/// Each call of resource-get leaves a warning on the controller.
#[test]
fn juju_is_asked_for_the_resource_when_something_changed() {
    let machine = Machine::running();
    let asked = |hook: &str| {
        machine.write("calls", "");
        machine.hook(hook);
        machine.count("resource-get")
    };
    assert_eq!(asked("update-status"), 0);
    assert_eq!(asked("cluster-relation-changed"), 0);
    machine.write("resource", "an archive");
    assert_eq!(asked("upgrade-charm"), 1);
    assert_eq!(asked("config-changed"), 0, "no option that matters has changed");
    machine.write("config", &of_resource(GOOD));
    assert_eq!((asked("config-changed"), asked("update-status")), (1, 0));
    machine.write("config", &of_url("http://x/y", GOOD));
    assert_eq!(asked("config-changed"), 0, "the resource does not count");
    assert_eq!(asked("upgrade-charm"), 0);
    machine.write("config", "{}");
    assert_eq!((asked("config-changed"), asked("update-status")), (1, 0));

    machine.write("no-resource", "ERROR could not download resource: no route to host");
    machine.write("config", &of_resource(GOOD));
    assert_eq!((asked("config-changed"), asked("update-status")), (1, 0));
    assert!(machine.status().contains("could not download"), "{}", machine.status());
    edit_state(&machine, |state| state["resource"]["at_s"] = 0.into());
    fs::remove_file(machine.path("no-resource")).unwrap();
    assert_eq!((asked("update-status"), asked("update-status")), (1, 0));
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}

#[test]
fn rolled_back_release_is_shown_until_another_is_configured() {
    let machine = Machine::running();
    let next = machine.read("charm/bin/quorate") + "# another build\n";
    machine.script("charm/bin/quorate", &next);
    machine.hook("upgrade-charm");
    let left = current(&machine);
    roll_back_release(&machine.unit("update-status")).unwrap();
    machine.hook("update-status");
    let expected = format!(
        "active -- Healthy with 1 known peer; rollback-release holds {left} back until another release is \
         configured"
    );
    assert_eq!(machine.status(), expected);
    machine.write("config", &of_url("http://x/y", GOOD));
    machine.hook("config-changed");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}

/// Two members, with options that select a release that never becomes ready.
fn beside_another() -> Machine {
    let machine = Machine::running();
    machine.joined_by_another();
    machine.hook("cluster-relation-changed");
    assert_eq!(machine.status(), "active -- Healthy with 2 known peers");
    machine.write("config", &of_url("http://x/y", BAD));
    machine.write("calls", "");
    machine
}

/// The change name that another unit publishes for the broken release with these tests' options.
fn failed_change(machine: &Machine) -> String {
    let facts = machine.unit("update-status").observe().unwrap();
    let options = Options::read(&juju::Config::from_config(serde_json::Map::new())).unwrap();
    trial::name(BROKEN, &crate::defaults::resolve(&facts, &options).unwrap())
}

#[test]
fn a_release_that_failed_on_another_unit_is_not_tried() {
    let machine = beside_another();
    let bag = serde_json::json!({ trial::FAILED: failed_change(&machine) });
    machine.write("bag-other", &bag.to_string());
    let carried = current(&machine);
    machine.hook("config-changed");
    let expected = format!(
        "blocked -- release {BROKEN} did not become ready on etcd/1, this unit keeps {carried}: set another \
         bin-source and source-sum"
    );
    assert_eq!(machine.status(), expected);
    assert_eq!((machine.count("systemctl stop"), machine.count("agent turn")), (0, 0));
    assert_eq!(
        machine.bag("cluster").get(trial::FAILED),
        None,
        "the change has not failed on this unit"
    );

    machine.write("config", "{}");
    machine.hook("config-changed");
    assert_eq!(machine.status(), "active -- Healthy with 2 known peers");
}

#[test]
fn new_unit_starts_with_the_bundled_release_when_the_configured_one_has_failed() {
    let machine = Machine::new();
    machine.joined_by_another();
    let app = r#"{"token":"T","founder":"etcd/1","cluster-id":"aa","cluster-state":"existing"}"#;
    machine.write("bag-app", app);
    machine.write("config", &of_url("http://x/y", BAD));
    let bag = serde_json::json!({ trial::FAILED: failed_change(&machine), "state": "member" });
    machine.write("bag-other", &bag.to_string());
    machine.hook("config-changed");
    let status = machine.status();
    assert!(status.contains("did not become ready on etcd/1 and is not tried here"), "{status}");
    assert!(current(&machine).starts_with("charm-"));
    assert_eq!(machine.count("systemctl start"), 1);
}

/// The other unit's databag was read before the release failed there, so only the trial lock reveals the failure.
#[test]
fn release_that_failed_while_this_unit_waited_for_the_lock_is_not_tried() {
    let machine = beside_another();
    machine.write(
        "trial",
        r#"{"error":"member etcd-1 has this turn","code":"taken","holder":"etcd-1"}"#,
    );
    machine.hook("config-changed");
    let status = machine.status();
    assert!(status.contains("did not become ready on etcd/1"), "{status}");
    assert_eq!(machine.count("systemctl stop"), 0);
    assert_eq!(machine.count("agent turn release restart"), 1, "others may restart");
}

#[test]
fn failed_release_is_published_to_other_units_until_the_options_change() {
    let machine = beside_another();
    machine.hook("config-changed");
    assert!(machine.status().contains("rolled back to charm-"), "{}", machine.status());
    let failed = machine.bag("cluster")[trial::FAILED].clone();
    let trial = format!("agent turn take trial-{failed}");
    assert_eq!((machine.count(&trial), machine.count("agent turn release trial-")), (1, 0));
    machine.hook("update-status");
    assert_eq!(machine.bag("cluster")[trial::FAILED], failed);

    machine.write("config", &of_url("http://x/y", GOOD));
    machine.hook("config-changed");
    assert_eq!(machine.status(), "active -- Healthy with 2 known peers");
    assert_eq!(machine.bag("cluster").get(trial::FAILED), None);
    let ended = format!("agent turn release trial-{failed}");
    assert_eq!((machine.count(&ended), machine.count("agent turn release trial-")), (1, 2));
}

#[test]
fn rejected_source_is_retried_later() {
    let machine = Machine::running();
    machine.write("config", &of_url("http://x/y", '4'));
    machine.hook("config-changed");
    machine.hook("update-status");
    assert_eq!(machine.count("fetch"), 1);
    edit_state(&machine, |state| state["refused_source"]["at_s"] = 0.into());
    machine.hook("update-status");
    assert_eq!(machine.count("fetch"), 2);
    machine.write("config", "{}");
    machine.hook("config-changed");
    machine.write("config", &of_url("http://x/y", '4'));
    machine.hook("config-changed");
    assert_eq!(machine.count("fetch"), 3, "setting the option again retries the fetch");
}

/// Bundles of the earlier charm name archives of etcd.
#[test]
fn a_release_of_etcd_is_named_with_what_to_reset() {
    let machine = Machine::running();
    for (address, sum) in [("http://x/y", '7'), ("http://x/etcd-v2.0.11-linux-amd64.tar.gz", '3')] {
        machine.write("config", &of_url(address, sum));
        machine.hook("config-changed");
        let status = machine.status();
        assert!(status.contains("bin-source names a release of etcd"), "{status}");
        assert!(status.ends_with("reset bin-source and source-sum"), "{status}");
    }
    machine.write("resource", "an archive");
    machine.write("config", &of_resource('7'));
    machine.hook("config-changed");
    let status = machine.status();
    assert!(status.starts_with("blocked -- resource release is a release of etcd"), "{status}");
}
