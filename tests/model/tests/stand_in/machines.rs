//! Machines: their storage, their services, their power.

use std::path::Path;

use model::{End, Fault, FaultKind, Model, Version};

use crate::tiny::{charm, deployed, model};

#[test]
fn storage_survives_scale_to_zero_and_is_attached_again() {
    let charm = charm(&[(
        "data-storage-attached",
        "cat $JUJU_STORAGE_LOCATION/note 2>/dev/null || echo $JUJU_UNIT_NAME > $JUJU_STORAGE_LOCATION/note",
    )]);
    let model = model(1, Version::V3_6);
    model.deploy(charm.path(), "tiny", 1, &[], &["data"]).unwrap();
    model.drain().unwrap();
    model.remove_unit("tiny/0").unwrap();
    model.drain().unwrap();
    assert!(model.units("tiny").is_empty());
    assert_eq!(
        model.add_unit_with_storage("tiny", "data/0").unwrap(),
        "tiny/1",
        "numbers are not used again"
    );
    model.drain().unwrap();
    let entry = model.journal().into_iter().find(|entry| entry.unit == "tiny/1").unwrap();
    assert_eq!(entry.output, "tiny/0\n");
}

#[test]
fn services_really_run_and_die_with_their_machine() {
    let service = "mkdir -p $R/etc; echo WORD=\"'two words'\" > $R/etc/env\n\
        cat > $R/etc/systemd/system/s.service <<X\n\
        [Service]\nType=notify\nEnvironmentFile=-$R/none\nEnvironmentFile=$R/etc/env\nRestart=always\nRestartSec=1\nRuntimeDirectory=s\n\
        ExecStart=$READY \\$WORD \\${WORD} //0.0.0.0:1\n[Install]\nWantedBy=multi-user.target\nX\n\
        systemctl daemon-reload; systemctl enable --now s.service; systemctl is-active s; systemctl show -p MainPID s";
    let program = format!("READY={}; [ -x $READY ]\n", env!("CARGO_BIN_EXE_ready-service"));
    let model = deployed(&[("install", &format!("R=$QUORATE_CHARM_ROOT\n{program}{service}"))], 1);
    let entry = &model.journal()[0];
    assert_eq!(entry.end, End::Done, "{}", entry.output);
    let root = model.root("tiny/0").unwrap();
    assert_eq!(
        std::fs::read_to_string(root.join("run/s/args")).unwrap(),
        format!("two|words|two words|//{}:1", model.address("tiny/0").unwrap())
    );
    let pid = |model: &Model| {
        model
            .systemctl("tiny/0", &["show", "-p", "MainPID", "--value", "s"])
            .unwrap()
            .1
            .trim()
            .to_owned()
    };
    let first = pid(&model);
    assert!(Path::new("/proc").join(&first).exists());
    model.systemctl("tiny/0", &["restart", "s"]).unwrap();
    let second = pid(&model);
    assert_ne!(first, second);
    model.kill_machine("tiny/0").unwrap();
    assert!(!Path::new("/proc").join(&second).exists());
    assert!(!model.step(), "no hook runs on a machine that is down");
    model.start_machine("tiny/0").unwrap();
    model
        .settle(std::time::Duration::from_secs(10), "the enabled service to run", |model| {
            model.systemctl("tiny/0", &["is-active", "s"]).unwrap().0 == 0
        })
        .unwrap();
    let third = pid(&model);
    drop(model);
    assert!(!Path::new("/proc").join(third).exists(), "nothing outlives the model");
}

#[test]
fn a_hook_interrupted_by_power_loss_is_rerun_after_boot() {
    let charm = charm(&[("start", "relation-ids cluster >/dev/null; status-set active ready")]);
    let model = model(1, Version::V4_0);
    model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
    let what = FaultKind::KillMachine;
    let hook = Some("start".into());
    model.inject(Fault { unit: "tiny/0".into(), hook, after_tool_calls: 1, what });
    model.drain().unwrap();
    assert!(!model.status().units["tiny/0"].is_up);
    assert_eq!(model.status().units["tiny/0"].status.status, "error");
    model.start_machine("tiny/0").unwrap();
    model.drain().unwrap();
    assert_eq!(model.status().units["tiny/0"].status.message, "ready");
}
