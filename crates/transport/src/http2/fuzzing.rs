//! Entry points for the fuzz target of HTTP/2 (`tests/fuzz`). They need a tokio runtime with paused time.

use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::sync::watch;
use tonic::Code;

use super::Settings;
use super::compat::{CompatStream, Pings};
use crate::activity::{Activity, Call};
use crate::detect::{Protocol, recognize};
use crate::rejections::Rejections;
use crate::rpc::frame::Frame;
use crate::rpc::method::{Method, is_call, unknown_text};
use crate::rpc::response_body::Answer;
use crate::rpc::{metadata, read_message, status};

const SETTINGS: Settings = Settings {
    streams_max: 8,
    keepalive_min_time: Duration::from_secs(5),
    keepalive_interval: None,
    keepalive_timeout: Duration::from_secs(20),
};

const MESSAGE_BYTES_MAX: usize = 1024;

/// How long the client stays connected after its last byte: longer than any timeout for a request.
const LINGER: Duration = Duration::from_secs(60);

/// Serves a connection on which `sent` arrives in parts of at most `part_bytes`. Every gRPC call gets its own message
/// back. Returns what the server has written.
pub async fn serve(sent: &[u8], part_bytes: usize) -> Vec<u8> {
    let (client, stream) = duplex(part_bytes);
    let (mut reader, mut writer) = tokio::io::split(client);
    let (_stop, stopped) = watch::channel(false);
    let handler = |request, activity: Arc<Activity>| async move {
        let call = Call::open(activity);
        Ok(echo(request).await.map(|answer| call.answer(answer)))
    };
    let server = async {
        if let Ok((Protocol::Http2, stream)) = recognize(stream).await {
            super::serve(
                stream,
                &SETTINGS,
                false,
                Rejections::default(),
                handler,
                super::Closing { stop: stopped, steering: Arc::default() },
            )
            .await;
        }
    };
    let sending = async {
        // The server may close the connection first.
        let _ = writer.write_all(sent).await;
        tokio::time::sleep(LINGER).await;
        let _ = writer.shutdown().await;
    };
    let mut received = Vec::new();
    let _ = tokio::join!(server, sending, reader.read_to_end(&mut received));
    received
}

async fn echo(mut request: Request<Incoming>) -> Response<Answer> {
    let path = request.uri().path();
    if !is_call(&request) || Method::from_path(path).is_none() {
        return status::failure(Code::Unimplemented, &unknown_text(path));
    }
    let _ = (metadata::timeout(request.headers()), metadata::requires_leader(request.headers()));
    match read_message::read(request.body_mut(), MESSAGE_BYTES_MAX).await {
        Ok(message) => {
            let frames = futures::stream::iter([Ok(Frame::message(message))]);
            status::with_body(Answer::Frames(crate::rpc::response_body::frames(frames)))
        }
        Err(failure) => status::failure(failure.code, &failure.text),
    }
}

/// What the HTTP/2 library reads if `sent` arrives in parts of at most `part_bytes`. Too many pings cut it short.
pub async fn repaired(sent: &[u8], part_bytes: usize) -> Vec<u8> {
    let (mut client, stream) = duplex(part_bytes);
    let mut read = Vec::new();
    let sending = async move { client.write_all(sent).await };
    let reading = async {
        let pings = Pings::new(Duration::ZERO, Arc::default());
        CompatStream::new(stream, pings, Rejections::default()).read_to_end(&mut read).await
    };
    let _ = tokio::join!(sending, reading);
    read
}
