//! Parsing of tool output, in the forms that different Juju versions print.

use crate::fake::Fake;
use juju::{AddressKind, Bag, Error, RelationId, Result, SecretRef, SecretView, Tools, UnitName};

/// Returns the result of `call` when the tool prints `stdout`.
fn reads<T>(tool: &str, stdout: impl AsRef<[u8]>, call: impl FnOnce(&Tools) -> Result<T>) -> T {
    tried(tool, stdout, call).unwrap_or_else(|error| panic!("{error}"))
}

fn tried<T>(
    tool: &str,
    stdout: impl AsRef<[u8]>,
    call: impl FnOnce(&Tools) -> Result<T>,
) -> Result<T> {
    let fake = Fake::answering(stdout);
    let result = call(&fake.tools());
    assert_eq!(fake.last().unwrap().tool, tool);
    result
}

fn cluster() -> RelationId {
    "cluster:3".parse().unwrap()
}

fn unit(name: &str) -> UnitName {
    name.parse().unwrap()
}

#[test]
fn null_and_empty_output_parse_as_empty() {
    for nothing in ["null\n", "", "\n"] {
        assert_eq!(reads("config-get", nothing, Tools::config_get).names().count(), 0);
        assert_eq!(reads("action-get", nothing, Tools::action_get).names().count(), 0);
        assert_eq!(reads("relation-ids", nothing, |t| t.relation_ids("x")), []);
        assert_eq!(reads("relation-list", nothing, |t| t.relation_list(&cluster())), []);
        assert_eq!(reads("relation-list", nothing, |t| t.relation_app(&cluster())), None);
        let bag = Bag::Unit(unit("etcd/0"));
        assert!(reads("relation-get", nothing, |t| t.relation_get(&cluster(), &bag)).is_empty());
        assert!(reads("goal-state", nothing, Tools::goal_state).is_empty());
        assert!(reads("opened-ports", nothing, Tools::opened_ports).is_empty());
        assert_eq!(reads("storage-list", nothing, |t| t.storage_list("data")), []);
        assert_eq!(reads("secret-ids", nothing, Tools::secret_ids), []);
        assert_eq!(reads("resource-get", "\n", |t| t.resource_get("x")), None);
        assert_eq!(reads("unit-get", nothing, |t| t.unit_get(AddressKind::Public)), None);
        assert_eq!(
            reads("network-get", nothing, |t| t.network_get("x", None)).bind_address(),
            None
        );
    }
}

#[test]
fn empty_output_from_is_leader_is_an_error() {
    assert!(reads("is-leader", "true\n", Tools::is_leader));
    assert!(!reads("is-leader", "false\n", Tools::is_leader));
    for answer in ["null", "", "True", "\"true\""] {
        let error = tried("is-leader", answer, Tools::is_leader).unwrap_err();
        assert!(matches!(error, Error::UnexpectedOutput { tool: "is-leader", .. }), "{error:?}");
    }
}

#[test]
fn configuration_keeps_its_types() {
    let json = r#"{"port":2379,"bin-source":"","debug":false,"extra-args":"--log-level=debug"}"#;
    let config = reads("config-get", json, Tools::config_get);
    assert_eq!(config.int("port").unwrap(), Some(2379));
    assert_eq!(config.string("bin-source").unwrap(), Some(""));
    assert_eq!(config.bool("debug").unwrap(), Some(false));
    assert_eq!(config.string("absent").unwrap(), None);
}

#[test]
fn relation_ids_and_unit_names_are_validated() {
    let ids =
        reads("relation-ids", r#"["cos-agent:1","cos-agent:12"]"#, |t| t.relation_ids("cos-agent"));
    assert_eq!(ids.iter().map(RelationId::number).collect::<Vec<_>>(), [1, 12]);
    let units = reads("relation-list", r#"["etcd/10","etcd/2"]"#, |t| t.relation_list(&cluster()));
    assert_eq!(units, [unit("etcd/10"), unit("etcd/2")]);
    let app = reads("relation-list", r#""my-app""#, |t| t.relation_app(&cluster()));
    assert_eq!(app.as_deref(), Some("my-app"));
    let error = tried("relation-list", r#"["etcd"]"#, |t| t.relation_list(&cluster())).unwrap_err();
    assert!(error.to_string().contains("`etcd` is not the name of a unit"), "{error}");
}

#[test]
fn a_network_has_bind_and_ingress_addresses() {
    let json = r#"{"bind-addresses":[
          {"mac-address":"","interface-name":"lo","addresses":null},
          {"mac-address":"0a:00","interface-name":"eth0","addresses":[
            {"hostname":"","value":"10.0.0.7","cidr":"10.0.0.0/24"}]}],
        "egress-subnets":["10.0.0.7/32"],"ingress-addresses":["203.0.113.9","10.0.0.7"]}"#;
    let network = reads("network-get", json, |t| t.network_get("cluster", None));
    assert_eq!(network.bind_address(), Some("10.0.0.7"));
    assert_eq!(network.ingress_address(), Some("203.0.113.9"));
    let empty = r#"{"bind-addresses":null,"ingress-addresses":null}"#;
    let empty = reads("network-get", empty, |t| t.network_get("cluster", None));
    assert_eq!((empty.bind_address(), empty.ingress_address()), (None, None));
}

#[test]
fn goal_state_lists_units_that_have_not_joined_yet() {
    let json = r#"{"units":{"etcd/0":{"status":"active","since":"2026-11-21 10:00:00Z"},
            "etcd/10":{"status":"dying","since":""},"etcd/2":{"status":"allocating"}},
        "relations":{"proxy":{"app":{"status":"joined"},"app/0":{"status":"joined"}}}}"#;
    let state = reads("goal-state", json, Tools::goal_state);
    assert_eq!(
        state,
        [(unit("etcd/0"), false), (unit("etcd/2"), false), (unit("etcd/10"), true)].into()
    );
}

