//! A listener at its limit, with the kernel's accept queue.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use super::*;
use crate::detect::recognize;

const SLOTS: usize = 4;

/// The last byte of two loopback addresses.
const BALANCER: u8 = 66;
const OPERATOR: u8 = 77;

const DEADLINE: Duration = Duration::from_secs(20);

/// Starts an echo server that, like a WebSocket, learns of an eviction only from its socket.
fn start(backlog: u32, port: Port) -> SocketAddr {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let listener: TcpListener = socket.listen(backlog).unwrap();
    let address = listener.local_addr().unwrap();
    let mut admission = Admission::new(Slots::new(SLOTS, 1, 1), port, Some(address));
    tokio::spawn(async move {
        loop {
            let (stream, client) = listener.accept().await.unwrap();
            let Some(slot) = admission.admit(Some(client)).await else { continue };
            tokio::spawn(async move {
                let Ok((_, mut stream)) = recognize(stream).await else { return };
                stream.hold(slot);
                while let Ok(byte) = stream.read_u8().await {
                    stream.write_u8(byte).await.unwrap();
                }
            });
        }
    });
    address
}

async fn connect(server: SocketAddr, host: u8, count: usize) -> Vec<TcpStream> {
    let mut streams = Vec::new();
    for _ in 0..count {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, host], 0).into()).unwrap();
        streams.push(socket.connect(server).await.unwrap());
    }
    streams
}

/// For each connection, whether the server responds rather than closes it.
async fn served(streams: &mut [TcpStream]) -> Vec<bool> {
    let mut served = Vec::new();
    for stream in streams {
        let echo = async { stream.write_u8(b'x').await.is_ok() && stream.read_u8().await.is_ok() };
        served.push(timeout(DEADLINE, echo).await.expect("the connection is served or closed"));
    }
    served
}

#[tokio::test]
async fn single_address_gets_every_slot_and_its_further_connections_wait() {
    let server = start(64, Port::Clients);
    let mut held = connect(server, BALANCER, SLOTS).await;
    let mut waiting = connect(server, BALANCER, SLOTS).await;
    let closed = timeout(4 * INSPECTION_INTERVAL, waiting[0].read_u8()).await;
    assert!(closed.is_err(), "{closed:?}");
    assert_eq!(served(&mut held).await, [true; SLOTS]);
    drop(held);
    assert_eq!(served(&mut waiting).await, [true; SLOTS]);
}

/// Regression test: one client that leaked connections kept all others out.
#[tokio::test]
async fn other_address_gets_a_slot_from_behind_the_waiting_connections() {
    let server = start(64, Port::Clients);
    let mut held = connect(server, BALANCER, SLOTS).await;
    assert_eq!(served(&mut held).await, [true; SLOTS]);
    let mut ahead = connect(server, BALANCER, 20).await;
    let mut operator = connect(server, OPERATOR, 1).await;
    let mut behind = connect(server, BALANCER, 1).await;
    assert_eq!(served(&mut operator).await, [true]);
    assert_eq!(served(&mut held).await, [true, true, true, false]);
    assert_eq!(served(&mut ahead).await, [false; 20]);
    drop(operator);
    assert_eq!(served(&mut behind).await, [true]);
}

#[tokio::test]
async fn other_address_gets_a_slot_although_the_accept_queue_was_full() {
    crate::open_files::raise_limit();
    let server = start(crate::bind::BACKLOG, Port::Clients);
    let mut held = connect(server, BALANCER, SLOTS).await;
    assert_eq!(served(&mut held).await, [true; SLOTS]);
    let leak = connect(server, BALANCER, crate::bind::BACKLOG as usize + 10);
    let _leaked = timeout(DEADLINE, leak).await.expect("the queue is flushed");
    assert_eq!(served(&mut held).await, [true; SLOTS]);
    assert_eq!(served(&mut connect(server, OPERATOR, 1).await).await, [true]);
}

#[tokio::test]
async fn metrics_port_has_slots_of_its_own_and_then_uses_those_of_the_clients() {
    let server = start(64, Port::Metrics);
    assert_eq!(served(&mut connect(server, BALANCER, SLOTS + 1).await).await, [true; SLOTS + 1]);
}
