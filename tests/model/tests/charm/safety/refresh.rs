//! Whether Juju accepts a refresh from the descriptors of the previous release.

use std::fs;
use std::path::Path;

use model::{Model, Options, Version};
use serde_json::Value;

use crate::common::APP;

/// Relations at each endpoint that has no limit.
const RELATIONS: u64 = 10;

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

/// Juju accepts the manual's command for an application of the previous release that uses every endpoint, storage and
/// option. No hook runs.
pub fn documented_refresh_is_accepted_from_the_previous_release(juju: Version) {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let released = workspace.join("tests/stored/0.6");
    let yaml = |name: &str| {
        serde_yaml::from_str::<Value>(&fs::read_to_string(released.join(name)).unwrap()).unwrap()
    };
    let (metadata, config) = (yaml("metadata.yaml"), yaml("config.yaml"));
    let names = |map: &Value| {
        map.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect::<Vec<_>>()
    };
    let (model, storage) =
        (Model::new(Options { juju, ..Options::default() }).unwrap(), names(&metadata["storage"]));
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
    let refreshed = refresh_as_documented(&model, &workspace, tempfile::tempdir().unwrap().path());
    refreshed.unwrap_or_else(|error| {
        panic!("Juju refuses the refresh from {}: {error}", released.display())
    });
}
