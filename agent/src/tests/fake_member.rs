//! A server that gives every request an empty response, or fails it in a chosen way.

use std::sync::Arc;

use bytes::Bytes;
use h2::Reason;
use h2::server::SendResponse;
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode};
use http_body_util::Empty;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use transport::shedding::{REFUSED, declared_alternative};

/// A gRPC message without fields.
pub(crate) const EMPTY_MESSAGE: Bytes = Bytes::from_static(&[0; 5]);

/// What a [`FakeMember`] does with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Behaviour {
    Serve,
    /// HTTP/2: GOAWAY and `REFUSED_STREAM`. HTTP/1: closes the connection without a response. `/readyz` fails.
    Shed,
    /// As `Shed`, but it refuses only the requests of a client that has declared an alternative, and with a response
    /// over HTTP/1. `Shed` is a member of 0.5.
    Steer,
    /// HTTP/2 only: a GOAWAY whose last stream ID excludes the call.
    ExcludeByGoAway,
    /// HTTP/2 only: a GOAWAY that includes the call, and then the end of the connection.
    LoseAfterGoAway,
    /// HTTP/2 only: never responds, but acknowledges pings.
    Hang,
}

/// Runs until the test's runtime ends.
#[derive(Clone)]
pub(crate) struct FakeMember {
    pub(crate) address: String,
    state: Arc<Mutex<State>>,
}

struct State {
    behaviour: Behaviour,
    requests: usize,
    readiness_probes: usize,
}

impl FakeMember {
    pub(crate) async fn start(behaviour: Behaviour) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let state = Arc::new(Mutex::new(State { behaviour, requests: 0, readiness_probes: 0 }));
        let member = Self { address: listener.local_addr().unwrap().to_string(), state };
        let serving = member.clone();
        host::task::spawn(async move {
            loop {
                host::task::spawn(serving.clone().serve(listener.accept().await.unwrap().0));
            }
        });
        member
    }

    pub(crate) fn set(&self, behaviour: Behaviour) {
        self.state.lock().behaviour = behaviour;
    }

    /// The number of requests so far, served or not, without those for `/readyz`.
    pub(crate) fn requests(&self) -> usize {
        self.state.lock().requests
    }

    pub(crate) fn readiness_probes(&self) -> usize {
        self.state.lock().readiness_probes
    }

    async fn serve(self, stream: TcpStream) {
        let mut start = [0; 3];
        let _ = stream.peek(&mut start).await;
        if &start == b"PRI" {
            return self.serve_http2(stream).await;
        }
        let service = service_fn(|request| std::future::ready(self.page(&request)));
        let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
    }

    async fn serve_http2(self, stream: TcpStream) {
        let is_excluding = self.state.lock().behaviour == Behaviour::ExcludeByGoAway;
        let Ok(mut connection) = h2::server::handshake(stream).await else { return };
        if is_excluding {
            connection.abrupt_shutdown(Reason::NO_ERROR);
        }
        let mut open = Vec::new();
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            match self.count_request(request.headers()) {
                Behaviour::Serve => respond_to_call(request.uri().path(), &mut respond),
                Behaviour::Shed | Behaviour::Steer => {
                    connection.graceful_shutdown();
                    respond.send_reset(Reason::REFUSED_STREAM);
                    continue;
                }
                Behaviour::LoseAfterGoAway => connection.abrupt_shutdown(Reason::NO_ERROR),
                Behaviour::ExcludeByGoAway | Behaviour::Hang => {}
            }
            open.push((request, respond));
        }
    }

    fn page(&self, request: &Request<Incoming>) -> Result<Response<Empty<Bytes>>, &'static str> {
        let mut response = Response::new(Empty::new());
        if request.uri().path() == "/readyz" {
            let mut state = self.state.lock();
            state.readiness_probes += 1;
            if state.behaviour != Behaviour::Serve {
                *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
            }
            return Ok(response);
        }
        match self.count_request(request.headers()) {
            Behaviour::Serve => {}
            Behaviour::Steer => {
                *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
                response.headers_mut().insert(REFUSED, HeaderValue::from_static("true"));
            }
            _ => return Err("shedding"),
        }
        Ok(response)
    }

    fn count_request(&self, headers: &HeaderMap) -> Behaviour {
        let mut state = self.state.lock();
        state.requests += 1;
        if state.behaviour == Behaviour::Steer && declared_alternative(headers) != Some(true) {
            return Behaviour::Serve;
        }
        state.behaviour
    }
}

/// Sends one message. A watch then stays open, and any other call ends.
fn respond_to_call(path: &str, respond: &mut SendResponse<Bytes>) {
    let mut body = respond.send_response(Response::new(()), false).unwrap();
    body.send_data(EMPTY_MESSAGE, false).unwrap();
    if !path.ends_with("/Watch") {
        let mut trailers = HeaderMap::new();
        trailers.insert("grpc-status", HeaderValue::from_static("0"));
        body.send_trailers(trailers).unwrap();
    }
}
