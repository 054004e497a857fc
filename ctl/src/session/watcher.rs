//! A watch that resumes from its last revision after a disconnect.

use std::time::Duration;

use api::etcdserverpb::{WatchCreateRequest, WatchResponse};
use client::{CallError, Method, Stream, watch};
use prost::Message;
use tokio::time::sleep;

use crate::model::failure::plain;
use crate::output::complain;
use crate::session::Session;

/// The delay between reconnection attempts.
const PAUSE: Duration = Duration::from_millis(500);

/// The limit on reconnection attempts; in practice, weeks of retrying.
const ATTEMPTS_MAX: u32 = 1 << 20;

const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";

const FUTURE: &str = "etcdserver: mvcc: required revision is a future revision";

/// A watch that reconnects automatically.
pub struct Watcher<'a> {
    session: &'a Session,
    /// `start_revision` is kept at the next revision to receive.
    request: WatchCreateRequest,
    stream: Option<Stream>,
}

impl<'a> Watcher<'a> {
    /// Creates a watcher for `request`. The watch opens on the first call of [`next`](Self::next).
    pub fn new(session: &'a Session, request: WatchCreateRequest) -> Self {
        Self { session, request, stream: None }
    }

    /// Waits for events, a progress notification, or the watch's cancellation (`canceled` is set). Cancel-safe:
    /// dropping the future loses no events.
    ///
    /// # Errors
    /// When the cluster rejects the watch. Unreachable members are retried.
    pub async fn next(&mut self) -> Result<WatchResponse, CallError> {
        for _ in 0..ATTEMPTS_MAX {
            let Some(stream) = &mut self.stream else {
                self.open().await?;
                continue;
            };
            match stream.next().await {
                Ok(Some(message)) => {
                    let response = WatchResponse::decode(message);
                    let response =
                        response.map_err(|_| CallError::Reply("cannot decode the response"))?;
                    watch::advance(&mut self.request, &response);
                    if !response.created || response.canceled {
                        return Ok(response);
                    }
                }
                Err(error) if !self.session.fail_over(stream, &error) && !is_internal(&error) => {
                    return Err(error);
                }
                Ok(None) | Err(_) => {
                    self.stream = None;
                    sleep(PAUSE).await;
                }
            }
        }
        Err(CallError::Late("the connection was lost too many times".into()))
    }

    /// Requests a progress notification, which arrives as a response without events.
    pub fn ask_progress(&mut self) {
        if let Some(stream) = &mut self.stream {
            // A broken stream is detected by the next read.
            let _ = stream.send(watch::progress_frame());
        }
    }

    /// Opens the watch, waiting for a reachable member. Warns once if that exceeds the command timeout.
    async fn open(&mut self) -> Result<(), CallError> {
        for attempt in 0..ATTEMPTS_MAX {
            match self.session.stream(Method::Watch).await {
                Ok(mut stream) => {
                    stream.send(watch::create_frame(self.request.clone()))?;
                    self.stream = Some(stream);
                    return Ok(());
                }
                Err(error @ CallError::Late(_)) if attempt == 0 => {
                    let _ = complain(&format!("still trying to watch: {}", plain(&error)));
                }
                Err(CallError::Late(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Err(CallError::Late("no member is reachable".into()))
    }
}

/// Why a watch was canceled, as etcd's error text.
pub fn reason(response: &WatchResponse) -> String {
    let given = &response.cancel_reason;
    match given.rsplit_once(" desc = ") {
        _ if response.compact_revision != 0 => COMPACTED.to_owned(),
        Some((_, text)) => text.to_owned(),
        None if given.is_empty() => FUTURE.to_owned(),
        None => given.clone(),
    }
}

/// Whether gRPC itself failed, as when a proxy resets the stream. etcd's client reopens the watch then.
fn is_internal(error: &CallError) -> bool {
    const INTERNAL: u32 = 13;
    matches!(error, CallError::Status { code: INTERNAL, .. })
}
