//! Makes a member look like one of an earlier release: a gRPC front that lacks Quorate's own services.

use http::{Request, Response, StatusCode};
use http_body_util::{Either, Empty};
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::{TcpListener, TcpStream};

type Body = Either<Incoming, Empty<bytes::Bytes>>;

/// Forwards to the member at `address` until the test's process exits, and returns the front's URL. Calls of those services
/// get the HTTP status `status`; with 200, that is gRPC's `Unimplemented` as earlier releases send it.
pub fn front(address: String, status: StatusCode) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let serve = async move {
        let listener = TcpListener::from_std(listener).unwrap();
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(connection(stream, address.clone(), status));
        }
    };
    // The test blocks its own runtime while quoratectl runs.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    std::thread::spawn(move || runtime.block_on(serve));
    url
}

async fn connection(stream: TcpStream, address: String, status: StatusCode) {
    let upstream = TokioIo::new(TcpStream::connect(address).await.unwrap());
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), upstream);
    let (member, driver) = handshake.await.unwrap();
    tokio::spawn(driver);
    let service = service_fn(move |request| answer(member.clone(), request, status));
    let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
    let _ = server.serve_connection(TokioIo::new(stream), service).await;
}

async fn answer(
    mut member: SendRequest<Incoming>,
    request: Request<Incoming>,
    status: StatusCode,
) -> hyper::Result<Response<Body>> {
    if !request.uri().path().starts_with("/quoratepb.") {
        return Ok(member.send_request(request).await?.map(Either::Left));
    }
    let mut response = Response::builder().status(status);
    if status == StatusCode::OK {
        response = response
            .header("content-type", "application/grpc")
            .header("grpc-status", "12")
            .header("grpc-message", "unknown service quoratepb.Diagnostics");
    }
    Ok(response.body(Either::Right(Empty::new())).unwrap())
}
