//! Copies of a data directory never become the member that they were copied from.

use std::path::Path;

use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::harness::{
    Member, found, get, join_and_start, join_new, joining, listen_at, listeners, put, settled,
    until,
};
use crate::{JoinProgress, join};

async fn three() -> [Member; 3] {
    let first = found("m0").await;
    let seeds = [first.url.clone()];
    let second = join_new("m1", &seeds).await;
    settled(&first.node, 2).await;
    let third = join_new("m2", &seeds).await;
    for member in [&first, &second, &third] {
        settled(&member.node, 3).await;
    }
    [first, second, third]
}

fn copy_of(directory: &Path) -> TempDir {
    let copy = tempfile::tempdir().expect("a temporary directory");
    let mut cp = std::process::Command::new("cp");
    assert!(
        cp.arg("-a").arg(directory.join("member")).arg(copy.path()).status().expect("cp").success()
    );
    copy
}

async fn stop(member: Member) -> (TempDir, String) {
    member.node.shutdown().await;
    (member.directory, member.url)
}

/// Starts `directory` as member m2 on `socket`.
async fn start(directory: TempDir, socket: (TcpListener, String), seed: &Member) -> Member {
    let (listener, url) = socket;
    let config = joining(directory.path(), listener, &url, "m2", std::slice::from_ref(&seed.url));
    join_and_start(config, "m2", directory, url).await
}

async fn reports(member: &Member, text: &str) {
    until(text, || member.node.waits().messages().iter().any(|it| it.contains(text))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_of_a_running_member_stays_out_even_after_the_original_stops() {
    let [first, second, third] = three().await;
    let (directory, url) = stop(third).await;
    let copied = copy_of(directory.path());
    let original = start(directory, (listen_at(&url).await, url.clone()), &first).await;
    // It listens elsewhere, and still advertises the original's address.
    let copy = start(copied, (listeners(1).await.remove(0).0, url.clone()), &first).await;
    reports(&copy, "is a copy").await;
    copy.node.confirm_move().await.expect_err("the original answers");
    let revision = put(&first.node, "k", "v").await;
    assert_eq!(get(&original.node, "k").await.as_deref(), Some("v"));

    stop(original).await;
    let copy = start(stop(copy).await.0, listeners(1).await.remove(0), &first).await;
    reports(&copy, "is a copy").await;
    let refusal = copy.node.confirm_move().await.expect_err("the original has run since the copy");
    assert!(refusal.to_string().contains("is a copy"), "{refusal}");
    assert!(copy.node.store().current_revision() < revision);
    assert!(first.node.members().iter().any(|member| member.peer_urls == [url.clone()]));
    for member in [copy, first, second] {
        stop(member).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_whose_old_address_is_silent_completes_no_quorum_until_all_voters_answer() {
    let [first, second, third] = three().await;
    let (directory, url) = stop(third).await;
    let (away, away_url) = stop(second).await;
    // Connections are accepted and never answered, as if the original were behind a partition.
    let _silent = listen_at(&url).await;
    let moved = start(directory, listeners(1).await.remove(0), &first).await;
    reports(&moved, "make these reachable: m1").await;
    reports(&moved, "quorate admin confirm-move").await;
    assert!(!first.node.leads_undisputed() && !moved.node.leads_undisputed());

    let seeds = [first.url.clone()];
    let config = joining(away.path(), listen_at(&away_url).await, &away_url, "m1", &seeds);
    let second = join_and_start(config, "m1", away, away_url).await;
    put(&moved.node, "k", "v").await;
    assert_eq!(moved.node.waits().list(), []);
    for member in [moved, first, second] {
        stop(member).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_moved_members_of_three_regain_quorum_when_the_operator_confirms_both() {
    let members = three().await;
    put(&members[0].node, "k", "before").await;
    let (mut directories, mut silent) = (Vec::new(), Vec::new());
    for member in members {
        let (directory, url) = stop(member).await;
        directories.push(directory);
        silent.push(listen_at(&url).await);
    }
    let sockets = listeners(2).await;
    let seeds: Vec<_> = sockets.iter().map(|(_, url)| url.clone()).collect();
    let mut moved = Vec::new();
    for ((name, directory), (listener, url)) in
        ["m0", "m1"].into_iter().zip(directories).zip(sockets)
    {
        let config = joining(directory.path(), listener, &url, name, &seeds);
        moved.push(join_and_start(config, name, directory, url).await);
    }
    for member in &moved {
        assert!(member.node.confirm_move().await.expect("the old address is silent"));
    }
    assert!(!moved[0].node.confirm_move().await.expect("repeating it is no error"));
    put(&moved[0].node, "other", "after").await;
    assert_eq!(get(&moved[1].node, "k").await.as_deref(), Some("before"));
    for member in moved {
        stop(member).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_that_all_leave_silent_addresses_find_each_other_through_one_seed() {
    let (mut directories, mut silent) = (Vec::new(), Vec::new());
    for member in three().await {
        let (directory, url) = stop(member).await;
        directories.push(directory);
        silent.push(listen_at(&url).await);
    }
    let sockets = listeners(3).await;
    let (seeds, mut moved) = ([sockets[0].1.clone()], Vec::new());
    for ((name, directory), (listener, url)) in
        ["m0", "m1", "m2"].into_iter().zip(directories).zip(sockets)
    {
        let config = joining(directory.path(), listener, &url, name, &seeds);
        moved.push(join_and_start(config, name, directory, url).await);
    }
    put(&moved[2].node, "k", "v").await;
    for member in moved {
        stop(member).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_of_a_joining_directory_becomes_a_separate_member() {
    let first = found("m0").await;
    let seeds = [first.url.clone()];
    let (listener, url) = listeners(1).await.remove(0);
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = joining(directory.path(), listener, &url, "m1", &seeds);
    join(&config, &watch::channel(JoinProgress::Inspecting).0).await.expect("a granted request");
    let copied = copy_of(directory.path());
    std::fs::remove_file(copied.path().join("member/identity")).expect("it was written");
    let second = join_and_start(config, "m1", directory, url).await;
    let third = start(copied, listeners(1).await.remove(0), &first).await;
    assert_ne!(second.node.member_id(), third.node.member_id());
    settled(&first.node, 3).await;
    for member in [third, second, first] {
        stop(member).await;
    }
}
