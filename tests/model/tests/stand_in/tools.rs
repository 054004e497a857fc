//! The hook tools: outputs, errors, exit codes.

use model::{End, Version};

use crate::tiny::{charm, deployed, model};

#[test]
fn a_tool_called_after_its_hook_exited_fails_with_bad_context() {
    let model = deployed(&[("install", "env > $JUJU_CHARM_DIR/context")], 1);
    let root = model.root("tiny/0").unwrap();
    let context =
        std::fs::read_to_string(root.join("var/lib/juju/agents/unit-tiny-0/charm/context"))
            .unwrap();
    let vars: Vec<_> = context.lines().filter_map(|line| line.split_once('=')).collect();
    let path = vars.iter().find(|(key, _)| *key == "PATH").unwrap().1.split(':').next().unwrap();
    let output = std::process::Command::new(format!("{path}/config-get"))
        .env_clear()
        .envs(vars)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(
        String::from_utf8_lossy(&output.stderr)
            .starts_with("ERROR bad request: bad context: tiny/0-install-")
    );
}

#[test]
fn the_journal_records_the_tools_that_a_hook_called() {
    let install = "systemctl list-units >/dev/null || true; resource-get file || true\n\
                   is-leader; echo a=b | relation-set -r $(relation-ids cluster) --file -";
    let model = deployed(&[("start", install)], 1);
    let journal = model.journal();
    let start = journal.iter().find(|entry| entry.hook == "start").unwrap();
    assert_eq!(start.tools, ["resource-get", "is-leader", "relation-ids", "relation-set"]);
    assert_eq!(start.tool_calls, 5, "one was of the system");
}

#[test]
fn tools_that_a_juju_version_lacks_are_not_on_path() {
    let charm = charm(&[(
        "install",
        "for t in is-leader leader-get secret-add goal-state; do command -v $t >/dev/null && echo $t; done; true",
    )]);
    let expected = [
        (Version::V1_18, ""),
        (Version::V2_9, "is-leader\nleader-get\ngoal-state\n"),
        (Version::V3_6, "is-leader\nleader-get\nsecret-add\ngoal-state\n"),
        (Version::V4_0, "is-leader\nsecret-add\ngoal-state\n"),
    ];
    for (juju, tools) in expected {
        let model = model(1, juju);
        model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
        model.drain().unwrap();
        assert_eq!(model.journal()[0].output, tools, "{juju}");
    }
}

#[test]
fn tool_outputs_errors_and_exit_codes_match_juju() {
    let install = "config-get --format=json; config-get nothing --format json; config-get word; goal-state --format=json\n\
        network-get cluster --bind-address; relation-list -r 99 || echo $?; status-set bad || echo $?; config-get --what || echo $?\n\
        juju-log -- -dash; status-set --application=True active -- -dash; status-get --format=json --application=true\n\
        network-get nothing || echo $?; action-get || echo $?";
    let model = deployed(&[("install", install)], 1);
    let entry = &model.journal()[0];
    assert_eq!(entry.end, End::Done, "{}", entry.output);
    for part in [
        "{\"port\":7}\nnull\n",
        "\"units\":{\"tiny/0\":",
        "\n2\n2\n2\n",
        "\"application-status\":{\"message\":\"-dash\",\"status\":\"active\"",
        "ERROR option provided but not defined: --what",
        "ERROR invalid status \"bad\", expected one of [maintenance blocked waiting active]",
        "ERROR no network config found for binding \"nothing\"",
        "ERROR not running an action",
    ] {
        assert!(entry.output.contains(part), "no {part} in {}", entry.output);
    }
}
