//! Reused machines, and several applications on one machine.

use model::{End, Model, Version};

use crate::tiny::{charm, deployed, model};

/// An install hook that reports the machine's previous unit, and checks that its charm directory is fresh.
const INSTALL: &str = "test ! -e mark; touch mark\n\
                       left=$QUORATE_CHARM_ROOT/var/lib/left\n\
                       cat $left 2>/dev/null || echo nobody; echo $JUJU_UNIT_NAME >> $left";

fn installs(model: &Model) -> Vec<String> {
    let journal = model.journal().into_iter().filter(|entry| entry.hook == "install");
    journal
        .map(|entry| {
            assert_eq!(entry.end, End::Done, "{entry}");
            entry.output.replace('\n', " ").trim_end().to_owned()
        })
        .collect()
}

#[test]
fn a_new_application_finds_the_files_of_the_previous_one_on_its_machine() {
    let charm = charm(&[("install", INSTALL)]);
    let model = model(1, Version::V4_0);
    model.deploy(charm.path(), "tiny", 1, &[], &[]).unwrap();
    model.drain().unwrap();
    model.remove_app("tiny").unwrap();
    model.drain().unwrap();
    let machines = model.machines();
    assert_eq!((machines.len(), machines[0].is_up, machines[0].units.len()), (1, true, 0));

    assert_eq!(model.deploy_to(charm.path(), "tiny", &[0], &[], &[]).unwrap(), ["tiny/0"]);
    model.drain().unwrap();
    model.remove_unit("tiny/0").unwrap();
    model.drain().unwrap();
    assert_eq!(model.add_units_to("tiny", &[0], &[]).unwrap(), ["tiny/1"]);
    model.drain().unwrap();
    assert_eq!(installs(&model), ["nobody", "tiny/0", "tiny/0 tiny/0"]);
    assert_eq!(model.machines().len(), 1);
    let refused = model.add_units_to("tiny", &[7], &[]).unwrap_err().to_string();
    assert_eq!(refused, "machine 7 not found");
}

#[test]
fn two_applications_of_one_charm_coexist() {
    let charm = charm(&[("install", INSTALL)]);
    let model = model(3, Version::V4_0);
    model.deploy(charm.path(), "one", 2, &[], &[]).unwrap();
    model.drain().unwrap();
    model.deploy_to(charm.path(), "two", &[1, 0], &[("port", "8")], &[]).unwrap();
    model.drain().unwrap();
    assert_eq!(model.machine("two/0").unwrap(), model.machine("one/1").unwrap());
    for app in ["one", "two"] {
        assert!(model.leader(app).unwrap().starts_with(app));
        let endpoint = format!("{app}:cluster");
        assert_eq!(model.related_units(&endpoint), [format!("{app}/0"), format!("{app}/1")]);
    }
    model.remove_app("one").unwrap();
    model.drain().unwrap();
    assert_eq!(model.units("two").len(), 2);
    assert!(model.machines().iter().all(|machine| machine.is_up && machine.units.len() == 1));
}

#[test]
fn a_service_left_by_the_charm_keeps_running_and_starts_at_boot() {
    let service = "cat > $QUORATE_CHARM_ROOT/etc/systemd/system/ghost.service <<X\n\
                   [Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=multi-user.target\nX\n\
                   systemctl enable --now ghost";
    let model = deployed(&[("install", service)], 1);
    model.remove_unit("tiny/0").unwrap();
    model.drain().unwrap();
    model.add_units_to("tiny", &[0], &[]).unwrap();
    assert_eq!(model.systemctl("tiny/1", &["is-active", "ghost"]).unwrap().1, "active\n");
    model.kill_machine("0").unwrap();
    model.start_machine("0").unwrap();
    assert_eq!(model.systemctl("tiny/1", &["is-active", "ghost"]).unwrap().1, "active\n");
}
