//! The real relay on this machine, and the parsers of programs' output.

use std::time::Duration;

use super::Remote;
use super::admin::parse_status;
use super::command::{Command, Output};
use super::connection::Connection;
use super::etcd::{EtcdFiles, EtcdLog};
use super::files::CHUNK_BYTES;
use super::services::Service;
use crate::deploy::hosts::file::Host;

async fn local() -> Remote {
    Remote { host: Host::parse("a").unwrap(), connection: Connection::local().await }
}

fn with_relay(test: impl AsyncFnOnce(Remote, &str)) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("file");
    client::block_on(async { test(local().await, path.to_str().unwrap()).await }).unwrap();
}

#[test]
fn arguments_variables_and_input_stay_text() {
    with_relay(async |remote, _| {
        let text = "it's $(echo a) `echo b` \"c\" \\ ) ; *\n#é\n\n";
        let print = r#"cat; printf %s "$marker"; printf %s "$0" >&2; exit 10"#;
        let command = Command::new(&["sh", "-c", print, text]).input(text).variable("marker", text);
        assert!(remote.run(Command::new(&["echo", "a\0b"])).await.is_err());
        let [output] = remote.query([command]).await.unwrap();
        assert_eq!(output, Output { code: 10, stdout: text.repeat(2), stderr: text.to_owned() });
    });
}

#[test]
fn request_stops_at_the_first_failure_that_is_not_optional() {
    with_relay(async |remote, path| {
        let (read, create) = (Command::new(&["cat", path]), Command::new(&["touch", path]));
        let error = remote.run_all(&[read.clone(), create.clone().optional()]).await.unwrap_err();
        assert!(error.to_string().starts_with("a: cat: "), "{error}");
        let outputs = remote.run_all(&[read.clone().optional(), create, read]).await.unwrap();
        assert!(outputs[0].is_not_found() && outputs[2].is_success());
    });
}

#[test]
fn binary_file_survives_both_transfers_after_a_failed_one() {
    with_relay(async |remote, path| {
        let content = b"exit\0\xff\n".repeat(CHUNK_BYTES as usize / 7 + 1);
        assert!(remote.run_with_bytes(&Command::new(&["false"]), &content).await.is_err());
        std::fs::write(path, &content).unwrap();
        let (copy, mut returned) = (format!("{path}.copy"), Vec::new());
        remote.upload(std::path::Path::new(path), &copy, Command::new).await.unwrap();
        remote.download(&copy, &mut returned, Command::new).await.unwrap();
        assert!(returned == content);
    });
}

#[test]
fn lock_excludes_other_runs_until_the_connection_closes() {
    with_relay(async |first, path| {
        let second = local().await;
        first.lock(path, "first", Duration::ZERO).await.unwrap();
        let error = second.lock(path, "second", Duration::ZERO).await.unwrap_err();
        assert!(error.to_string().contains("holds the lock (first)"), "{error}");
        second.lock(path, "first", Duration::ZERO).await.expect("one run, two addresses");
        drop(first);
        second.lock(path, "second", Duration::from_secs(60)).await.unwrap();
    });
}

#[test]
fn space_is_checked_for_a_directory_that_does_not_exist_yet() {
    with_relay(async |remote, path| {
        remote.check_space(path, 1, "a byte").await.unwrap();
        let error = remote.check_space(path, 1 << 62, "this").await.unwrap_err();
        assert!(error.to_string().contains("free disk space"), "{error}");
    });
}

#[test]
fn unparsable_output_is_no_default() {
    assert!(parse_status(r#"{"error":"timeout"}"#).is_err());
    assert_eq!(Service::parse(""), None);
    let crashing = Service::parse("NRestarts=2\nActiveState=activating\nUnitFileState=enabled\n");
    assert!(crashing.is_some_and(|unit| !unit.is_in_service() && !unit.is_stopped()));
    assert_eq!(EtcdLog::parse("restored\n"), None);
    assert_eq!(EtcdFiles::parse("/dev/null\n"), None);
}

#[test]
fn end_of_etcd_log_comes_from_the_report() {
    let expected = Some(EtcdLog { members: 3, end: Some((2, 90)) });
    let report = r#"{"etcd_log":{"index":90,"members":3,"term":2},"warnings":[]}"#;
    assert_eq!(EtcdLog::parse(&format!("restored\n{report}\n")), expected);
}

#[test]
fn etcd_is_found_with_a_separate_wal() {
    let files = EtcdFiles::parse("\nsocket:[1]\n/srv/a b/member/snap/db\n/wal/0.tmp\n/wal/0-0.wal");
    assert_eq!(files, Some(EtcdFiles { snap: "/srv/a b/member/snap".into(), wal: "/wal".into() }));
}
