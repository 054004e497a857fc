//! Where a request goes: by port, content type and path.

use std::sync::Arc;

use http::{Request, Response, StatusCode, Version};
use hyper::body::Incoming;
use tokio::sync::watch;
use tonic::Code;

use super::http::{self as pages, reply};
use super::{forwarded, grpc};
use crate::member::Member;
use transport::listener::{Port, Service};
use transport::rpc::caller::Connection;
use transport::rpc::method::{Method, is_call, unknown_text};
use transport::rpc::response_body::Answer;
use transport::rpc::status;
use transport::shedding::{Shedding, Turn};

/// The service that handles all client requests of a member.
#[derive(Clone)]
pub struct Routes(pub Arc<Member>);

impl Service for Routes {
    async fn answer(
        self,
        port: Port,
        connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let is_served = match port {
            Port::Clients => true,
            Port::Grpc => is_call(&request),
            Port::Http => !is_call(&request),
            Port::Metrics => return Box::pin(page(&self.0, None, request)).await,
        };
        if is_served { handle(self.0, &connection, request).await } else { elsewhere(port) }
    }

    fn shedding(&self) -> watch::Receiver<Shedding> {
        self.0.node.shedding()
    }

    fn turn(&self) -> Turn {
        let (own, members) = (self.0.node.member_id(), self.0.node.members());
        let rank = members.iter().filter(|member| member.id.0 < own.0).count();
        Turn { rank, servers: members.len() }
    }
}

async fn handle(
    member: Arc<Member>,
    connection: &Connection,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let anonymous = forwarded::anonymize(connection, request.headers_mut());
    let connection = anonymous.as_ref().unwrap_or(connection);
    if !is_call(&request) {
        return Box::pin(page(&member, Some(connection), request)).await;
    }
    let method = Method::from_path(request.uri().path());
    match method {
        Some(method) => grpc::serve(member, connection, method, request).await,
        None => status::failure(Code::Unimplemented, &unknown_text(request.uri().path())),
    }
}

/// Handles plain HTTP. `client` is the connection on a client port, or `None` on a metrics-only port.
async fn page(
    member: &Arc<Member>,
    client: Option<&Connection>,
    request: Request<Incoming>,
) -> Response<Answer> {
    // The HTTP/1 layer drops the body of a HEAD response itself; over HTTP/2 a body would break the stream.
    let is_bare = request.method() == http::Method::HEAD && request.version() == Version::HTTP_2;
    let response = match client {
        Some(connection) => pages::handle_client(member, connection, request).await,
        None => pages::handle(member, request).await,
    };
    if is_bare { reply::without_body(response) } else { response }
}

/// The response to a request sent to the wrong port, when gRPC and HTTP have separate addresses.
fn elsewhere(port: Port) -> Response<Answer> {
    let text: &[u8] = match port {
        Port::Grpc => b"this address serves only gRPC; see --listen-client-http-urls\n",
        _ => b"this address serves only HTTP; for gRPC, use --listen-client-urls\n",
    };
    let mut answer = Response::new(Answer::Full(bytes::Bytes::from_static(text)));
    *answer.status_mut() = StatusCode::UNSUPPORTED_MEDIA_TYPE;
    answer
}
