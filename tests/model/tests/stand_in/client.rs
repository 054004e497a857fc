//! The `juju` executable is no kinder than Juju's.

use std::process::Command;

use model::{Controller, Options, Version};
use quorate_tests::eventually_blocking;
use tempfile::TempDir;

use crate::tiny;

struct Deployed {
    controller: Controller,
    charm: TempDir,
}

impl Deployed {
    fn new(juju: Version, scripts: &[(&str, &str)]) -> Self {
        let controller = Controller::start(Options { juju, ..Options::default() }).unwrap();
        let tiny = Self { controller, charm: tiny::charm(scripts) };
        assert_eq!(
            tiny.sh("juju add-model m --no-switch && juju deploy . tiny"),
            (0, String::new())
        );
        eventually_blocking("the unit is idle", || {
            tiny.sh("juju status --format json").1.contains("idle")
        });
        tiny
    }

    /// The exit code, and both streams.
    fn sh(&self, script: &str) -> (i32, String) {
        let mut command = Command::new("sh");
        command.env("PATH", format!("{}:/usr/bin:/bin", self.controller.client_dir.display()));
        command.env("JUJU_MODEL", "m").current_dir(&self.charm);
        let output = command.args(["-c", script]).output().unwrap();
        (
            output.status.code().unwrap(),
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
        )
    }
}

#[test]
fn exec_output_is_limited_to_16_mb() {
    let tiny = Deployed::new(Version::V3_6, &[]);
    let (code, output) = tiny.sh("juju exec --unit tiny/0 'yes | head -c 17000000'");
    assert!(code == 1 && output.contains("16 MB"), "{code}");
    assert_eq!(tiny.sh("juju exec --unit tiny/0 'printf a'"), (0, "a\n".into()));
}

#[test]
fn a_failed_action_exits_with_0_unless_its_executable_failed() {
    let actions =
        [("action:greet", "action-set a.b=c; action-fail no"), ("action:broken", "exit 3")];
    let tiny = Deployed::new(Version::V3_6, &actions);
    assert_eq!(
        tiny.sh("juju run tiny/0 greet"),
        (0, "Action id 1 failed: no\na:\n  b: c\n\n".into())
    );
    assert_eq!(tiny.sh("juju run tiny/0 broken").0, 1);
}

#[test]
fn a_hook_that_failed_once_stays_in_the_log() {
    let tiny = Deployed::new(Version::V3_6, &[("start", "[ -e tried ] || ! touch tried")]);
    let (_, log) = tiny.sh("juju debug-log --replay --no-tail --level ERROR");
    assert!(log.starts_with("unit-tiny-0: ") && log.contains(" hook \"start\" (via "), "{log}");
}

#[test]
fn what_juju_refuses_is_refused() {
    let tiny = Deployed::new(Version::V4_0, &[]);
    let ssh = r#"juju ssh --pty=false tiny/0 "sudo sh -c 'echo a'""#;
    for (script, code) in [
        ("juju add-unit", 2),
        ("juju kill tiny/0", 2),
        ("juju run tiny/0 greet --wait 30", 2),
        ("juju ssh tiny/0 --pty=false true", 2),
        ("juju deploy target/tiny.charm other", 1),
        ("juju remove-unit tiny/0", 1),
        ("JUJU_MODEL=other juju add-unit tiny", 1),
        (ssh, 1),
    ] {
        assert_eq!(tiny.sh(script).0, code, "{script}");
    }
    assert_eq!(
        tiny.sh(&format!("juju add-ssh-key 'ssh-ed25519 AAAA me' && {ssh}")),
        (0, "a\n".into())
    );
    assert_eq!(tiny.sh("echo y | juju remove-unit tiny/0").0, 0);
}
