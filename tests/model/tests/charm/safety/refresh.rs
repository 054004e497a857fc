//! `juju refresh` from the charm of an earlier release.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use model::{Model, Options, Version};
use serde_json::{Value, json};

use crate::common::{APP, Etcd, Etcdctl, SteadyWrites, tree};

/// Relations at each endpoint that has no limit.
const RELATIONS: u64 = 10;

/// The releases to refresh from, each with the variable that names its unpacked charm.
pub const EARLIER_CHARMS: [(&str, &str); 2] =
    [("0_2", "QUORATE_TEST_CHARM_0_2"), ("0_4", "QUORATE_TEST_EARLIER_CHARM")];

/// The unpacked charm to refresh from.
pub fn earlier_charm(variable: &str) -> Result<PathBuf, String> {
    let found = std::env::var_os(variable).map(PathBuf::from);
    found.ok_or_else(|| {
        format!("needs a released charm in {variable}: run `cargo xtask test --all`")
    })
}

/// Runs the `juju refresh` command of the manual. Its resources are empty files in `dir`.
fn refresh_as_documented(model: &Model, charm: &Path, dir: &Path) -> model::Result<()> {
    let manual = include_str!("../../../../../docs/guide/upgrade.md");
    let command = manual.lines().find(|line| line.starts_with("juju refresh ")).unwrap();
    let mut resources = Vec::new();
    for flag in command.split("--resource ").skip(1) {
        let (name, file) = flag.split_whitespace().next().unwrap().split_once('=').unwrap();
        assert!(manual.contains(&format!("touch {file}")), "the manual does not create {file}");
        fs::write(dir.join(file), "").unwrap();
        resources.push((name, dir.join(file)));
    }
    model.refresh_with(
        APP,
        charm,
        &resources.iter().map(|(name, file)| (*name, file.as_path())).collect::<Vec<_>>(),
    )
}

/// Juju accepts the manual's command for an application of each released charm that uses every endpoint, storage and
/// option. No hook runs.
pub fn is_accepted_from_every_release() {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let releases: Vec<_> = fs::read_dir(workspace.join("tests/stored"))
        .unwrap()
        .map(|one| one.unwrap().path())
        .filter(|one| one.is_dir())
        .collect();
    assert!(releases.len() >= 4, "{releases:?}");
    for released in releases {
        let yaml = |name: &str| {
            serde_yaml::from_str::<Value>(&fs::read_to_string(released.join(name)).unwrap())
                .unwrap()
        };
        let (metadata, config) = (yaml("metadata.yaml"), yaml("config.yaml"));
        let names = |map: &Value| {
            map.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect::<Vec<_>>()
        };
        let (model, storage) =
            (Model::new(Options::default()).unwrap(), names(&metadata["storage"]));
        model
            .deploy(&released, APP, 1, &[], &storage.iter().map(String::as_str).collect::<Vec<_>>())
            .unwrap();
        for name in names(&config["options"]) {
            let value = if config["options"][&name]["type"] == "boolean" { "true" } else { "1" };
            model.set_config(APP, &[(&name, value)]).unwrap();
        }
        for (role, endpoint) in ["provides", "requires"]
            .into_iter()
            .flat_map(|role| names(&metadata[role]).into_iter().map(move |name| (role, name)))
        {
            for number in 0..metadata[role][&endpoint]["limit"].as_u64().unwrap_or(RELATIONS) {
                model.deploy_consumer(&format!("{endpoint}-{number}"), 1).unwrap();
                model
                    .relate(&format!("{endpoint}-{number}:etcd"), &format!("{APP}:{endpoint}"))
                    .unwrap();
            }
        }
        let refreshed =
            refresh_as_documented(&model, &workspace, tempfile::tempdir().unwrap().path());
        refreshed.unwrap_or_else(|error| {
            panic!("Juju refuses the refresh from {}: {error}", released.display())
        });
    }
}

