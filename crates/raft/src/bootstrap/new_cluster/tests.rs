//! Bootstrap tests with all initial members in one process, some stopped at critical moments.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use storage::DataDir;
use tempfile::TempDir;
use tokio::sync::watch;

use super::{BootstrapAgreement, BootstrapPolicy, InitialClusterBootstrap};
use crate::bootstrap::config::Config;
use crate::bootstrap::error::StartError;
use crate::bootstrap::initial::initial_member_identity;
use crate::bootstrap::join::{JoinProgress, join};
use crate::harness::{PATIENCE, Plan, Recorder, config, get, listeners, put};
use crate::node::Node;
use crate::peer::{DiscoveryServer, InitialMemberIdentity};

/// The initial members of one cluster, none of them started.
async fn initial_members(count: usize) -> Vec<(Config, TempDir)> {
    let sockets = listeners(count).await;
    let named = sockets.iter().enumerate();
    let initial_members = named.map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]));
    let initial_members = initial_members.collect();
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let with_directory = sockets.into_iter().map(|(listener, url)| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = config(&plan, directory.path(), listener, &url);
        (Config { bootstrap_policy: BootstrapPolicy::Unanimous, ..config }, directory)
    });
    with_directory.collect()
}

/// Runs the join procedure for an empty directory and returns its result.
async fn joined(config: &Config) -> Result<(), StartError> {
    let (progress, seen) = watch::channel(JoinProgress::Inspecting);
    let joining = tokio::time::timeout(PATIENCE, join(config, &progress)).await;
    joining.unwrap_or_else(|_| panic!("it still waits: {:?}", *seen.borrow()))
}

async fn started(config: Config) -> Node {
    Node::start(config, Arc::<Recorder>::default()).await.expect("an initial member starts")
}

/// Responds as an empty initial member, without ever querying the others.
async fn only_answers(config: &Config) {
    let directory = DataDir::open(&config.data_dir).expect("an empty directory");
    let incarnation = directory.bootstrap_incarnation().expect("a disk");
    let (cluster, member) = initial_member_identity(config);
    let discovery_server = DiscoveryServer::new();
    discovery_server.present(Some(InitialMemberIdentity {
        cluster,
        member: member.0,
        incarnation,
    }));
    match discovery_server.serve(&config.peer_listeners).await {}
}

/// Starts an initial member as the agent does.
async fn begun((config, directory): (Config, TempDir)) -> (Node, TempDir) {
    joined(&config).await.expect("an empty disk among empty disks");
    (started(config).await, directory)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_initial_member_is_admitted_only_with_its_own_directory() {
    let mut initial_members = initial_members(3).await;
    let (mut late, own) = initial_members.pop().expect("three");
    let others = join_all(initial_members.into_iter().map(begun));
    // The late member responded to the others, but stopped before it had their responses.
    let mut running = tokio::select! {
        running = others => running,
        () = only_answers(&late) => unreachable!("the responder never returns"),
    };
    put(&running[0].0, "a", "1").await;

    let wiped = tempfile::tempdir().expect("a temporary directory");
    late.data_dir = wiped.path().to_owned();
    let refused = joined(&late).await.expect_err("it has lost its disk");
    assert!(refused.to_string().contains("has already been bootstrapped"), "{refused}");

    late.data_dir = own.path().to_owned();
    running.push(begun((late, own)).await);
    assert_eq!(get(&running[2].0, "a").await.as_deref(), Some("1"));
    for (node, _) in &running {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn initial_member_resumes_bootstrap_after_a_crash_before_its_first_entry() {
    let initial_members = initial_members(3).await;
    tokio::select! {
        agreed = joined(&initial_members[0].0) => agreed.expect("the other members are empty"),
        () = only_answers(&initial_members[1].0) => unreachable!("the responder never returns"),
        () = only_answers(&initial_members[2].0) => unreachable!("the responder never returns"),
    }
    let directory = DataDir::open(&initial_members[0].0.data_dir).expect("its own");
    assert!(directory.identity().is_some_and(|identity| !identity.has_log));
    drop(directory);
    let running = join_all(initial_members.into_iter().map(begun)).await;
    put(&running[2].0, "a", "1").await;
    for (node, _) in &running {
        node.shutdown().await;
    }
}

/// Regression test: the late member pinned the peer's first disk, and then refused that peer as its leader.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_initial_member_accepts_a_peer_that_has_started_with_another_disk() {
    let mut initial_members = initial_members(3).await;
    let (late, _late_disk) = initial_members.pop().expect("three");
    let directory = DataDir::open(&late.data_dir).expect("an empty directory");
    let (server, mut bootstrap) = (DiscoveryServer::new(), InitialClusterBootstrap::new(&late));
    let first_round = tokio::select! {
        agreement = bootstrap.agree(&directory, &server, Duration::ZERO, drop) => agreement,
        () = only_answers(&initial_members[0].0) => unreachable!("the responder never returns"),
    };
    assert!(matches!(first_round, Ok(BootstrapAgreement::Missing(_))), "{first_round:?}");

    let (replaced, disk) = &mut initial_members[0];
    *disk = tempfile::tempdir().expect("a temporary directory");
    replaced.data_dir = disk.path().to_owned();
    let (_, member) = initial_member_identity(replaced);
    let running = tokio::select! {
        running = join_all(initial_members.into_iter().map(begun)) => running,
        never = server.serve(&late.peer_listeners) => match never {},
    };
    let agreement = bootstrap.agree(&directory, &server, PATIENCE, drop).await;
    assert!(matches!(agreement, Ok(BootstrapAgreement::Reached)), "{agreement:?}");
    assert_eq!(directory.pinned(member), None);
    for (node, _) in &running {
        node.shutdown().await;
    }
}

/// Regression test: the member waited for itself, because its listed address led back to it under another ID.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn initial_member_may_advertise_another_spelling_of_its_listed_address() {
    let (mut config, directory) = initial_members(1).await.pop().expect("one");
    config.name = "m0".to_owned();
    let advertised = config.advertise_peer_urls[0].replace("127.0.0.1", "localhost");
    assert!(!config.advertise_peer_urls.contains(&advertised));
    config.advertise_peer_urls = vec![advertised];
    let (node, _directory) = begun((config, directory)).await;
    put(&node, "a", "1").await;
    node.shutdown().await;
}
