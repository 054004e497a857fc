//! Checks that quoratectl has every command and flag in etcdctl's help.

use std::path::Path;
use std::process::Command;

use quorate_tests::Suite;

use crate::etcdctl::fixture::{QUORATECTL, etcdctl};

pub fn add(suite: &mut Suite) {
    let skip = etcdctl().is_none().then(|| "etcdctl is not installed".to_owned());
    crate::etcdctl::add_cases!(suite, skip, [every_command_and_flag_of_etcdctl_is_there]);
}

/// etcdctl 3.4's `migrate` converts v2 keys to v3 and was removed in 3.5; `help` has no help text.
const LEFT_OUT: [&str; 2] = ["migrate", "help"];

fn printed(program: &Path, line: &str) -> String {
    let output = Command::new(program).args(line.split(' ')).env_clear().output().unwrap();
    assert!(output.status.success(), "{} {line}: {output:?}", program.display());
    String::from_utf8(output.stdout).unwrap()
}

/// The short and long flags listed in a help text.
fn flags(help: &str) -> Vec<&str> {
    let words = help
        .lines()
        .flat_map(|line| line.split_whitespace().take_while(|word| word.starts_with('-')));
    words.filter_map(|word| word.split(['=', '[', ',']).next()).collect()
}

fn every_command_and_flag_of_etcdctl_is_there() {
    let etcdctl = etcdctl().expect("the test is skipped without etcdctl");
    let (listed, for_all) =
        (printed(&etcdctl, "--help"), printed(Path::new(QUORATECTL), "options"));
    let lines = listed.lines().filter_map(|line| line.strip_prefix('\t')?.split_once('\t'));
    let commands: Vec<&str> = lines.map(|(command, _)| command).collect();
    assert!(commands.contains(&"member add"), "{listed}");
    for command in commands.into_iter().filter(|command| !LEFT_OUT.contains(command)) {
        let line = format!("{command} --help");
        let (theirs, ours) =
            (printed(&etcdctl, &line), printed(Path::new(QUORATECTL), &line) + &for_all);
        let known = flags(&ours);
        for flag in flags(theirs.split_once("OPTIONS:").unwrap().1) {
            assert!(known.contains(&flag), "{command} {flag}");
        }
    }
}
