//! Checks that precede any request: endless input, unconfirmed ranges and lockouts. No server is needed.

use std::fs::File;
use std::path::Path;
use std::process::Command;

use quorate_tests::Suite;

use crate::etcdctl::fixture::QUORATECTL;

pub fn add(suite: &mut Suite) {
    crate::etcdctl::add_cases!(
        suite,
        None,
        [
            endless_input_is_refused_in_one_line,
            del_warns_of_a_range_unless_it_is_confirmed,
            empty_password_is_refused,
            root_without_a_password_needs_its_certificate,
            tls_warns_once_of_ca_keys_that_git_ignores
        ]
    );
}

/// Runs a command against an endpoint that does not exist, and returns its standard error.
fn errors_of(directory: &Path, words: &str) -> String {
    let mut command = Command::new(QUORATECTL);
    command.env_clear().env("ETCDCTL_ENDPOINTS", "unix://no").current_dir(directory);
    command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    let output = command.arg("--command-timeout=10ms").args(words.split(' ')).output().unwrap();
    String::from_utf8(output.stderr).unwrap()
}

fn empty_password_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    for (words, is_refused) in [
        ("user add u --interactive=false", true),
        ("user passwd u --interactive=false", true),
        ("user add u:", true),
        ("user add u --no-password", false),
    ] {
        let errors = errors_of(directory.path(), words);
        assert_eq!(errors.contains("empty password"), is_refused, "{words}: {errors}");
    }
}

fn del_warns_of_a_range_unless_it_is_confirmed() {
    let directory = tempfile::tempdir().unwrap();
    let warned = errors_of(directory.path(), "del a c");
    assert!(
        warned.starts_with(r#"Warning: deleting all keys in the range ["a", "c")"#),
        "{warned}"
    );
    for words in ["del --range a c", "del a", "del --range a", "del --prefix a", "del --prefix a c"]
    {
        let errors = errors_of(directory.path(), words);
        assert!(errors.starts_with("Error: "), "{words}: {errors}");
    }
}

fn root_without_a_password_needs_its_certificate() {
    let directory = tempfile::tempdir().unwrap();
    for name in ["app", "root"] {
        assert_eq!(errors_of(directory.path(), &format!("tls client {name}")), "");
    }
    for (flags, is_refused) in [
        ("--cacert tls/ca.pem", true),
        ("--cert tls/app.pem --key tls/app.key", true),
        ("--cert tls/root.pem --key tls/root.key", false),
    ] {
        let words = format!("{flags} auth enable --create-root --no-password");
        let errors = errors_of(directory.path(), &words);
        assert_eq!(errors.contains("would lock you out"), is_refused, "{flags}: {errors}");
    }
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

fn tls_warns_once_of_ca_keys_that_git_ignores() {
    let checkout = tempfile::tempdir().unwrap();
    assert!(
        Command::new("git").arg("init").arg(checkout.path()).output().unwrap().status.success()
    );
    std::fs::write(checkout.path().join(".gitignore"), "/ignored").unwrap();
    for (index, command) in
        ["cluster 10.0.0.1", "member m1 10.0.0.1", "client app"].iter().enumerate()
    {
        let run_in =
            |parent| errors_of(checkout.path(), &format!("tls {command} --dir {parent}/{index}"));
        let errors = run_in("ignored");
        assert!(
            errors.starts_with("Warning: git ignores the CA keys in ignored/"),
            "{command}: {errors}"
        );
        assert_eq!([run_in("ignored"), run_in("tracked")], ["", ""], "{command}");
    }
}
