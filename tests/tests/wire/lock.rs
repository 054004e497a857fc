//! The Lock service.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use quorate_tests::{Server, eventually, pb};
use tonic::Code;

use crate::wire::ask::{get, one, put, refused};
use crate::wire::lines::{grant, line, lock, unlock, waiting_lock};

pub async fn a_lock_is_a_key_named_after_its_lease(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 77, 100).await;
    let held = lock(&client, "l", 77).await.unwrap();
    assert_eq!((&held.key[..], held.header.unwrap().revision), (&b"l/4d"[..], 2));
    let kv = client.range(get("l/4d")).await.unwrap().kvs.remove(0);
    assert_eq!((kv.lease, &kv.value[..], kv.create_revision), (77, &b""[..], 2));
    // Locking again as the holder succeeds, with a current header.
    client.put(put("other", "")).await.unwrap();
    let again = lock(&client, "l", 77).await.unwrap();
    assert_eq!((&again.key, again.header.unwrap().revision), (&held.key, 3));
    let nameless = lock(&client, "", 77).await.unwrap();
    assert_eq!(nameless.key, "/4d");
}

pub async fn a_lock_without_a_lease_gets_one_of_a_minute(server: Server) {
    let (_cluster, client) = one(&server).await;
    let held = lock(&client, "l", 0).await.unwrap();
    let lease = client.lease_leases(pb::Empty {}).await.unwrap().leases[0].id;
    assert_eq!(held.key, format!("l/{lease:x}"));
    let ask = pb::LeaseTimeToLiveRequest { id: lease, keys: true };
    let left = client.lease_time_to_live(ask).await.unwrap();
    assert_eq!((left.granted_ttl, &left.keys[..]), (60, &[held.key][..]));
}

pub async fn lock_errors_have_a_message_and_code_unknown(server: Server) {
    let (_cluster, client) = one(&server).await;
    for lease in [12345, -5] {
        let text = "etcdserver: requested lease not found";
        refused(lock(&client, "l", lease).await, Code::Unknown, text);
    }
    let text = "etcdserver: key is not provided";
    refused(unlock(&client, &Bytes::new()).await, Code::Unknown, text);
    let unlocked = unlock(&client, &Bytes::from("nothing")).await.unwrap();
    assert_eq!(unlocked.header.unwrap().revision, 1);
}

/// Eight clients, three rounds each: never two at a time, and in the order in which they came.
pub async fn one_client_at_a_time_holds_a_lock(server: Server) {
    let (_cluster, client) = one(&server).await;
    let holders = Arc::new(AtomicUsize::new(0));
    let mut clients = tokio::task::JoinSet::new();
    for lease in 1..=8 {
        grant(&client, lease, 100).await;
        let (client, holders) = (client.clone(), holders.clone());
        clients.spawn(async move {
            for _ in 0..3 {
                let held = lock(&client, "l", lease).await.unwrap();
                assert_eq!(holders.fetch_add(1, Ordering::SeqCst), 0, "two hold the lock");
                client.put(put("protected", "")).await.unwrap();
                assert_eq!(holders.fetch_sub(1, Ordering::SeqCst), 1, "two held the lock");
                unlock(&client, &held.key).await.unwrap();
            }
        });
    }
    while let Some(done) = clients.join_next().await {
        done.unwrap();
    }
    assert_eq!(line(&client, "l").await, Vec::<String>::new());
    let kv = client.range(get("protected")).await.unwrap().kvs.remove(0);
    assert_eq!(kv.version, 24);
}

pub async fn lock_is_granted_in_request_order(server: Server) {
    let (_cluster, client) = one(&server).await;
    // The order of the keys is not the order in which they came.
    for lease in [9, 7, 8] {
        grant(&client, lease, 100).await;
    }
    let first = lock(&client, "l", 9).await.unwrap();
    let second = waiting_lock(&client, "l", 7).await;
    let third = waiting_lock(&client, "l", 8).await;
    unlock(&client, &first.key).await.unwrap();
    let second = second.await.unwrap().unwrap();
    assert_eq!((&second.key[..], second.header.unwrap().revision), (&b"l/7"[..], 5));
    assert!(!third.is_finished());
    unlock(&client, &second.key).await.unwrap();
    assert_eq!(third.await.unwrap().unwrap().key, "l/8");
}

pub async fn cancelled_waiter_does_not_let_later_waiters_pass(server: Server) {
    let (_cluster, client) = one(&server).await;
    for lease in [7, 8, 9] {
        grant(&client, lease, 100).await;
    }
    let first = lock(&client, "l", 7).await.unwrap();
    let second = waiting_lock(&client, "l", 8).await;
    let third = waiting_lock(&client, "l", 9).await;
    second.abort();
    eventually("the lock's key is deleted", async || {
        (line(&client, "l").await == ["l/7", "l/9"]).then_some(())
    })
    .await;
    assert!(!third.is_finished());
    unlock(&client, &first.key).await.unwrap();
    assert_eq!(third.await.unwrap().unwrap().key, "l/9");
}

pub async fn lock_is_released_when_its_lease_ends(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 8, 100).await;
    // Only the lock request must beat the TTL.
    grant(&client, 7, 3).await;
    lock(&client, "l", 7).await.unwrap();
    let waiting = waiting_lock(&client, "l", 8).await;
    assert_eq!(waiting.await.unwrap().unwrap().key, "l/8");
    assert_eq!(line(&client, "l").await, ["l/8"]);
}

pub async fn cancelled_waiter_leaves_no_key(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 7, 100).await;
    grant(&client, 8, 100).await;
    lock(&client, "l", 7).await.unwrap();
    let waiting = waiting_lock(&client, "l", 8).await;
    waiting.abort();
    eventually("the key is deleted", async || (line(&client, "l").await == ["l/7"]).then_some(()))
        .await;
}

/// The Go client's recipe makes the same keys without this service.
pub async fn a_lock_taken_with_plain_requests_excludes_one_taken_here(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 7, 100).await;
    client.put(put("l/somebody", "")).await.unwrap();
    let waiting = waiting_lock(&client, "l", 7).await;
    assert!(!waiting.is_finished());
    client.delete_range(crate::wire::ask::delete("l/somebody")).await.unwrap();
    assert_eq!(waiting.await.unwrap().unwrap().key, "l/7");
}

pub async fn waiter_whose_key_is_deleted_gets_no_lock(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 7, 100).await;
    grant(&client, 8, 100).await;
    let held = lock(&client, "l", 7).await.unwrap();
    let waiting = waiting_lock(&client, "l", 8).await;
    client.lease_revoke(pb::LeaseIdRequest { id: 8 }).await.unwrap();
    unlock(&client, &held.key).await.unwrap();
    let answer = waiting.await.unwrap();
    if server.at_least(3, 5) {
        refused(answer, Code::Unknown, "mutex: session is expired");
    } else {
        assert!(answer.is_ok(), "a lock that is none");
    }
}
