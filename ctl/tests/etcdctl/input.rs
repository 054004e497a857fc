//! Endless input is refused. No server is needed: nothing is sent.

use std::fs::File;
use std::process::Command;

use quorate_tests::Suite;

use crate::fixture::QUORATECTL;

pub fn add(suite: &mut Suite) {
    crate::add_cases!(suite, None, [endless_input_is_refused_in_one_line]);
}

fn endless_input_is_refused_in_one_line() {
    let directory = tempfile::tempdir().unwrap();
    for (api, words, code, expected) in [
        ("3", "put k", 1, "--max-request-bytes"),
        ("3", "txn", 3, "--max-request-bytes"),
        ("3", "watch -i", 3, "more than"),
        ("3", "user add u --interactive=false", 3, "password"),
        ("3", "--user u get k", 3, "password"),
        ("3", "--cacert /dev/zero get k", 128, "larger than"),
        ("3", "snapshot status /dev/zero", 1, "not a regular file"),
        ("3", "snapshot restore /dev/zero", 1, "not a regular file"),
        ("2", "set k", 1, "more than"),
        ("2", "-u u get k", 1, "password"),
    ] {
        let mut command = Command::new(QUORATECTL);
        command.env_clear().env("ETCDCTL_API", api).current_dir(directory.path());
        command.env(
            "ETCDCTL_ENDPOINTS",
            if words.contains("cacert") { "unixs://no" } else { "unix://no" },
        );
        let output =
            command.args(words.split(' ')).stdin(File::open("/dev/zero").unwrap()).output();
        let output = output.unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(expected) && text.lines().count() == 1, "{words}: {text}");
        assert_eq!(output.status.code(), Some(code), "{words}: {text}");
    }
}