/// Three units with mTLS and authentication are refreshed while a client writes. No write fails or is lost, and the members keep their
/// identities and settings, and the clients their endpoints and credentials. A unit added afterwards is like the others.
pub fn under_writes(juju: Version, variable: &str) {
    let (earlier, current) = (earlier_charm(variable).unwrap(), tree().unwrap());
    let options = Options { seed: 87, juju, is_parallel: true, ..Options::default() };
    let etcd = Etcd::of(Model::new(options).unwrap());
    let has_auth_option =
        fs::read_to_string(earlier.join("config.yaml")).unwrap().contains("\n  auth:");
    let mut config =
        vec![("tls", "true"), ("client-cert-auth", "true"), ("extra-args", "--bcrypt-cost=4")];
    config.extend(has_auth_option.then_some(("auth", "true")));
    etcd.model.deploy(&earlier, APP, 3, &config, &[]).unwrap();
    for endpoint in ["db", "client", "proxy"] {
        etcd.model.deploy_consumer(endpoint, 1).unwrap();
        etcd.model.relate(&format!("{endpoint}:etcd"), &format!("{APP}:{endpoint}")).unwrap();
    }
    etcd.becomes_healthy();
    let (earlier_version, current_version) = (version_in(&earlier), version_in(&current));
    assert_ne!(earlier_version, current_version, "{variable} names a charm of this version");
    assert_eq!(running_versions(&etcd), vec![Some(earlier_version); 3]);
    let before = behaviour(&etcd);
    let client = Etcdctl::of_relation(&etcd, "etcd:db", "etcd/0");
    if !has_auth_option {
        for command in [
            "user add root:secret",
            "user add db:secret",
            "user grant-role root root",
            "user grant-role db root",
            "auth enable",
        ] {
            client.run(&command.split(' ').collect::<Vec<_>>()).unwrap();
        }
    }
    let rejects_strangers = || {
        let error = client
            .run(&["--user=stranger:secret", "get", "before"])
            .expect_err("authentication is off");
        assert!(error.contains("authentication failed"), "{error}");
    };
    rejects_strangers();
    client.put("before", "the refresh");
    let writes = SteadyWrites::start(&etcd);
    let resources = tempfile::tempdir().unwrap();
    refresh_as_documented(&etcd.model, &current, resources.path()).unwrap();
    etcd.settle("all members run the new release", |etcd| {
        running_versions(etcd).iter().all(|version| version.as_ref() == Some(&current_version))
    });
    etcd.model.update_status();
    etcd.becomes_healthy();
    let written = writes.end();

    let after = behaviour(&etcd);
    for key in before.keys().chain(after.keys()) {
        assert_eq!(before.get(key), after.get(key), "{key} has changed");
    }
    assert_eq!(client.get("before"), "the refresh");
    rejects_strangers();
    let keys = client.run(&["get", "--prefix", "--keys-only", "load/"]).unwrap();
    assert_eq!(keys.split_whitespace().count(), written.acknowledged);
    assert!(client.without_certificate().run(&["get", "load/0"]).is_err());
    let health = etcd.model.run_action("etcd/0", "health", &json!({})).unwrap();
    assert_eq!(health.results["cluster"], "healthy");

    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(running_versions(&etcd), vec![Some(current_version); 4]);
    let settings = |unit: &str| {
        let address = etcd.model.address(unit).unwrap().to_string();
        let root = etcd.model.root(unit).unwrap().display().to_string();
        let text = member_settings(&etcd, unit).replace(&root, "").replace(&address, "");
        text.replace(&unit.replace('/', "-"), "")
    };
    assert_eq!(settings("etcd/3"), settings("etcd/0"));
}

/// Everything that clients and members depend on, by name.
fn behaviour(etcd: &Etcd) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for unit in etcd.units() {
        let mut note = |key: &str, value: String| found.insert(format!("{unit} {key}"), value);
        let status = etcd.agent(&unit).unwrap();
        for key in ["cluster_id", "member_id", "quota_bytes"] {
            note(key, status[key].to_string());
        }
        note("settings", member_settings(etcd, &unit));
        note("ports", etcd.model.status().units[&unit].ports.join(","));
        for endpoint in ["etcd:db", "etcd:client", "etcd:proxy"] {
            for (key, value) in etcd.model.databag(endpoint, &unit) {
                note(&format!("{endpoint} {key}"), value);
            }
        }
    }
    found
}

fn member_settings(etcd: &Etcd, unit: &str) -> String {
    let file = format!("etc/quorate/{}/member.env", unit.replace('/', "-"));
    let text = fs::read_to_string(etcd.model.root(unit).unwrap().join(file)).unwrap();
    text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n")
}

/// The Quorate version that each unit's running member reports; `None` for a member that does not respond. The link
/// `current` would not prove a restart, because it changes first.
fn running_versions(etcd: &Etcd) -> Vec<Option<String>> {
    let version = |unit: &String| etcd.agent(unit)?["version"].as_str().map(number_of);
    etcd.units().iter().map(version).collect()
}

/// The Quorate version of the member that an unpacked charm bundles.
fn version_in(charm: &Path) -> String {
    let output = Command::new(charm.join("bin/quorate")).arg("--version").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    number_of(text.lines().find_map(|line| line.strip_prefix("quorate Version: ")).unwrap())
}

/// The `X.Y.Z` of a version, without the commit that may follow.
fn number_of(version: &str) -> String {
    version.chars().take_while(|it| it.is_ascii_digit() || *it == '.').collect()
}
