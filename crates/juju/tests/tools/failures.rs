//! Programs that are missing, fail, hang or print too much.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use crate::fake::Fake;
use juju::process::{Failure, Finished, Limits, Processes, Programs};
use juju::{Changes, Error, RelationId, Scope, Status, Tools};

const LIMITS: Limits =
    Limits { time_max: Duration::from_secs(30), stdout_bytes_max: 5, stderr_bytes_max: 8 };

fn shell(script: &str, stdin: Option<Vec<u8>>, limits: Limits) -> Result<Finished, Failure> {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    Processes.run(command, stdin, limits)
}

fn cluster() -> RelationId {
    "cluster:3".parse().unwrap()
}

#[test]
fn a_command_the_agent_does_not_know_is_not_supported() {
    let fake = Fake::exiting(1, "ERROR bad request: unknown command\n");
    assert!(fake.tools().is_leader().unwrap_err().is_not_supported());
    let fake = Fake::exiting(1, "ERROR connection is shut down\n");
    assert!(!fake.tools().is_leader().unwrap_err().is_not_supported());
}

#[test]
fn only_a_refusal_of_the_relation_makes_its_id_stale() {
    for (stderr, exists) in [
        ("ERROR relation 3 not found", Some(false)),
        ("ERROR permission denied", Some(false)),
        ("ERROR no network config found for binding \"cluster\"", Some(true)),
        ("ERROR machine \"0\" has no addresses in space \"2\"", Some(true)),
        ("ERROR connection is shut down", None),
    ] {
        let fake = Fake::exiting(1, stderr);
        assert_eq!(fake.tools().relation_exists(&cluster()).ok(), exists, "{stderr}");
    }
}

#[test]
fn an_error_has_arguments_exit_code_and_stderr_on_one_line() {
    let fake = Fake::exiting(2, "ERROR cannot write\nrelation settings\n");
    let changes: Changes = [("key".to_owned(), Some("s3cret".to_owned()))].into();
    let error = fake.tools().relation_set(&cluster(), Scope::App, &changes).unwrap_err();
    assert_eq!(
        error.to_string(),
        "hook tool `relation-set -r cluster:3 --app --file -` failed with exit code 2: ERROR cannot \
         write; relation settings"
    );

    assert!(!format!("{error:?}").contains("s3cret"), "{error:?}");
}

#[test]
fn results_of_actions_are_left_out_of_errors_and_long_arguments_cut() {
    let fake = Fake::exiting(1, "");
    let results = BTreeMap::from([("password".to_owned(), "s3cret".to_owned())]);
    let error = fake.tools().action_set(&results).unwrap_err();
    assert!(!format!("{error} {error:?}").contains("s3cret"), "{error:?}");
    assert!(error.to_string().contains("`action-set password=…` failed"), "{error}");

    let message = "x".repeat(1000);
    let error = fake.tools().status_set(Scope::Unit, Status::Active, &message).unwrap_err();
    assert!(error.to_string().len() < 300, "{error}");
    assert!(error.to_string().ends_with("no error output"), "{error}");
}

#[test]
fn invalid_utf8_is_an_error_in_stdout_and_replaced_in_stderr() {
    let fake = Fake::answering(b"{\"a\":\"\xff\"}");
    let error = fake.tools().config_get().unwrap_err();
    assert!(matches!(error, Error::UnexpectedOutput { tool: "config-get", .. }), "{error:?}");

    let fake = Fake::exiting(1, b"ERROR \xff\n");
    let error = fake.tools().config_get().unwrap_err();
    assert!(error.to_string().ends_with("ERROR \u{fffd}"), "{error}");
}

#[test]
fn a_tool_that_does_not_exist_is_not_supported() {
    let error = Tools::new(Arc::new(Processes)).is_leader().unwrap_err();
    assert!(matches!(error, Error::Missing { tool: "is-leader" }), "{error:?}");
    assert!(error.is_not_supported());
}

#[test]
fn exit_code_and_both_outputs_are_kept_up_to_their_limits() {
    let script = "echo true; head -c 1000000 /dev/zero | tr '\\0' x >&2; exit 3";
    let Finished { code, stdout, stderr } = shell(script, None, LIMITS).unwrap();
    assert_eq!((code, &*stdout, &*stderr), (Some(3), &b"true\n"[..], &b"xxxxxxxx"[..]));
    assert_eq!(shell("kill -9 $$", None, LIMITS).unwrap().code, None);
}

#[test]
fn too_much_output_stops_a_program_even_if_it_ignores_sigpipe() {
    for script in ["exec cat /dev/zero", "trap '' PIPE; echo 'too long'; exec sleep 60"] {
        assert!(matches!(shell(script, None, LIMITS), Err(Failure::TooMuchOutput)), "{script}");
    }
}

#[test]
fn a_program_that_hangs_is_killed_and_reaped() {
    let pid = tempfile::NamedTempFile::new().unwrap();
    for redirection in ["", ">&- 2>&-"] {
        let script = format!("echo $$ >{}; exec {redirection} sleep 60", pid.path().display());
        let limits = Limits { time_max: Duration::from_secs(2), ..LIMITS };
        assert!(matches!(shell(&script, None, limits), Err(Failure::TimedOut)));
        let process = format!("/proc/{}/status", std::fs::read_to_string(&pid).unwrap().trim());
        assert!(!std::path::Path::new(&process).exists(), "{process}");
    }
}

#[test]
fn large_input_blocks_neither_a_program_that_ignores_it_nor_one_that_echoes_it() {
    let limits = Limits { stdout_bytes_max: 4 << 20, ..LIMITS };
    for (script, code) in [("exit 1", 1), ("exec tee /dev/stderr", 0)] {
        assert_eq!(shell(script, Some(vec![b'x'; 4 << 20]), limits).unwrap().code, Some(code));
    }
}
