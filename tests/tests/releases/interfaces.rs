//! Every name that a release offered to people and programs still exists.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use quorate_tests::{Cluster, ClusterConfig, Process, Server, Suite, WebRequest, cases, fetch};
use serde_yaml::Value;

use super::{RELEASES, output, quoratectl, stored_file};

/// The commands of `quorate` whose help pages define the flags of `flags.txt`.
const COMMANDS: [&str; 10] = [
    "",
    "admin",
    "admin lock take",
    "boot",
    "discovery",
    "gateway start",
    "grpc-proxy start",
    "recover",
    "snapshot restore",
    "snapshot status",
];

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        released_flags_still_exist,
        released_quoratectl_commands_and_flags_still_exist,
        released_metrics_are_still_exported
    );
    cases!(suite.case(None), released_charm_options_actions_and_endpoints_still_exist);
}

async fn released_flags_still_exist(server: Server) {
    let mut found = BTreeSet::new();
    for command in COMMANDS {
        let mut quorate = Process::command(&server.path);
        let help = output(quorate.args(command.split_whitespace()).arg("--help"));
        found.extend(defined_flags(&help).map(str::to_owned));
    }
    assert_none_is_missing("flags.txt", &found);
}

async fn released_quoratectl_commands_and_flags_still_exist(server: Server) {
    let released = released("quoratectl.txt");
    let commands = released.iter().map(String::as_str).filter(|line| !line.contains("--"));
    let mut found = BTreeSet::new();
    for command in commands.chain([""]) {
        // This fails for a command that no longer exists.
        let help = output(quoratectl(&server).args(command.split_whitespace()).arg("--help"));
        found.insert(command.to_owned());
        found.extend(defined_flags(&help).map(|it| format!("{command} {it}").trim().to_owned()));
    }
    assert_none_is_missing("quoratectl.txt", &found);
}

async fn released_metrics_are_still_exported(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1).flag("--metrics=extensive")).await;
    let request = WebRequest::get(&cluster.members[0].client_address(), "/metrics");
    let page = fetch(request).await.unwrap().body;
    let names = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    assert_none_is_missing("metrics.txt", &names.map(str::to_owned).collect());
}

/// Options and parameters also keep their types, and endpoints their interfaces.
async fn released_charm_options_actions_and_endpoints_still_exist() {
    let [config, actions, metadata] = ["config.yaml", "actions.yaml", "metadata.yaml"].map(yaml);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut found = BTreeSet::new();
    for (name, option) in entries(&config["options"]) {
        found.insert(format!("option {name} {}", text(&option["type"])));
    }
    for (action, definition) in entries(&actions) {
        found.insert(format!("action {action}"));
        for (name, parameter) in entries(&definition["params"]) {
            found.insert(format!("param {action} {name} {}", text(&parameter["type"])));
        }
    }
    for role in ["provides", "requires", "peers"] {
        for (name, endpoint) in entries(&metadata[role]) {
            found.insert(format!("{role} {name} {}", text(&endpoint["interface"])));
        }
    }
    found.extend(entries(&metadata["storage"]).map(|(name, _)| format!("storage {name}")));
    found.extend(entries(&metadata["resources"]).map(|(name, _)| format!("resource {name}")));
    assert_none_is_missing("charm.txt", &found);
}

fn assert_none_is_missing(list: &str, found: &BTreeSet<String>) {
    let released = released(list);
    let missing: Vec<&String> = released.difference(found).collect();
    assert!(missing.is_empty(), "released in tests/stored/*/{list}, but missing now: {missing:#?}");
}

/// The lines of this list in all releases that have the list.
fn released(list: &str) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for file in RELEASES.map(|release| stored_file(release, list)) {
        if file.exists() {
            lines.extend(fs::read_to_string(file).unwrap().lines().map(str::to_owned));
        }
    }
    assert!(!lines.is_empty(), "no release has {list}");
    lines
}

/// The long flags that start a line of a help page, alone or after a short flag such as `-h,`.
fn defined_flags(help: &str) -> impl Iterator<Item = &str> {
    help.lines().filter_map(|line| {
        let is_short = |word: &&str| word.len() == 3 && word.starts_with('-');
        let word = line.split_whitespace().find(|word| !is_short(word))?;
        let name = word.split(['[', '=', '.']).next()?;
        name.starts_with("--").then_some(name)
    })
}

/// One of the charm's descriptors in the root of the repository.
fn yaml(name: &str) -> Value {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name);
    serde_yaml::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

/// The entries of a mapping; none if the mapping is absent.
fn entries(mapping: &Value) -> impl Iterator<Item = (&str, &Value)> {
    mapping.as_mapping().into_iter().flatten().map(|(name, value)| (name.as_str().unwrap(), value))
}
