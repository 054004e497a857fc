//! A flood from one user delays neither other users nor that user's small requests.

use std::pin::pin;

use api::etcdserverpb::{PutRequest, PutResponse};
use futures::future::{join_all, poll_immediate};
use tokio::task::unconstrained;
use transport::rpc::method::Method;

use super::world::{AuthFixture, put};

const FLOOD_WRITES: usize = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_overtake_a_flood_of_large_writes() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let large = PutRequest { value: vec![0; 100_000].into(), ..put("w/large") };
    {
        let writes = (0..FLOOD_WRITES).map(|_| alice.call::<_, PutResponse>(Method::Put, &large));
        let mut flood = pin!(unconstrained(join_all(writes)));
        // The flood keeps its turns until it is polled again.
        assert!(poll_immediate(&mut flood).await.is_none());
        assert!(world.member.fairness.waiting() > 0);

        let _: PutResponse = root.call(Method::Put, &large).await.expect("another user's write");
        alice.lease(1).await.expect("the same user's lease");
        let small = alice.put("w/small").await.expect("the same user's small write");

        let flooded: Vec<_> = flood.await.into_iter().flatten().collect();
        assert_eq!(flooded.len(), FLOOD_WRITES);
        let revision =
            |response: &PutResponse| response.header.as_ref().expect("a header").revision;
        assert!(revision(&small) < revision(&flooded[FLOOD_WRITES - 1]));
    }
    assert_eq!(world.member.fairness.waiting(), 0);
    alice.put("w/next").await.expect("the next write");
    world.stop().await;
}
