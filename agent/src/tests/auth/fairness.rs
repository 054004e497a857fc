//! A flood from one user delays neither other users nor that user's small requests.

use std::cell::Cell;

use api::etcdserverpb::{PutRequest, PutResponse};
use client::usage::{UsageRequest, UsageResponse};
use futures::future::join_all;
use transport::rpc::method::Method;

use super::flood;
use super::world::{AuthFixture, put};
use crate::member::model::caller::CallerId;
use crate::tests::client::eventually;

const FLOOD_SCANS: usize = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_overtake_a_flood_of_large_writes() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let large = PutRequest { value: vec![0; flood::VALUE_BYTES].into(), ..put("w/large") };
    let flood =
        flood::start(&world.member, |_| alice.call::<_, PutResponse>(Method::Put, &large)).await;

    let _: PutResponse = root.call(Method::Put, &large).await.expect("another user's write");
    alice.lease(1).await.expect("the same user's lease");
    let small = alice.put("w/small").await.expect("the same user's small write");

    let flooded: Result<Vec<_>, _> = flood.await.into_iter().collect();
    let last = flooded.expect("every write of the flood").pop().expect("a write");
    let revision = |response: &PutResponse| response.header.as_ref().expect("a header").revision;
    assert!(revision(&small) < revision(&last));
    assert_eq!(world.member.fairness.waiting(), 0);
    alice.put("w/next").await.expect("the next write");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_overtakes_another_users_flood_of_scans() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let request = UsageRequest { prefix: "r/".into(), depth: 3, limit: 100 };
    let fairness = &world.member.fairness;
    let await_queue = async |length: usize| {
        eventually("the scans wait", async || (fairness.waiting() == length).then_some(())).await;
    };
    let running_scan = fairness.usage_scan_turn(CallerId::default()).await;
    let flood_finished = Cell::new(0);
    let flood = join_all((0..FLOOD_SCANS).map(|_| async {
        let _: UsageResponse = alice.call(Method::Usage, &request).await.expect("her prefix");
        flood_finished.set(flood_finished.get() + 1);
    }));
    let scan_of_root = async {
        await_queue(FLOOD_SCANS).await;
        let _: UsageResponse = root.call(Method::Usage, &request).await.expect("any prefix");
        flood_finished.get()
    };
    let end_of_running_scan = async {
        await_queue(FLOOD_SCANS + 1).await;
        drop(running_scan);
    };
    let (_, finished_earlier, ()) = tokio::join!(flood, scan_of_root, end_of_running_scan);
    assert!(finished_earlier <= 2, "root waited for {finished_earlier} scans");
    let _: UsageResponse = alice.call(Method::Usage, &request).await.expect("the next scan");
    world.stop().await;
}
