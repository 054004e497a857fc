//! `quoratectl cluster` in incidents. Each script in `incidents/` is one case: its functions `step_*` run in order, on one lab.

use std::fs;
use std::process::Command;
use std::time::Instant;

use quorate_tests::{Suite, cases};

use crate::installed::hosts::{HOSTS, TOOLS, missing_release, missing_writer};
use crate::installed::lab::{CHECKOUT, Lab, missing_program};

/// The shell code that runs as root on users' hosts, and that of this suite.
const SHELL_FILES: &str = "ctl/src/deploy/hosts/remote/*.sh deploy/debian/postinst deploy/debian/*rm \
    tests/tests/installed/lab/* tests/tests/installed/incidents/*";

pub fn add(suite: &mut Suite) {
    let missing = || missing_writer().or_else(|| missing_program(&["ar", "openssl", "script"]));
    suite.case("hosts_withstand_a_dead_host_a_full_disk_and_a_broken_apt", missing(), || {
        run_steps("obstacles.sh", 4)
    });
    suite.case(
        "hosts_are_upgraded_and_outlive_an_old_or_lost_directory",
        missing().or_else(missing_release),
        || run_steps("copies.sh", 3),
    );
    suite.case("hosts_go_back_in_time_and_fence_a_lost_quorum", missing(), || {
        run_steps("lost_quorum.sh", 4)
    });
    suite.case("hosts_use_an_own_ca_and_a_small_disk", missing(), || run_steps("own_ca.sh", 2));
    cases!(suite.blocking_case(missing_program(&["shellcheck"])), shell_code_passes_shellcheck);
}

async fn run_steps(name: &'static str, host_count: usize) {
    let path = format!("{CHECKOUT}/tests/tests/installed/incidents/{name}");
    let script = fs::read_to_string(path).unwrap();
    let steps = Vec::from_iter(script.lines().filter(|line| line.starts_with("step_")));
    assert!(!steps.is_empty(), "{name} has no step");
    let lab = Lab::start(&HOSTS[..host_count]).await;
    lab.run(TOOLS);
    for line in steps {
        let (step, _) = line.split_once('(').unwrap();
        let start = Instant::now();
        lab.run(&format!(
            "source \"$LAB_CHECKOUT/tests/tests/installed/incidents/{name}\"; {step}"
        ));
        eprintln!("{step}: {:.0?}", start.elapsed());
    }
}

fn shell_code_passes_shellcheck() {
    let command = format!("shellcheck {SHELL_FILES} 2>&1");
    let output = Command::new("sh").args(["-c", &command]).current_dir(CHECKOUT).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}
