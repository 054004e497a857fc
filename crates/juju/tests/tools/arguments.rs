//! The exact command line of each method, which matches Juju's Python library.

use std::collections::BTreeMap;

use crate::fake::{Fake, Recorded};
use juju::{
    AddressKind, Bag, Changes, Error, Level, RelationId, Result, Scope, SecretContent, SecretId,
    SecretOptions, SecretRef, SecretView, Status, Tools, UnitName,
};

/// Runs `call` against a tool that prints `stdout`, and asserts the arguments that the tool received.
fn sends(
    tool: &str,
    stdout: &str,
    arguments: &[&str],
    call: impl FnOnce(&Tools) -> Result<()>,
) -> Recorded {
    let fake = Fake::answering(stdout);
    call(&fake.tools()).unwrap_or_else(|error| panic!("{error}"));
    let recorded = fake.last().unwrap();
    assert_eq!(recorded.tool, tool);
    assert_eq!(recorded.arguments, arguments);
    recorded
}

fn cluster() -> RelationId {
    "cluster:3".parse().unwrap()
}

fn unit() -> UnitName {
    "etcd/1".parse().unwrap()
}

fn secret() -> SecretId {
    "secret:9m4e2mr0ui3e8a215n4g".parse().unwrap()
}

fn strings(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn reading_tools_are_asked_for_json() {
    sends("config-get", "{}", &["--format=json"], |t| t.config_get().map(drop));
    sends("is-leader", "true", &["--format=json"], |t| t.is_leader().map(drop));
    sends("goal-state", "{}", &["--format=json"], |t| t.goal_state().map(drop));
    sends("opened-ports", "[]", &["--format=json"], |t| t.opened_ports().map(drop));
    sends("action-get", "{}", &["--format=json"], |t| t.action_get().map(drop));
    sends("secret-ids", "[]", &["--format=json"], |t| t.secret_ids().map(drop));
    let named = ["--format=json", "data"];
    sends("storage-list", "[]", &named, |t| t.storage_list("data").map(drop));
    let storage = r#"{"kind":"filesystem","location":"/srv"}"#;
    let data = "data/0".parse().unwrap();
    let by_id = ["--format=json", "-s", "data/0"];
    sends("storage-get", storage, &by_id, |t| t.storage_location(&data).map(drop));
}

#[test]
fn relations_are_named_by_their_whole_id() {
    sends("relation-ids", "[]", &["cos-agent", "--format=json"], |t| {
        t.relation_ids("cos-agent").map(drop)
    });
    sends("relation-list", "[]", &["--format=json", "-r", "cluster:3"], |t| {
        t.relation_list(&cluster()).map(drop)
    });
    sends("relation-list", "\"x\"", &["--format=json", "--app", "-r", "cluster:3"], |t| {
        t.relation_app(&cluster()).map(drop)
    });
    sends("relation-get", "{}", &["--format=json", "-r", "cluster:3", "-", "etcd/1"], |t| {
        t.relation_get(&cluster(), &Bag::Unit(unit())).map(drop)
    });
    sends("relation-get", "{}", &["--format=json", "-r", "cluster:3", "--app", "-", "etcd"], |t| {
        t.relation_get(&cluster(), &Bag::App("etcd".to_owned())).map(drop)
    });
    sends("network-get", "{}", &["--format=json", "cluster"], |t| {
        t.network_get("cluster", None).map(drop)
    });
    sends("network-get", "{}", &["--format=json", "db", "-r", "cluster:3"], |t| {
        t.network_get("db", Some(&cluster())).map(drop)
    });
    sends("network-get", "{}", &["--format=json", "cluster", "-r", "cluster:3"], |t| {
        t.relation_exists(&cluster()).map(drop)
    });

    sends("unit-get", "null", &["--format=json", "private-address"], |t| {
        t.unit_get(AddressKind::Private).map(drop)
    });
    sends("unit-get", "null", &["--format=json", "public-address"], |t| {
        t.unit_get(AddressKind::Public).map(drop)
    });
}

#[test]
fn databags_travel_on_standard_input_and_none_deletes() {
    let changes: Changes =
        [("gone".to_owned(), None), ("key".to_owned(), Some("-a=b\n".to_owned()))].into();
    let unit = sends("relation-set", "", &["-r", "cluster:3", "--file", "-"], |t| {
        t.relation_set(&cluster(), Scope::Unit, &changes)
    });
    assert_eq!(unit.stdin, r#"{"gone":"","key":"-a=b\n"}"#);
    sends("relation-set", "", &["-r", "cluster:3", "--app", "--file", "-"], |t| {
        t.relation_set(&cluster(), Scope::App, &changes)
    });
}

#[test]
fn nothing_to_write_runs_no_tool() {
    let fake = Fake::answering("");
    fake.tools().relation_set(&cluster(), Scope::App, &Changes::new()).unwrap();
    fake.tools().action_set(&BTreeMap::new()).unwrap();
    assert!(fake.last().is_none());
}

#[test]
fn messages_come_after_two_hyphens_even_when_they_look_like_options() {
    let message = "--help me\nplease\u{0}";
    sends("status-set", "", &["--application=False", "blocked", "--", "--help me please"], |t| {
        t.status_set(Scope::Unit, Status::Blocked, message)
    });
    sends("status-set", "", &["--application=True", "active"], |t| {
        t.status_set(Scope::App, Status::Active, " \n")
    });
    sends("juju-log", "", &["--log-level", "WARNING", "--", "--help me\nplease "], |t| {
        t.juju_log(Level::Warning, message)
    });
    sends("action-fail", "", &["--", "--help me please"], |t| t.action_fail(message));
    sends("action-log", "", &["--", "--help me please"], |t| t.action_log(message));
    sends("application-version-set", "", &["--", "-3.6.0"], |t| {
        t.application_version_set("-3.6.0")
    });
}

#[test]
fn long_messages_are_cut_between_characters() {
    let fake = Fake::answering("");
    fake.tools().status_set(Scope::Unit, Status::Active, &"ä".repeat(10_000)).unwrap();
    let message = fake.last().unwrap().arguments.pop().unwrap();
    assert_eq!(message.chars().count(), juju::MESSAGE_CHARS_MAX + 1);
    assert!(message.ends_with("ä…"));
}

#[test]
fn statuses_ports_and_resources_have_their_forms() {
    let app = ["--include-data", "--format=json", "--application=true"];
    sends("status-get", "{}", &app, |t| t.unit_statuses().map(drop));
    sends("open-port", "", &["2379/tcp"], |t| t.open_port(2379));
    sends("close-port", "", &["80/tcp"], |t| t.close_port(80));
    sends("resource-get", "", &["release"], |t| t.resource_get("release").map(drop));
}

#[test]
fn action_results_are_arguments_and_their_keys_are_checked_first() {
    let results = strings(&[("output", "a=b\nc"), ("result-map.message", "-x")]);
    sends("action-set", "", &["output=a=b\nc", "result-map.message=-x"], |t| {
        t.action_set(&results)
    });

    let fake = Fake::answering("");
    let long = "x".repeat(juju::RESULT_BYTES_MAX);
    for (results, says) in [
        (strings(&[("Output", "x")]), "`Output` is not a valid result key"),
        (strings(&[("a..b", "x")]), "`a..b` is not a valid result key"),
        (strings(&[("-a", "x")]), "`-a` is not a valid result key"),
        (strings(&[("a_b", "x")]), "`a_b` is not a valid result key"),
        (strings(&[("", "x")]), "`` is not a valid result key"),
        (strings(&[("stdout", "x")]), "`stdout` is reserved by Juju"),
        (strings(&[("a", "x"), ("a-b", "x"), ("a.b", "x")]), "`a.b` nests into `a`"),
        (strings(&[("a", &long)]), "the results have"),
        (strings(&[("a", "zero \0 byte")]), "argument 1 contains a zero byte"),
    ] {
        let error = fake.tools().action_set(&results).unwrap_err();
        assert!(matches!(error, Error::Invalid { .. }), "{error:?}");
        assert!(error.to_string().contains(says), "{error}");
    }
    assert!(fake.last().is_none());
}

#[test]
fn names_that_look_like_options_are_rejected_before_the_tool_runs() {
    let fake = Fake::answering("[]");
    for name in ["--format=yaml", "-", ""] {
        let error = fake.tools().relation_ids(name).unwrap_err();
        assert!(matches!(error, Error::Invalid { tool: "relation-ids", .. }), "{error:?}");
    }
    assert!(fake.last().is_none());
}

#[test]
fn secret_values_travel_in_private_files_that_are_gone_afterwards() {
    let content = SecretContent::new(strings(&[("password", "s3cret")])).unwrap();
    let (label, description) = (Some("root".to_owned()), Some("a user".to_owned()));
    let options = SecretOptions { label, description, owner: Scope::App };
    for code in [0, 1] {
        let fake = Fake::exiting(code, secret().as_str());
        let added = fake.tools().secret_add(&content, &options);
        assert!(!format!("{added:?}").contains("s3cret"), "{added:?}");
        assert_eq!(added.ok(), (code == 0).then(secret));

        let mut arguments = fake.last().unwrap().arguments;
        let file = arguments.pop().unwrap();
        assert_eq!(
            arguments,
            ["--label", "root", "--description", "a user", "--owner", "application"]
        );
        let path =
            file.strip_prefix("password#file=").unwrap().strip_suffix(" 600 700 s3cret").unwrap();
        assert!(!std::path::Path::new(path).parent().unwrap().exists());
    }
}

#[test]
fn secrets_are_read_granted_and_removed_by_id() {
    let id = "secret:9m4e2mr0ui3e8a215n4g";
    let by_id = SecretRef::Id(secret());
    let by_label = SecretRef::Label("root".to_owned());
    let map = r#"{"password":"s3cret"}"#;

    sends("secret-get", map, &["--format=json", id, "--peek"], |t| {
        t.secret_get(&by_id, SecretView::Peek).map(drop)
    });
    sends("secret-get", map, &["--format=json", "--label", "root", "--refresh"], |t| {
        t.secret_get(&by_label, SecretView::Refresh).map(drop)
    });
    let info = r#"{"secret:9m4e":{"revision":2}}"#;
    sends("secret-info-get", info, &["--format=json", id], |t| t.secret_info_get(&by_id).map(drop));
    sends("secret-info-get", info, &["--format=json", "--label", "root"], |t| {
        t.secret_info_get(&by_label).map(drop)
    });
    sends("secret-grant", "", &["--relation", "cluster:3", id], |t| {
        t.secret_grant(&secret(), &cluster())
    });

    sends("secret-remove", "", &[id], |t| t.secret_remove(&secret(), None));
    sends("secret-remove", "", &[id, "--revision", "2"], |t| t.secret_remove(&secret(), Some(2)));
}
