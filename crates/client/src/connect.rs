//! Establishes an HTTP/2 connection to an address.

use std::pin::pin;
use std::sync::Weak;

use bytes::Bytes;
use h2::client::{self, SendRequest};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::UnixStream;
use transport::http2::WriteCoalescer;
use transport::tcp;

use crate::credentials::Address;
use crate::{CallError, Cause, Credentials, KeepAlive};

/// Window of one stream: a list of 1000 keys fits, so window updates stay rare.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// Flow control window of the connection: enough for a few lists of 1000 keys at once.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The keepalive settings, and a reference whose count tracks the open streams.
pub(crate) type KeepAliveState = Option<(KeepAlive, Weak<()>)>;

/// Connects; the connection lives on the `LocalSet` until its last sender is dropped.
pub(crate) async fn open(
    address: &Address,
    credentials: &Credentials,
    keepalive: KeepAliveState,
) -> Result<SendRequest<Bytes>, CallError> {
    let transport =
        |error: std::io::Error| CallError::Transport(format!("{address}: {error}").into());
    match address {
        Address::Host(host) => {
            let socket = tcp::connect(host).await.map_err(transport)?;
            start_http2(secure(address, credentials, socket).await?, keepalive).await
        }
        Address::Socket(path) => {
            let socket = UnixStream::connect(path).await.map_err(transport)?;
            start_http2(secure(address, credentials, socket).await?, keepalive).await
        }
    }
}

/// Performs the TLS handshake if the credentials ask for one.
pub(crate) async fn secure<S>(
    address: &Address,
    credentials: &Credentials,
    socket: S,
) -> Result<tls::Stream<S>, CallError>
where
    S: AsyncRead + AsyncWrite + Unpin + 'static,
{
    let Some(client) = &credentials.tls else { return Ok(tls::Stream::Plain(socket)) };
    let stream = client.connect(address.server_name(), socket).await;
    stream
        .map(tls::Stream::from)
        .map_err(|error| CallError::Transport(Cause::of_handshake(address, &error)))
}

async fn start_http2<S>(
    stream: tls::Stream<S>,
    keepalive: KeepAliveState,
) -> Result<SendRequest<Bytes>, CallError>
where
    S: AsyncRead + AsyncWrite + Unpin + 'static,
{
    let coalescer = WriteCoalescer::new(stream);
    let (sender, mut connection) = client::Builder::new()
        .initial_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .enable_push(false)
        .handshake(coalescer.clone())
        .await?;
    // Connection errors surface in every call. The task ends when the last sender is dropped.
    let pings = keepalive.zip(connection.ping_pong());
    tokio::task::spawn_local(async move {
        let connection = pin!(connection);
        let connection = coalescer.drive(connection);
        match pings {
            None => connection.await,
            Some(((keepalive, streams), pings)) => tokio::select! {
                () = connection => {}
                () = keepalive.lost(pings, streams) => {}
            },
        }
    });
    Ok(sender)
}
