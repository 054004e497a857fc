//! Detects dead WebSocket clients.
//!
//! The number of WebSockets is limited, and a silently disconnected client would hold one for as long as
//! its stream is idle. So idle clients are pinged, and dropped if they do not respond or stop reading.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

/// A client is pinged when it has been sent nothing for this long.
const PING_INTERVAL: Duration = Duration::from_secs(30);

/// How long a client may take to send anything after a ping. It is minutes because libraries without their
/// own thread reply only when the application reads the next message.
const PONG_TIMEOUT: Duration = Duration::from_secs(300);

/// Timeout for sending one message to the client.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

/// The two directions of a socket.
pub fn split<S>(socket: WebSocketStream<S>) -> (Writer<S>, Reader<S>)
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let (sink, source) = socket.split();
    let (pings, pinged) = watch::channel(());
    (Writer { sink, pings }, Reader { source, pinged })
}

/// The sending half.
pub struct Writer<S> {
    sink: SplitSink<WebSocketStream<S>, Message>,
    pings: watch::Sender<()>,
}

impl<S> Writer<S>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    /// Sends a message; `None` when the client has gone or does not take it.
    pub async fn send(&mut self, message: Message) -> Option<()> {
        timeout(SEND_TIMEOUT, self.sink.send(message)).await.ok()?.ok()
    }

    /// Waits for what is to be sent next, and pings meanwhile; `None` when the client has gone.
    pub async fn wait_for<T>(&mut self, next: impl Future<Output = T>) -> Option<T> {
        let mut next = pin!(next);
        loop {
            if let Ok(next) = timeout(PING_INTERVAL, &mut next).await {
                return Some(next);
            }
            self.send(Message::Ping(Bytes::new())).await?;
            self.pings.send_replace(());
        }
    }

    /// Sends the close frame.
    pub async fn close(&mut self) {
        // If the close frame times out too, the connection is dropped.
        let _ = timeout(SEND_TIMEOUT, self.sink.close()).await;
    }
}

/// The receiving half.
pub struct Reader<S> {
    source: SplitStream<WebSocketStream<S>>,
    pinged: watch::Receiver<()>,
}

impl<S> Reader<S>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    /// The next message, answers to pings among them; `None` when the client has gone or does not
    /// answer.
    pub async fn next(&mut self) -> Option<Message> {
        // Ignore earlier pings, whose pongs may already have been read.
        self.pinged.mark_unchanged();
        tokio::select! {
            biased;
            message = self.source.next() => message?.ok(),
            () = unanswered(&mut self.pinged) => None,
        }
    }
}

async fn unanswered(pinged: &mut watch::Receiver<()>) {
    if pinged.changed().await.is_err() {
        // Nobody pings any more.
        std::future::pending::<()>().await;
    }
    tokio::time::sleep(PONG_TIMEOUT).await;
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::io::DuplexStream;
    use tokio::time::Instant;
    use tokio_tungstenite::tungstenite::protocol::Role;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    type Client = WebSocketStream<DuplexStream>;

    async fn connected() -> (Writer<DuplexStream>, Reader<DuplexStream>, Client) {
        let (server, client) = tokio::io::duplex(256);
        let server = WebSocketStream::from_raw_socket(server, Role::Server, None).await;
        let (writer, reader) = split(server);
        (writer, reader, WebSocketStream::from_raw_socket(client, Role::Client, None).await)
    }

    /// Returns when the client is given up; nothing is ever to be sent.
    async fn serve(mut writer: Writer<DuplexStream>, mut reader: Reader<DuplexStream>) {
        let reading = async { while reader.next().await.is_some() {} };
        tokio::select! {
            _ = writer.wait_for(pending::<()>()) => {}
            () = reading => {}
        }
    }

    /// Regression: 1024 dead clients held all WebSocket permits forever.
    #[tokio::test(start_paused = true)]
    async fn client_is_disconnected_only_when_it_stops_answering_pings() {
        const ANSWERED: u32 = 10;
        let (writer, reader, mut client) = connected().await;
        let begun = Instant::now();
        let answering = async {
            for _ in 0..ANSWERED {
                // The client answers the ping with its next read or flush.
                assert!(client.next().await.expect("open").expect("a ping").is_ping());
                client.flush().await.expect("open");
            }
            client
        };
        let serving = timeout(HOUR, serve(writer, reader));
        let (served, _client) = tokio::join!(serving, answering);
        served.expect("the client is disconnected");
        assert_eq!(begun.elapsed(), PING_INTERVAL * (ANSWERED + 1) + PONG_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn client_that_does_not_read_is_disconnected() {
        let (mut writer, _reader, _client) = connected().await;
        let begun = Instant::now();
        let sent = timeout(HOUR, writer.send(Message::text("x".repeat(1000)))).await;
        assert_eq!(sent, Ok(None));
        assert_eq!(begun.elapsed(), SEND_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn pings_do_not_drop_the_awaited_message() {
        let (mut writer, _reader, _client) = connected().await;
        let late = tokio::time::sleep(PING_INTERVAL * 3 / 2);
        assert_eq!(
            writer
                .wait_for(async {
                    late.await;
                    7
                })
                .await,
            Some(7)
        );
    }
}
