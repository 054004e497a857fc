//! What a shedding server sends, frame by frame.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use http::{Request, Response};
use hyper::body::Incoming;
use tls::AcceptPolicy;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::http2::Settings;
use crate::listener::{Acceptor, Listener, Port, Service};
use crate::rpc::caller::Connection;
use crate::rpc::method::Method;
use crate::rpc::response_body::Answer;
use crate::rpc::status;
use crate::threads::ConnectionThreads;

/// The preface and an empty SETTINGS frame.
const OPENING: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// A whole request on stream 1, with its header fields from HPACK's static table.
const POST: &[u8] = b"\0\0\x03\x01\x05\0\0\0\x01\x83\x86\x84";

/// The same with a literal `grpc-timeout` of 9 s, and its repetition with 8.5 s.
const CALL: &[u8] = b"\0\0\x17\x01\x05\0\0\0\x01\x83\x86\x84\0\x0cgrpc-timeout\x059000m";
const REPEAT: &[u8] = b"\0\0\x17\x01\x05\0\0\0\x01\x83\x86\x84\0\x0cgrpc-timeout\x058500m";

const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;
const REFUSED_STREAM: [u8; 4] = [0, 0, 0, 7];

/// Serves every request that the steering does not refuse.
#[derive(Clone)]
struct Server(watch::Sender<Shedding>);

impl Service for Server {
    async fn answer(
        self,
        _: Port,
        connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let (steering, headers) = (&connection.steering, request.headers());
        let call = CallSummary::of(Method::Put, headers, &[]);
        if steering.is_outdated() || steering.refuses(call, headers).await {
            return status::unprocessed(&api::Error::NotProposed.into());
        }
        Response::new(Answer::Full(Bytes::new()))
    }

    fn shedding(&self) -> watch::Receiver<Shedding> {
        self.0.subscribe()
    }
}

async fn start(shedding: Shedding) -> (Server, SocketAddr) {
    let socket = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = socket.local_addr().expect("bound");
    let settings = Settings {
        streams_max: u32::MAX,
        keepalive_min_time: Duration::ZERO,
        keepalive_interval: None,
        keepalive_timeout: Duration::from_secs(20),
    };
    let (server, (stop, stopped)) = (Server(watch::Sender::new(shedding)), watch::channel(false));
    let threads = Arc::new(ConnectionThreads::start(0).expect("no thread is started"));
    let acceptor = Acceptor::new(server.clone(), settings, stopped, threads);
    let listener =
        Listener { socket: socket.into(), door: AcceptPolicy::plain(), names_users: false };
    tokio::spawn(async move {
        acceptor.run(listener, Port::Clients).await;
        drop(stop);
    });
    (server, address)
}

async fn connect(address: SocketAddr, bytes: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.expect("listening");
    stream.write_all(bytes).await.expect("open");
    stream
}

/// Reads up to a frame of type `last`. Returns the types of the earlier frames, and the payload of that one.
async fn read_until(stream: &mut TcpStream, last: u8) -> (Vec<u8>, Vec<u8>) {
    let mut earlier = Vec::new();
    loop {
        let mut header = [0; 9];
        stream.read_exact(&mut header).await.expect("a frame");
        let mut payload =
            vec![0; u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize];
        stream.read_exact(&mut payload).await.expect("its payload");
        if header[3] == last {
            return (earlier, payload);
        }
        earlier.push(header[3]);
    }
}

#[tokio::test]
async fn open_connection_gets_goaway_when_the_shedding_begins() {
    for shedding in [Shedding::NewCalls, Shedding::AllCalls] {
        let (server, address) = start(Shedding::Off).await;
        let mut stream = connect(address, &[OPENING, POST].concat()).await;
        let (earlier, _) = read_until(&mut stream, HEADERS).await;
        assert!(!earlier.contains(&GOAWAY));
        server.0.send_replace(shedding);
        read_until(&mut stream, GOAWAY).await;
    }
}

#[tokio::test]
async fn call_is_refused_after_the_goaway_and_its_repetition_is_served() {
    let (_server, address) = start(Shedding::AllCalls).await;
    let mut stream = connect(address, OPENING).await;
    read_until(&mut stream, SETTINGS).await;
    stream.write_all(CALL).await.expect("open");
    let (earlier, reason) = read_until(&mut stream, RST_STREAM).await;
    assert!(earlier.contains(&GOAWAY) && !earlier.contains(&HEADERS), "{earlier:?}");
    assert_eq!(reason, REFUSED_STREAM);

    let mut stream = connect(address, OPENING).await;
    read_until(&mut stream, SETTINGS).await;
    stream.write_all(REPEAT).await.expect("open");
    let (earlier, _) = read_until(&mut stream, HEADERS).await;
    assert!(!earlier.contains(&RST_STREAM), "{earlier:?}");
}

#[tokio::test]
async fn client_that_does_not_wait_for_the_settings_is_served() {
    let (_server, address) = start(Shedding::AllCalls).await;
    let mut stream = connect(address, &[OPENING, POST].concat()).await;
    let (earlier, _) = read_until(&mut stream, HEADERS).await;
    assert!(!earlier.contains(&RST_STREAM) && !earlier.contains(&GOAWAY), "{earlier:?}");
}

#[tokio::test]
async fn only_an_older_http1_connection_is_closed_without_a_response() {
    const GET: &[u8] = b"GET / HTTP/1.1\r\nhost: a\r\n\r\n";
    let is_served = async |stream: &mut TcpStream| {
        stream.write_all(GET).await.expect("open");
        let mut response = Vec::new();
        while !response.ends_with(b"\r\n\r\n") {
            if stream.read_buf(&mut response).await.expect("no reset") == 0 {
                return false;
            }
        }
        true
    };
    let (server, address) = start(Shedding::NewCalls).await;
    let mut older = connect(address, b"").await;
    assert!(is_served(&mut older).await && is_served(&mut older).await);
    server.0.send_replace(Shedding::AllCalls);
    let mut fresh = connect(address, b"").await;
    assert!(is_served(&mut fresh).await && is_served(&mut fresh).await);
    assert!(!is_served(&mut older).await);
}