#[test]
fn the_statuses_of_the_units_are_read() {
    let unit_status = r#"{"message":"hi","status":"active","status-data":{}}"#;

    let json = format!(
        r#"{{"application-status":{{"message":"","status":"waiting","status-data":{{}},
            "units":{{"etcd/0":{unit_status}}}}}}}"#
    );
    let status = &reads("status-get", json, Tools::unit_statuses)[&unit("etcd/0")];
    assert_eq!((status.status.as_str(), status.message.as_str()), ("active", "hi"));
}

#[test]
fn ports_storages_and_addresses_are_read() {
    let ports =
        reads("opened-ports", r#"["2379/tcp","8000-8010/udp","icmp"]"#, Tools::opened_ports);
    assert_eq!(ports, [2379]);

    let ids = reads("storage-list", r#"["data/7"]"#, |t| t.storage_list("data"));
    let json = r#"{"kind":"filesystem","location":"/srv/data/7"}"#;
    let storage = reads("storage-get", json, |t| t.storage_location(&ids[0]));
    assert_eq!(storage.to_str(), Some("/srv/data/7"));
    assert!(tried("storage-get", "null", |t| t.storage_location(&ids[0])).is_err());
    let address = reads("unit-get", r#""10.0.0.7""#, |t| t.unit_get(AddressKind::Private));
    assert_eq!(address.as_deref(), Some("10.0.0.7"));
}

#[test]
fn an_unattached_resource_is_none_and_other_failures_are_errors() {
    let path = reads("resource-get", "/var/lib/juju/release", |t| t.resource_get("release"));
    assert_eq!(path.unwrap().to_str(), Some("/var/lib/juju/release"));

    let absent = "ERROR could not download resource: resource \"release\" not found\n";
    let fake = Fake::exiting(1, absent);
    assert_eq!(fake.tools().resource_get("release").unwrap(), None);

    let broken = "ERROR could not download resource: connection refused\n";
    let fake = Fake::exiting(1, broken);
    let error = fake.tools().resource_get("release").unwrap_err();
    assert!(error.to_string().contains("connection refused"), "{error}");
}

#[test]
fn a_path_need_not_be_utf8() {
    use std::os::unix::ffi::OsStrExt;
    let path = reads("resource-get", b"/tmp/\xff", |t| t.resource_get("release")).unwrap();
    assert_eq!(path.as_os_str().as_bytes(), b"/tmp/\xff");
}

#[test]
fn secrets_are_read_and_parse_errors_hide_their_values() {
    let by_label = SecretRef::Label("root".to_owned());
    let content = reads("secret-get", r#"{"password":"s3cret"}"#, |t| {
        t.secret_get(&by_label, SecretView::Peek)
    });
    assert_eq!(content.get("password"), Some("s3cret"));
    for wrong in [r#""s3cret""#, r#"{"password":["s3cret"]}"#, "s3cret", ""] {
        let result = tried("secret-get", wrong, |t| t.secret_get(&by_label, SecretView::Peek));
        let error = result.unwrap_err();
        assert!(matches!(error, Error::UnexpectedOutput { .. }), "{error:?}");
        assert!(!format!("{error} {error:?}").contains("s3cret"), "{error:?}");
    }

    let json = r#"{"secret:9m4e":{"revision":2,"label":"root","owner":"application",
        "description":"","rotation":"never","rotates":null,"access":[]}}"#;
    let info = reads("secret-info-get", json, |t| t.secret_info_get(&by_label));
    assert_eq!((info.id.as_str(), info.revision), ("secret:9m4e", 2));
    assert!(info.description.is_empty() && !info.is_granted);
    let granted = json.replace("[]", r#"[{"target":"application-app","role":"view"}]"#);
    assert!(reads("secret-info-get", granted, |t| t.secret_info_get(&by_label)).is_granted);
    assert!(tried("secret-info-get", "{}", |t| t.secret_info_get(&by_label)).is_err());
}
