//! Positional arguments are either accepted, or rejected with one line that says what to type.

use quorate_tests::{Server, Suite, cases};

use crate::command_line::place::{MemberSetup, said};

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), positional_arguments_work_or_fail_with_a_hint);
}

async fn positional_arguments_work_or_fail_with_a_hint(server: Server) {
    let place = MemberSetup::new();
    let (code, version) = said(place.command(&server, &["version"])).await;
    assert!(code == Some(0) && version.starts_with("etcd Version: 3."), "{version}");
    let (code, help) = said(place.command(&server, &["help"])).await;
    assert!(code == Some(0) && help.contains("--listen-client-urls"), "{help}");
    let (code, line) = said(place.command(&server, &["etcdctl", "get", "a"])).await;
    let expected = "quorate: \"etcdctl\" is not a flag; etcdctl is a separate program: run \
                    etcdctl get; quorate --help lists the flags\n";
    assert_eq!((code, line.as_str()), (Some(1), expected));
}
