//! Timers that call `juju-exec`.

use model::{EXEC_HOOK, Model};

use crate::tiny::deployed;

/// A `config-changed` hook that sets a timer for `script` once option `word` is set, and then runs `more`.
fn with_timer(options: &str, script: &str, more: &str) -> Model {
    let hook = format!(
        "[ -n \"$(config-get word)\" ] || exit 0\n\
         systemd-run --unit=tiny-1 --timer-property=AccuracySec=1ms {options} juju-exec tiny/0 '{script}'\n{more}"
    );
    let model = deployed(&[("config-changed", &hook)], 1);
    model.set_config("tiny", &[("word", "now")]).unwrap();
    model.step();
    // Juju 4 may repeat config-changed.
    model.set_config("tiny", &[("word", "")]).unwrap();
    model
}

fn commands(model: &Model) -> usize {
    model.journal().iter().filter(|entry| entry.hook == EXEC_HOOK).count()
}

#[test]
fn a_failed_command_commits_its_writes_and_is_restarted_up_to_the_limit() {
    let restarts = "--property=Restart=on-failure --property=RestartSec=10ms \
                    --property=StartLimitBurst=3";
    let script = "relation-set -r $(relation-ids cluster) said=yes; exit 1";
    let model = with_timer(restarts, script, "");
    model.drain().unwrap();
    assert_eq!(commands(&model), 3);
    assert_eq!(model.databag("tiny:cluster", "tiny/0")["said"], "yes");
    assert_ne!(model.status().units["tiny/0"].status.status, "error");
}

#[test]
fn a_timer_ends_with_a_stop_or_a_reboot() {
    let model = with_timer("--on-active=4s", "true", "systemctl stop 'tiny-*.timer'");
    model.drain().unwrap();
    assert_eq!(commands(&model), 0);

    let model = with_timer("--on-active=4s", "true", "");
    model.kill_machine("tiny/0").unwrap();
    model.start_machine("tiny/0").unwrap();
    model.drain().unwrap();
    assert_eq!(commands(&model), 0);
}
