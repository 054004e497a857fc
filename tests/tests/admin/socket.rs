//! The admin socket's file and its access control.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases};

use crate::admin::ask::{admin, admin_at, answer, cluster_of, command, give_socket, socket_of};

/// The UID of `nobody`.
const OTHER_UID: u32 = 65_534;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        socket_file_is_removed_on_exit,
        stale_socket_file_does_not_block_a_restart,
        a_second_process_on_the_socket_is_refused
    );
    let is_root = rustix::process::geteuid().is_root();
    let skip = (!is_root).then(|| "only root can become another user".to_owned());
    cases!(suite.on_ours(skip), another_user_is_refused);
    cases!(suite.on_ours(None), absent_or_unresponsive_member_is_an_error);
}

async fn socket_file_is_removed_on_exit(server: Server) {
    let mut cluster = cluster_of(&server, 1).await;
    let member = &mut cluster.members[0];
    let socket = socket_of(member);
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o600);
    member.terminate();
    assert!(member.exits_within(Duration::from_secs(15)).await.success());
    assert!(!socket.exists());
    let unreachable = admin(&server, member, "status").await;
    assert_eq!(unreachable.code, Some(3), "{unreachable:?}");
}

async fn stale_socket_file_does_not_block_a_restart(server: Server) {
    let mut cluster = cluster_of(&server, 1).await;
    let member = &mut cluster.members[0];
    member.kill();
    assert!(socket_of(member).exists(), "a killed process leaves its socket file");
    let refused = admin(&server, member, "status").await;
    assert_eq!(refused.code, Some(3), "{refused:?}");
    assert!(refused.stderr.starts_with("quorate: no member listens on "), "{refused:?}");
    member.start();
    member.ready().await;
    assert_eq!(admin(&server, member, "status").await.code, Some(0));
}

async fn a_second_process_on_the_socket_is_refused(server: Server) {
    let cluster = cluster_of(&server, 1).await;
    let mut other = Cluster::prepare(&server, ClusterConfig::of(1));
    let socket = socket_of(&cluster.members[0]);
    let flag = format!("--admin-socket={}", socket.display());
    other.members[0].flags_mut().extra.push(flag);
    other.members[0].start();
    let ended = other.members[0].exits_within(Duration::from_secs(15)).await;
    assert_eq!(ended.code(), Some(1));
    let log = other.members[0].log();
    let reason = "another process listens there: stop it or choose another --admin-socket";
    let line = format!("quorate: cannot open the admin socket {}: {reason}", socket.display());
    assert!(log.lines().any(|found| found == line), "{log}");
    assert!(!other.members[0].data_dir().exists(), "nothing was touched");
    assert_eq!(admin(&server, &cluster.members[0], "status").await.code, Some(0));
}

async fn another_user_is_refused(server: Server) {
    let cluster = cluster_of(&server, 1).await;
    let socket = socket_of(&cluster.members[0]);
    // A directory that the other user can enter, with a binary that it can run.
    let place = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
    fs::set_permissions(place.path(), Permissions::from_mode(0o755)).unwrap();
    let program = place.path().join("quorate");
    fs::copy(&server.path, &program).unwrap();
    fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    let other = Server { path: program, ..server.clone() };

    let denied = as_other(&other, &socket).await;
    assert_eq!(denied.code, Some(1), "the socket's file mode denies other users: {denied:?}");
    assert!(denied.stderr.contains("run as root or as the member's user"), "{denied:?}");

    // Even with wide-open file permissions, the member checks the caller's UID.
    for directory in [cluster.directory(), socket.parent().unwrap()] {
        fs::set_permissions(directory, Permissions::from_mode(0o755)).unwrap();
    }
    fs::set_permissions(&socket, Permissions::from_mode(0o666)).unwrap();
    let refused = as_other(&other, &socket).await;
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stderr.starts_with("quorate: incomplete response on "), "{refused:?}");
    assert_eq!(admin(&server, &cluster.members[0], "status").await.code, Some(0));
    let log = cluster.members[0].log();
    assert!(log.contains("rejected an admin socket connection from another user"), "{log}");
}

async fn as_other(server: &Server, socket: &Path) -> crate::admin::ask::CommandOutput {
    let mut command = command(server, &["admin", "status"]);
    command.env("ETCD_ADMIN_SOCKET", socket).uid(OTHER_UID).gid(OTHER_UID).current_dir("/");
    answer(command.output().await.unwrap())
}

async fn absent_or_unresponsive_member_is_an_error(server: Server) {
    let directory = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
    let nowhere = directory.path().join("admin.sock");
    let answer = admin_at(&server, &nowhere, "status").await;
    assert_eq!(answer.code, Some(3), "{answer:?}");
    assert!(answer.json.is_null() && answer.stderr.lines().count() == 1, "{answer:?}");

    // The command times out if the process does not respond.
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    give_socket(&mut cluster.members[0]);
    cluster.members[0].start();
    cluster.all_ready().await;
    cluster.members[0].pause();
    let mut command = command(&server, &["admin", "--timeout-s=1", "status"]);
    let late = command.env("ETCD_ADMIN_SOCKET", socket_of(&cluster.members[0])).output();
    let late = crate::admin::ask::answer(late.await.unwrap());
    cluster.members[0].resume();
    assert_eq!(late.code, Some(1), "{late:?}");
    assert!(late.stderr.contains("within 1 s"), "{late:?}");
}
