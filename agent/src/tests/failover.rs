//! The client of `quoratectl` and of the backup service, on dead connections and with members that shed their clients.

use std::time::Duration;

use api::etcdserverpb::PutRequest;
use client::{CallError, Channel, Client, Credentials, Method, REFUSED, block_on};
use tokio::time::timeout;

use super::fake_member::{Behaviour, EMPTY_MESSAGE, FakeMember};
use super::forwarder::Forwarder;

/// The time limit of a call that must succeed.
const LONG: Duration = Duration::from_secs(20);
/// The time limit of a call that cannot succeed.
const SHORT: Duration = Duration::from_millis(200);

fn client(addresses: &[&str]) -> Client {
    let channel = |address: &&str| Channel::new(address, &Credentials::default()).unwrap();
    Client::new(addresses.iter().map(channel).collect())
}

async fn put(client: &Client, within: Duration) -> Result<(), CallError> {
    client.ask(&PutRequest::default(), within).await.map(drop)
}

#[test]
fn a_connection_is_replaced_after_a_call_has_timed_out() {
    block_on(async {
        let forwarder = Forwarder::to(&FakeMember::start(Behaviour::Serve).await.address).await;
        let client = client(&[&forwarder.address]);
        put(&client, LONG).await.unwrap();
        put(&client, LONG).await.unwrap();
        assert_eq!(forwarder.connections(), 1);
        forwarder.forget_connections();
        assert!(matches!(put(&client, SHORT).await, Err(CallError::Late(_))));
        put(&client, LONG).await.unwrap();
        assert_eq!(forwarder.connections(), 2);
    })
    .unwrap();
}

#[test]
fn a_connection_is_replaced_after_a_stream_has_timed_out() {
    block_on(async {
        let forwarder = Forwarder::to(&FakeMember::start(Behaviour::Serve).await.address).await;
        let client = client(&[&forwarder.address]);
        let open = async || {
            let mut stream = client.stream(Method::Watch, LONG).await.unwrap();
            stream.send(EMPTY_MESSAGE).unwrap();
            timeout(LONG, stream.next()).await.unwrap().unwrap().unwrap();
            stream
        };
        drop(open().await);
        let mut stream = open().await;
        assert_eq!(forwarder.connections(), 1);
        forwarder.forget_connections();
        assert!(timeout(SHORT, stream.next()).await.is_err());
        drop(stream);
        open().await;
        assert_eq!(forwarder.connections(), 2);
    })
    .unwrap();
}

#[test]
fn after_a_timeout_the_next_call_goes_to_the_next_member() {
    block_on(async {
        let hung = FakeMember::start(Behaviour::Hang).await;
        let other = FakeMember::start(Behaviour::Serve).await;
        let client = client(&[&hung.address, &other.address]);
        client.stream(Method::Watch, LONG).await.unwrap();
        assert!(matches!(put(&client, SHORT).await, Err(CallError::Late(_))));
        assert_eq!(other.requests(), 0, "a write with an unknown outcome is not repeated");
        put(&client, LONG).await.unwrap();
        assert_eq!(other.requests(), 1);
    })
    .unwrap();
}

#[test]
fn an_unprocessed_write_goes_to_the_next_member_which_the_client_then_keeps() {
    block_on(async {
        for behaviour in [Behaviour::Steer, Behaviour::Shed, Behaviour::ExcludeByGoAway] {
            let first = Forwarder::to(&FakeMember::start(behaviour).await.address).await;
            let other = FakeMember::start(Behaviour::Serve).await;
            let client = client(&[&first.address, &other.address]);
            for _ in 0..3 {
                put(&client, LONG).await.unwrap();
            }
            assert_eq!((first.connections(), other.requests()), (1, 3), "{behaviour:?}");
        }
    })
    .unwrap();
}

#[test]
fn a_member_that_sheds_serves_once_no_other_endpoint_is_left() {
    block_on(async {
        let first = FakeMember::start(Behaviour::Steer).await;
        let second = FakeMember::start(Behaviour::Steer).await;
        put(&client(&[&first.address]), LONG).await.unwrap();
        assert_eq!(first.requests(), 1);
        put(&client(&[&first.address, &second.address]), LONG).await.unwrap();
        assert_eq!((first.requests(), second.requests()), (2, 1));
        put(&client(&[&first.address, "unix:///nonexistent/quorate.sock"]), LONG).await.unwrap();
        assert_eq!(first.requests(), 4);
    })
    .unwrap();
}

#[test]
fn a_write_that_a_goaway_includes_is_not_repeated() {
    block_on(async {
        let first = FakeMember::start(Behaviour::LoseAfterGoAway).await;
        let other = FakeMember::start(Behaviour::Serve).await;
        let error = put(&client(&[&first.address, &other.address]), LONG).await.unwrap_err();
        assert!(error.is_transport(), "{error}");
        assert_eq!((first.requests(), other.requests()), (1, 0));
    })
    .unwrap();
}

#[test]
fn the_only_member_is_asked_less_and_less_often_while_it_sheds() {
    block_on(async {
        let member = FakeMember::start(Behaviour::Shed).await;
        let error = put(&client(&[&member.address]), Duration::from_secs(1)).await.unwrap_err();
        assert!(error.to_string().contains(&format!("{} {REFUSED}", member.address)), "{error}");
        // At 0, 100, 300 and 700 ms.
        assert!(member.requests() <= 4, "{}", member.requests());
    })
    .unwrap();
}
