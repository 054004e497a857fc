//! Snapshots whose client stops reading.

use api::etcdserverpb::SnapshotRequest;
use bytes::Buf;
use http_body_util::BodyExt;
use tokio::runtime::{Builder, Runtime};
use tokio::time::advance;
use transport::rpc::method::Method;

use super::*;
use crate::member::SNAPSHOTS_MAX;
use crate::routes::grpc;
use crate::tests::client::{DEADLINE, TestMember, eventually, refusal};
use transport::rpc::caller::{Caller, Connection};
use transport::rpc::frame::PREFIX_BYTES;

/// How far the clock of the client goes at a time.
const STEP: Duration = Duration::from_secs(1);

/// Something to send: more blocks than wait for a client.
const VALUES: usize = 2 * BLOCKS_AHEAD;

async fn filled() -> TestMember {
    let test = TestMember::start(&[]).await;
    for number in 0..VALUES {
        let (key, value) = (number.to_string(), [7; blocks::BLOCK_BYTES]);
        eventually("a value", async || test.put(&key, &value).await.ok()).await;
    }
    test
}

/// The answer to a request for a snapshot.
async fn ask(member: &Arc<Member>) -> Frames {
    let (headers, connection) = (http::HeaderMap::new(), Connection::default());
    let (sender, receiver) = mpsc::channel(1);
    let mut frame = Frame::encode(&SnapshotRequest {});
    sender.try_send(frame.copy_to_bytes(frame.remaining())).expect("the channel has capacity");
    drop(sender);
    let caller = Caller::grpc(&connection, &headers);
    let opened = grpc::open(member, Method::Snapshot, &caller, RequestBody::Made(receiver)).await;
    opened.map_err(|failure| failure.text).expect("a stream")
}

/// The next message, or the end.
async fn next(answer: &mut Frames) -> Result<SnapshotResponse, (i32, String)> {
    let frame = answer.frame().await.expect("trailers end it").expect("a frame");
    match frame.into_data() {
        Ok(mut data) => {
            let frame = data.copy_to_bytes(data.remaining());
            Ok(prost::Message::decode(&frame[PREFIX_BYTES..]).expect("a message"))
        }
        Err(frame) => {
            let trailers = frame.into_trailers().expect("neither data nor trailers");
            Err(refusal(&http::HeaderMap::new(), &trailers).expect_err("a failure"))
        }
    }
}

/// Regression: a client that stopped reading kept its permit, and two such clients blocked all snapshots.
#[test]
fn slow_snapshot_download_continues_and_stalled_one_releases_its_slot() {
    let runtime = Runtime::new().expect("a runtime for the member");
    let test = runtime.block_on(filled());
    let member = test.lifecycle.member().expect("the member is serving");
    // The read timeout runs on the client connection's runtime, which has a paused clock here.
    let client = Builder::new_current_thread().enable_all().start_paused(true).build();
    client.expect("a runtime for the client").block_on(async {
        let mut answer = ask(&member).await;
        for _ in 0..4 {
            next(&mut answer).await.expect("a block");
            assert_eq!(member.snapshots.available_permits(), SNAPSHOTS_MAX - 1);
            advance(SEND_TIMEOUT - STEP).await;
        }
        next(&mut answer).await.expect("a block, although the whole download exceeds the timeout");

        let (left_at, begin) = (Instant::now(), std::time::Instant::now());
        while member.snapshots.available_permits() < SNAPSHOTS_MAX {
            assert!(begin.elapsed() < DEADLINE, "the snapshot slot was not released");
            advance(STEP).await;
            // The thread that makes the snapshot runs in real time.
            std::thread::yield_now();
        }
        assert!(left_at.elapsed() >= SEND_TIMEOUT, "after {:?}", left_at.elapsed());
        for _ in 0..BLOCKS_AHEAD {
            next(&mut answer).await.expect("an already buffered block");
        }
        let text = "etcdserver: snapshot: the client read nothing for 120 s".to_owned();
        assert_eq!(next(&mut answer).await, Err((Code::DeadlineExceeded as i32, text)));
    });
    drop(member);
    runtime.block_on(test.running.stop());
}
