//! The checks and setup that systemd performs before it runs a service.

use std::path::PathBuf;

use model::Model;

use crate::tiny::deployed;

/// A machine with one service `s` that has these settings.
fn machine(unit: &str, service: &str) -> (Model, PathBuf) {
    let model = deployed(&[], 1);
    let root = model.root("tiny/0").unwrap();
    let text = format!("[Unit]\n{unit}\n[Service]\nRestart=always\nRestartSec=0\n{service}\n")
        .replace("ROOT", &root.display().to_string());
    let path = root.join("etc/systemd/system/s.service");
    std::fs::write(path, format!("{text}ExecStart=/bin/sleep 1000\n")).unwrap();
    (model, root)
}

fn systemctl(model: &Model, args: &[&str]) -> (u8, String) {
    model.systemctl("tiny/0", args).unwrap()
}

fn state(model: &Model) -> String {
    systemctl(model, &["show", "-p", "ActiveState,NRestarts", "--value", "s"]).1.replace('\n', " ")
}

#[test]
fn a_start_with_an_unmet_condition_is_skipped_without_failing() {
    let conditions = [
        ("ConditionPathExists=ROOT/marker", ""),
        ("", "ExecCondition=/bin/sh -c 'test -e ROOT/marker || exit 254'"),
        // The namespace setup fails, which counts as an ordinary exit code.
        ("", "ExecCondition=/bin/true\nReadWritePaths=ROOT/marker"),
    ];
    for (unit, service) in conditions {
        let (model, root) = machine(unit, service);
        assert_eq!(systemctl(&model, &["start", "s"]), (0, String::new()), "{unit}{service}");
        assert_eq!(state(&model), "inactive 0 ", "{unit}{service}");
        std::fs::write(root.join("marker"), "").unwrap();
        assert_eq!(systemctl(&model, &["start", "s"]), (0, String::new()), "{unit}{service}");
        assert_eq!(state(&model), "active 0 ", "{unit}{service}");
    }
}

#[test]
fn an_assertion_that_does_not_hold_fails_the_start() {
    let (model, _) = machine("AssertPathExists=ROOT/marker", "");
    let failure = "Assertion failed on job for s.service.\n".to_owned();
    assert_eq!(systemctl(&model, &["start", "s"]), (1, failure));
    assert_eq!(state(&model), "inactive 0 ");
}

#[test]
fn a_condition_that_is_killed_or_exits_with_255_is_a_failure() {
    for condition in ["exit 255", "kill -9 $$$$"] {
        let service = format!("ExecCondition=/bin/sh -c '{condition}'\nRestart=no");
        let (model, _) = machine("", &service);
        assert_eq!(systemctl(&model, &["start", "s"]).0, 1, "{condition}");
        assert_eq!(state(&model), "failed 0 ", "{condition}");
    }
}

#[test]
fn a_service_comes_up_once_the_paths_it_names_are_there() {
    let (model, root) = machine("StartLimitIntervalSec=0", "ReadWritePaths=-/none ROOT/data");
    assert_eq!(systemctl(&model, &["start", "s"]).0, 1);
    std::fs::create_dir(root.join("data")).unwrap();
    let is_up = |model: &Model| state(model).starts_with("active");
    model.settle(std::time::Duration::from_secs(20), "the service to start again", is_up).unwrap();
    assert!(!state(&model).ends_with(" 0 "), "{}", state(&model));
}

#[test]
fn a_boot_makes_the_folders_that_tmpfiles_describes() {
    let (model, root) = machine("", "");
    std::fs::write(
        root.join("usr/lib/tmpfiles.d/s.conf"),
        format!("d {} 0700 - - -\n", root.join("var/lib/s/data").display()),
    )
    .unwrap();
    model.kill_machine("tiny/0").unwrap();
    model.start_machine("tiny/0").unwrap();
    assert!(root.join("var/lib/s/data").is_dir());
}

#[test]
fn an_unsupported_condition_is_rejected_by_name() {
    let (model, _) = machine("ConditionHost=here", "");
    let (code, text) = systemctl(&model, &["start", "s"]);
    assert!(code != 0 && text.contains("does not support ConditionHost="), "{code} {text}");
}
